/* flow/host/disk.c: see disk.h.
 *
 * Files are opened by their whole path, so the cache starts empty if its directory is deleted or its disk is replaced.
 * After a start, the files of earlier runs are added to the index in the background, and can be read meanwhile. */
#define LOG_FOLDER "cache"
#include "flow/host/disk.h"

#include "base/log.h"
#include "flow/host/index.h"
#include "flow/host/segment.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/pool.h"
#include "os/sysinfo.h"
#include "os/thread.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define SUBDIRECTORY "orlop-cache"
#define PATIENCE_NS (3 * NS_PER_SEC)
#define FULL_NS (60 * NS_PER_SEC) /* for so long a full disk lowers the limit */
#define WARN_NS (60 * NS_PER_SEC)
#define INDEX_MEMORY_PART 8u
#define FILE_BYTES_LEAST 4096u
#define WRITE_COST 4096u /* in the backlog, besides the data */
#define READERS 64u
#define WRITERS 8u
#define QUEUE 65536u
#define READS POOL_DATA
#define WRITES POOL_UPLOAD
#define SCANS POOL_JOBS

struct host_disk {
        char root[PATH_MAX - SEGMENT_PATH_SIZE - 1];
        int lock_fd;
        size_t backlog_max;
        bool automatic; /* the limit follows the free space */
        struct pool *pool;
        struct pool_task scan;
        atomic_bool closing;

        struct mutex lock;    /* guards the members below */
        struct cond progress; /* a write or the scan has ended */
        struct host_index *index;
        uint64_t limit, full_limit;
        int64_t full_until_ns, warned_ns;
        size_t backlog;
        unsigned hung_reads;
        bool hung_writes, scanning;
        uint64_t damaged, errors;
};

struct job {
        struct pool_task task;
        struct host_disk *disk;
        struct host_piece *piece;
        /* Only for reads; guarded by the disk's lock. The reader frees the job, unless it has left. */
        struct cond ended;
        enum { RUNNING, ENDED, LEFT } state;
        uint32_t n, next;
};

static const char *path_of(const struct host_disk *d, struct host_key key,
                           char memory[static PATH_MAX])
{
        char name[SEGMENT_PATH_SIZE];
        flow__segment_path(key, name);
        snprintf(memory, PATH_MAX, "%s/%s", d->root, name);
        return memory;
}

static uint64_t size_on_disk(const struct stat *st)
{
        return MAX((uint64_t)st->st_blocks * 512, (uint64_t)FILE_BYTES_LEAST);
}

static uint64_t limit_locked(const struct host_disk *d)
{
        return clock_mono_ns() < d->full_until_ns ? MIN(d->full_limit, d->limit) : d->limit;
}

static bool is_usable_locked(const struct host_disk *d)
{
        return d->hung_reads == 0 && !d->hung_writes;
}

/* Takes e. */
static void report(struct host_disk *d, struct err *e)
{
        int64_t now = clock_mono_ns();
        if (e == NULL)
                return;
        mutex_lock(&d->lock);
        bool warns = d->warned_ns == 0 || now > d->warned_ns + WARN_NS;
        d->warned_ns = warns ? now : d->warned_ns;
        ++*(e->code == ERR_CORRUPT ? &d->damaged : &d->errors);
        mutex_unlock(&d->lock);
        log_err(warns ? LOG_WARN : LOG_DEBUG, LOG_FOLDER, e,
                "the cache in %s has failed, so data comes from the cluster", d->root);
}

static struct err *remove_file(const struct host_disk *d, struct host_key key)
{
        char path[PATH_MAX];
        struct err *e = file_unlink(AT_FDCWD, path_of(d, key, path));
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

static void evict(struct host_disk *d)
{
        for (;;) {
                struct host_key key;
                mutex_lock(&d->lock);
                bool evicts =
                        flow__host_index_evict(d->index, limit_locked(d), clock_mono_ns(), &key);
                mutex_unlock(&d->lock);
                if (!evicts)
                        return;
                report(d, remove_file(d, key));
        }
}

static struct job *job_new(struct host_disk *d, struct host_piece *p,
                           void (*run)(struct pool_task *t))
{
        struct job *j = malloc(sizeof(*j));
        if (j == NULL)
                return NULL;
        *j = (struct job){
                .task.run = run, .disk = d, .piece = flow__piece_ref(p), .next = p->segment_size
        };
        cond_init(&j->ended);
        return j;
}

static void job_free(struct job *j)
{
        flow__piece_unref(j->piece);
        cond_fini(&j->ended);
        free(j);
}

/* ---- reading ---- */

bool flow__disk_may_have(struct host_disk *d, struct host_key key)
{
        LOCK_SCOPE(&d->lock);
        return (flow__host_index_use(d->index, key, clock_mono_ns()) || d->scanning) &&
               is_usable_locked(d);
}

static struct err *read_file(struct host_disk *d, struct host_piece *p, uint32_t *ret_n,
                             uint32_t *ret_next)
{
        char path[PATH_MAX];
        AUTO_FD int fd = -1;
        TRY(file_open(AT_FDCWD, path_of(d, p->key, path), O_RDONLY, 0, &fd));
        return err_wrap(flow__segment_read(fd, p, ret_n, ret_next), "%s", path);
}

static void run_read(struct pool_task *t)
{
        struct job *j = CONTAINER_OF(t, struct job, task);
        struct host_disk *d = j->disk;
        uint32_t n = 0, next = j->piece->segment_size;
        struct err *e = read_file(d, j->piece, &n, &next);
        bool is_lost = err_code(e) == ERR_NOT_FOUND;
        if (e != NULL && !is_lost) {
                report(d, e);
                e = remove_file(d, j->piece->key);
                is_lost = e == NULL;
        }
        err_free(e);
        mutex_lock(&d->lock);
        if (is_lost)
                flow__host_index_forget(d->index, j->piece->key);
        bool has_left = j->state == LEFT;
        d->hung_reads -= has_left;
        j->state = ENDED;
        j->n = n;
        j->next = next;
        cond_signal(&j->ended);
        mutex_unlock(&d->lock);
        if (has_left)
                job_free(j);
}

/* False: the job now belongs to its thread. */
static bool await_read(struct host_disk *d, struct job *j)
{
        int64_t deadline = clock_mono_ns() + PATIENCE_NS;
        LOCK_SCOPE(&d->lock);
        while (j->state == RUNNING && cond_wait_until(&j->ended, &d->lock, deadline))
                continue;
        if (j->state == ENDED)
                return true;
        j->state = LEFT;
        d->hung_reads++;
        return false;
}

bool flow__disk_read(struct host_disk *d, struct host_piece *p, uint32_t *ret_next)
{
        struct job *j = job_new(d, p, run_read);
        *ret_next = p->segment_size;
        if (j == NULL)
                return false;
        if (pool_submit(d->pool, READS, &j->task) && !await_read(d, j)) {
                report(d, err_new(ERR_TIMEOUT, "a read hangs"));
                return false;
        }
        uint32_t n = j->n;
        *ret_next = j->next;
        job_free(j);
        if (n > 0)
                p->n = n;
        return n > 0;
}

/* ---- writing ---- */

static struct err *create_file(const char *path, int *ret_fd)
{
        char directory[PATH_MAX];
        struct err *e = file_open(AT_FDCWD, path, O_WRONLY | O_CREAT, 0600, ret_fd);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        str_copy(directory, sizeof(directory),
                 (struct str){ path, (size_t)(strrchr(path, '/') - path) });
        TRY(file_mkdir_all(directory, 0700));
        return file_open(AT_FDCWD, path, O_WRONLY | O_CREAT, 0600, ret_fd);
}

static struct err *write_file(struct host_disk *d, const struct host_piece *p, uint64_t *ret_bytes)
{
        char path[PATH_MAX];
        AUTO_FD int fd = -1;
        struct stat st;
        TRY(create_file(path_of(d, p->key, path), &fd));
        TRY(flow__segment_write(fd, p));
        TRY(file_stat(fd, &st));
        *ret_bytes = size_on_disk(&st);
        return NULL;
}

static void end_write(struct host_disk *d, const struct host_piece *p, uint64_t bytes, bool full)
{
        LOCK_SCOPE(&d->lock);
        flow__host_index_written(d->index, p->key, bytes);
        d->backlog -= p->n + WRITE_COST;
        d->hung_writes = false;
        /* Others need the disk too. Without the pause, every write would shrink the cache. */
        if (full && clock_mono_ns() >= d->full_until_ns) {
                d->full_limit = flow__host_index_bytes(d->index) / 8 * 7;
                d->full_until_ns = clock_mono_ns() + FULL_NS;
        }
        cond_broadcast(&d->progress);
}

static void run_write(struct pool_task *t)
{
        struct job *j = CONTAINER_OF(t, struct job, task);
        struct host_disk *d = j->disk;
        uint64_t bytes = 0;
        evict(d);
        struct err *e = write_file(d, j->piece, &bytes);
        if (e != NULL)
                err_free(remove_file(d, j->piece->key));
        end_write(d, j->piece, bytes, err_code(e) == ERR_NO_SPACE);
        report(d, e);
        evict(d);
        job_free(j);
}

/* A disk that is slower than the network slows the first epoch down, so that the second one finds everything. */
static bool begin_write(struct host_disk *d, const struct host_piece *p, bool *ret_hung)
{
        LOCK_SCOPE(&d->lock);
        while (d->backlog > d->backlog_max && is_usable_locked(d))
                if (!cond_wait_until(&d->progress, &d->lock, clock_mono_ns() + PATIENCE_NS) &&
                    d->backlog > d->backlog_max)
                        *ret_hung = d->hung_writes = true;
        if (!is_usable_locked(d) || limit_locked(d) < p->n ||
            !flow__host_index_admit(d->index, p, limit_locked(d), clock_mono_ns()))
                return false;
        d->backlog += p->n + WRITE_COST;
        return true;
}

void flow__disk_write(struct host_disk *d, struct host_piece *p)
{
        bool hung = false;
        if (!begin_write(d, p, &hung)) {
                report(d, hung ? err_new(ERR_TIMEOUT, "writes hang") : NULL);
                return;
        }
        struct job *j = job_new(d, p, run_write);
        if (j != NULL && pool_submit(d->pool, WRITES, &j->task))
                return;
        end_write(d, p, FILE_BYTES_LEAST, false);
        if (j != NULL)
                job_free(j);
}

/* ---- the files of earlier runs ---- */

static struct err *add_file(void *disk, const char *name, unsigned char type)
{
        struct host_disk *d = disk;
        char path[PATH_MAX];
        struct host_key key;
        struct stat st;
        (void)type;
        if (atomic_load(&d->closing))
                return err_static(ERR_CANCELLED);
        if (!flow__segment_key(str_of(name), &key))
                return NULL;
        AUTO_ERR struct err *gone = file_stat_at(AT_FDCWD, path_of(d, key, path), &st);
        if (gone != NULL)
                return NULL;
        LOCK_SCOPE(&d->lock);
        flow__host_index_found(d->index, key, size_on_disk(&st), clock_mono_ns());
        d->limit += d->automatic ? size_on_disk(&st) / 2 : 0;
        return NULL;
}

static void run_scan(struct pool_task *t)
{
        struct host_disk *d = CONTAINER_OF(t, struct host_disk, scan);
        for (unsigned i = 0; i <= UINT8_MAX && !atomic_load(&d->closing); i++) {
                char path[PATH_MAX];
                snprintf(path, sizeof(path), "%s/%02x", d->root, i);
                struct err *e = file_each(AT_FDCWD, path, add_file, d);
                if (err_code(e) == ERR_NOT_FOUND || err_code(e) == ERR_CANCELLED)
                        err_free(e);
                else
                        report(d, e);
                evict(d);
        }
        LOCK_SCOPE(&d->lock);
        d->scanning = false;
        cond_broadcast(&d->progress);
}

/* ---- life ---- */

static struct err *take_directory(struct host_disk *d)
{
        AUTO_FD int dir = -1;
        struct fs_usage usage;
        TRY(file_mkdir_all(d->root, 0700));
        TRY(file_open_dir(AT_FDCWD, d->root, &dir));
        TRY(fs_usage(dir, &usage));
        if (d->automatic)
                d->limit = usage.avail / 2;
        TRY(file_open(dir, "lock", O_RDWR | O_CREAT, 0600, &d->lock_fd));
        return file_lock(d->lock_fd);
}

static bool is_mistake(const struct err *e)
{
        for (; e != NULL; e = e->cause)
                if (e->code == ERR_IN_USE || e->sys == EACCES || e->sys == EPERM ||
                    e->sys == ENOTDIR || e->sys == EEXIST)
                        return true;
        return false;
}

static struct err *start(struct host_disk *d, const char *dir)
{
        static const struct pool_limits limits = {
                .max_running = { [READS] = READERS, [WRITES] = WRITERS, [SCANS] = 1 },
                .max_queued = { [READS] = QUEUE, [WRITES] = QUEUE, [SCANS] = 1 }
        };
        uint64_t memory = sysinfo_memory_limit();
        if ((size_t)snprintf(d->root, sizeof(d->root), "%s/" SUBDIRECTORY, dir) >= sizeof(d->root))
                return err_new(ERR_INVALID, "the path is too long");
        d->index = flow__host_index_new((size_t)((memory != 0 ? memory : UINT64_C(1) << 30) /
                                                 INDEX_MEMORY_PART / HOST_INDEX_ENTRY_BYTES));
        if (d->index == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = take_directory(d);
        if (is_mistake(e))
                return e->code == ERR_IN_USE ? err_wrap(e, "another gateway uses this cache") : e;
        report(d, e);
        TRY(pool_new(&limits, &d->pool));
        d->scanning = true;
        if (pool_submit(d->pool, SCANS, &d->scan))
                return NULL;
        d->scanning = false;
        return err_static(ERR_NO_MEMORY);
}

struct err *flow__disk_open(const char *dir, uint64_t limit, size_t backlog, struct host_disk **ret)
{
        struct host_disk *d = calloc(1, sizeof(*d));
        if (d == NULL)
                return err_static(ERR_NO_MEMORY);
        d->lock_fd = -1;
        d->limit = limit;
        d->automatic = limit == 0;
        d->backlog_max = MIN(backlog, (size_t)QUEUE * WRITE_COST / 2);
        d->scan.run = run_scan;
        mutex_init(&d->lock, "host.disk", RANK_LEAF);
        cond_init(&d->progress);
        struct err *e = start(d, dir);
        if (e != NULL)
                (void)flow__disk_close(d);
        else
                *ret = d;
        return e;
}

static bool await_idle(struct host_disk *d)
{
        LOCK_SCOPE(&d->lock);
        while (is_usable_locked(d) && (d->backlog > 0 || d->scanning))
                if (!cond_wait_until(&d->progress, &d->lock, clock_mono_ns() + PATIENCE_NS))
                        return false;
        return is_usable_locked(d);
}

bool flow__disk_close(struct host_disk *d)
{
        if (d == NULL)
                return true;
        atomic_store(&d->closing, true);
        if (!await_idle(d))
                return false;
        pool_free(d->pool);
        flow__host_index_free(d->index);
        cleanup_fd(&d->lock_fd);
        cond_fini(&d->progress);
        mutex_fini(&d->lock);
        free(d);
        return true;
}

struct host_disk_stats flow__disk_stats(struct host_disk *d)
{
        LOCK_SCOPE(&d->lock);
        return (struct host_disk_stats){ flow__host_index_bytes(d->index), limit_locked(d),
                                         d->damaged, d->errors };
}
