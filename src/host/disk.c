/* host/disk.c: see disk.h.
 *
 * Files are opened by their whole path, so the cache starts empty if its directory is deleted or its disk is replaced.
 * After a start, the files of earlier runs are added to the index in the background, and can be read meanwhile. */
#define LOG_FOLDER "cache"
#include "host/disk.h"

#include "base/log.h"
#include "host/index.h"
#include "host/segment.h"
#include "os/cached.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/pool.h"
#include "os/sysinfo.h"
#include "os/thread.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define SUBDIRECTORY "orlop-cache"
#define PATIENCE_NS (3 * NS_PER_SEC)
#define FULL_NS (60 * NS_PER_SEC) /* for so long a full disk lowers the limit */
#define WARN_NS (60 * NS_PER_SEC)
#define INDEX_MEMORY_PART 8u
#define FILE_BYTES_LEAST 4096u
#define WRITE_COST 4096u               /* in the backlog, besides the data */
#define READ_MAX ((uint32_t)512 << 10) /* it stays in the processor's cache until it is sent */
#define SPLICE_MIN ((uint32_t)128 << 10)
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
        _Atomic uint64_t ended_writes; /* may be read without the lock */
};

struct job {
        struct pool_task task;
        struct host_disk *disk;
        struct host_piece *piece; /* null: a read of the extents alone */
        struct host_span span;
        bool is_encrypted;
        unsigned char secret[HOST_SECRET_SIZE];
        /* Only for reads; guarded by the disk's lock. The reader frees the job, unless it has left. */
        struct cond ended;
        enum { RUNNING, ENDED, LEFT } state;
        bool hit;
};

static const char *path_of(const struct host_disk *d, struct host_key key,
                           char memory[static PATH_MAX])
{
        char name[SEGMENT_PATH_SIZE];
        host__segment_path(key, name);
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
                bool evicts = host__index_evict(d->index, limit_locked(d), clock_mono_ns(), &key);
                mutex_unlock(&d->lock);
                if (!evicts)
                        return;
                report(d, remove_file(d, key));
        }
}

static struct job *job_new(struct host_disk *d, const struct host_span *s, struct host_piece *p,
                           const unsigned char *secret, void (*run)(struct pool_task *t))
{
        struct job *j = malloc(sizeof(*j));
        if (j == NULL)
                return NULL;
        *j = (struct job){ .task.run = run,
                           .disk = d,
                           .piece = p != NULL ? host__piece_ref(p) : NULL,
                           .span = *s,
                           .is_encrypted = secret != NULL };
        if (secret != NULL)
                memcpy(j->secret, secret, sizeof(j->secret));
        cond_init(&j->ended);
        return j;
}

static struct segment_file file_of(const struct job *j, int fd)
{
        return (struct segment_file){ .fd = fd, .secret = j->is_encrypted ? j->secret : NULL };
}

static void job_free(struct job *j)
{
        host__piece_unref(j->piece);
        explicit_bzero(j->secret, sizeof(j->secret));
        cond_fini(&j->ended);
        free(j);
}

/* ---- reading ---- */

static bool may_have(struct host_disk *d, struct host_key key)
{
        LOCK_SCOPE(&d->lock);
        return (d->scanning || host__index_has(d->index, key)) && is_usable_locked(d);
}

static struct err *read_into(struct segment_file f, struct host_span *s, struct host_piece *p,
                             bool *ret_hit)
{
        return p != NULL ? host__segment_read(f, s, p->data, host_span_length(&p->span), ret_hit)
                         : host__segment_read(f, s, NULL, 0, ret_hit);
}

static struct err *read_file(struct job *j)
{
        char path[PATH_MAX];
        AUTO_FD int fd = -1;
        TRY(file_open(AT_FDCWD, path_of(j->disk, j->span.key, path), O_RDONLY, 0, &fd));
        return err_wrap(read_into(file_of(j, fd), &j->span, j->piece, &j->hit), "%s", path);
}

static void run_read(struct pool_task *t)
{
        struct job *j = CONTAINER_OF(t, struct job, task);
        struct host_disk *d = j->disk;
        uint64_t ended_writes = d->ended_writes;
        struct err *e = read_file(j);
        bool is_lost = err_code(e) == ERR_NOT_FOUND;
        if (e != NULL && !is_lost) {
                report(d, e);
                e = remove_file(d, j->span.key);
                is_lost = e == NULL;
        }
        err_free(e);
        mutex_lock(&d->lock);
        /* A write may have created the file since. If not, the next write corrects the entry. */
        if (is_lost && d->ended_writes == ended_writes)
                host__index_forget(d->index, j->span.key);
        bool has_left = j->state == LEFT;
        d->hung_reads -= has_left;
        j->state = ENDED;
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

/* The pipe holds the pages that were just verified, so a slow client gets those, and not the result
 * of another read from the disk. */
static void splice_verified(int fd, const struct host_span *s, struct host_splice *to)
{
        off_t at = s->from;
        if (host_span_length(s) < SPLICE_MIN || !file_is_cached(fd, at, host_span_length(s)) ||
            (*to->pipe == NULL && (*to->pipe = pipe_take()) == NULL))
                return;
        ssize_t n = splice(fd, &at, (*to->pipe)->write_fd, NULL, host_span_length(s),
                           SPLICE_F_NONBLOCK);
        to->length = n > 0 ? (size_t)n : 0;
}

/* What the kernel has cached needs no other thread. False: that has failed, for whatever reason. */
static bool read_at_once(struct host_disk *d, struct host_span *s, struct host_piece *p,
                         const unsigned char *secret, struct host_splice *to, bool *ret_hit)
{
        char path[PATH_MAX];
        AUTO_FD int fd = cached_open(AT_FDCWD, path_of(d, s->key, path));
        if (fd < 0)
                return false;
        AUTO_ERR struct err *e =
                read_into((struct segment_file){ fd, secret, .cached_only = true }, s, p, ret_hit);
        if (e == NULL && *ret_hit && secret == NULL && to != NULL)
                splice_verified(fd, s, to);
        return e == NULL;
}

/* After a miss, a read that hangs may still write into the piece. */
static bool hits(struct host_disk *d, struct host_span *s, struct host_piece *p,
                 const unsigned char *secret, struct host_splice *to)
{
        bool hit = false;
        struct job *j =
                read_at_once(d, s, p, secret, to, &hit) ? NULL : job_new(d, s, p, secret, run_read);
        if (j == NULL)
                return hit;
        if (pool_submit(d->pool, READS, &j->task) && !await_read(d, j)) {
                report(d, err_new(ERR_TIMEOUT, "a read hangs"));
                return false;
        }
        *s = j->span;
        hit = j->hit;
        job_free(j);
        return hit;
}

bool host__disk_has(struct host_disk *d, struct host_span *s)
{
        return may_have(d, s->key) && hits(d, s, NULL, NULL, NULL);
}

struct host_piece *host__disk_read(struct host_disk *d, struct host_memory *m, struct host_span *s,
                                   const unsigned char *secret, struct host_splice *to)
{
        struct host_span first = *s;
        first.to = MIN(s->to, s->from + READ_MAX);
        struct host_piece *p = may_have(d, s->key) ? host__piece_new(m, &first) : NULL;
        if (p == NULL || !hits(d, s, p, secret, to)) {
                host__piece_unref(p);
                return NULL;
        }
        p->span = *s;
        LOCK_SCOPE(&d->lock);
        host__index_hit(d->index, s->key, clock_mono_ns());
        return p;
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

static struct err *write_file(const struct job *j, uint64_t *ret_bytes)
{
        char path[PATH_MAX];
        AUTO_FD int fd = -1;
        struct stat st;
        TRY(create_file(path_of(j->disk, j->span.key, path), &fd));
        TRY(host__segment_write(file_of(j, fd), &j->span, j->piece->data));
        TRY(file_stat(fd, &st));
        *ret_bytes = size_on_disk(&st);
        return NULL;
}

static void end_write(struct host_disk *d, const struct host_piece *p, uint64_t bytes, bool full)
{
        LOCK_SCOPE(&d->lock);
        host__index_written(d->index, p->span.key, bytes);
        d->backlog -= host_span_length(&p->span) + WRITE_COST;
        d->ended_writes++;
        d->hung_writes = false;
        /* Others need the disk too. Without the pause, every write would shrink the cache. */
        if (full && clock_mono_ns() >= d->full_until_ns) {
                d->full_limit = host__index_bytes(d->index) / 8 * 7;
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
        struct err *e = write_file(j, &bytes);
        if (e != NULL) {
                err_free(remove_file(d, j->span.key));
                host__piece_retain(j->piece);
        }
        end_write(d, j->piece, bytes, err_code(e) == ERR_NO_SPACE);
        if (err_code(e) == ERR_TOO_LARGE) /* tiny reads have filled its table, so it starts again */
                err_free(e);
        else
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
        if (!is_usable_locked(d) || limit_locked(d) < host_span_length(&p->span) ||
            !host__index_admit(d->index, &p->span, limit_locked(d), clock_mono_ns()))
                return false;
        d->backlog += host_span_length(&p->span) + WRITE_COST;
        return true;
}

bool host__disk_write(struct host_disk *d, struct host_piece *p, const unsigned char *secret)
{
        bool hung = false;
        ASSERT(p != NULL);
        if (!begin_write(d, p, &hung)) {
                report(d, hung ? err_new(ERR_TIMEOUT, "writes hang") : NULL);
                return false;
        }
        struct job *j = job_new(d, &p->span, p, secret, run_write);
        if (j != NULL && pool_submit(d->pool, WRITES, &j->task))
                return true;
        end_write(d, p, FILE_BYTES_LEAST, false);
        if (j != NULL)
                job_free(j);
        return false;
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
        if (!host__segment_key(str_of(name), &key))
                return NULL;
        AUTO_ERR struct err *gone = file_stat_at(AT_FDCWD, path_of(d, key, path), &st);
        if (gone != NULL)
                return NULL;
        LOCK_SCOPE(&d->lock);
        host__index_found(d->index, key, size_on_disk(&st), clock_mono_ns());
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
                if (e->code == ERR_IN_USE || e->sys == ENOTDIR || e->sys == EEXIST)
                        return true;
        return false;
}

/* An unusable disk gets no pool. */
static struct err *start(struct host_disk *d, const struct host_disk_options *o)
{
        static const struct pool_limits limits = {
                .max_running = { [READS] = READERS, [WRITES] = WRITERS, [SCANS] = 1 },
                .max_queued = { [READS] = QUEUE, [WRITES] = QUEUE, [SCANS] = 1 }
        };
        uint64_t memory = sysinfo_memory_limit();
        if ((size_t)snprintf(d->root, sizeof(d->root), "%s/" SUBDIRECTORY, o->dir) >=
            sizeof(d->root))
                return err_new(ERR_INVALID, "the path is too long");
        d->index = host__index_new((size_t)((memory != 0 ? memory : UINT64_C(1) << 30) /
                                            INDEX_MEMORY_PART / HOST_INDEX_ENTRY_BYTES / o->disks),
                                   o->disks);
        if (d->index == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = take_directory(d);
        if (is_mistake(e))
                return e->code == ERR_IN_USE
                               ? err_wrap(e, "another gateway uses the cache in %s", o->dir)
                               : e;
        if (e != NULL && e->code != ERR_NO_SPACE) {
                log_err(LOG_WARN, LOG_FOLDER, e,
                        "the cache in %s is left out: mount its disk, let user %u write there, and "
                        "restart the gateway",
                        o->dir, (unsigned)geteuid());
                return NULL;
        }
        report(d, e);
        TRY(pool_new(&limits, &d->pool));
        d->scanning = true;
        if (pool_submit(d->pool, SCANS, &d->scan))
                return NULL;
        d->scanning = false;
        return err_static(ERR_NO_MEMORY);
}

struct err *host__disk_open(const struct host_disk_options *o, struct host_disk **ret)
{
        struct host_disk *d = calloc(1, sizeof(*d));
        if (d == NULL)
                return err_static(ERR_NO_MEMORY);
        d->lock_fd = -1;
        d->limit = o->limit;
        d->automatic = o->limit == 0;
        d->backlog_max = MIN(o->backlog, (size_t)QUEUE * WRITE_COST / 2);
        d->scan.run = run_scan;
        mutex_init(&d->lock, "host.disk", RANK_LEAF);
        cond_init(&d->progress);
        struct err *e = start(d, o);
        *ret = e == NULL && d->pool != NULL ? d : NULL;
        if (*ret == NULL)
                (void)host__disk_close(d);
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

bool host__disk_close(struct host_disk *d)
{
        atomic_store(&d->closing, true);
        if (!await_idle(d))
                return false;
        pool_free(d->pool);
        host__index_free(d->index);
        cleanup_fd(&d->lock_fd);
        cond_fini(&d->progress);
        mutex_fini(&d->lock);
        free(d);
        return true;
}

void host__disk_add_stats(struct host_disk *d, struct host_disk_stats *sum)
{
        LOCK_SCOPE(&d->lock);
        sum->bytes += host__index_bytes(d->index);
        sum->limit += limit_locked(d);
        sum->damaged += d->damaged;
        sum->errors += d->errors;
}
