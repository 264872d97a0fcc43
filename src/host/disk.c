/* host/disk.c: see disk.h.
 *
 * Files are opened by their whole path, so the cache starts empty if its directory is deleted or its disk is replaced.
 * After a start, the files of earlier runs are added to the index in the background, and can be read meanwhile.
 * A task opens the disk, and then measures its free space. */
#define LOG_FOLDER "cache"
#include "host/disk.h"

#include "base/log.h"
#include "host/hits.h"
#include "host/index.h"
#include "host/prefetch.h"
#include "host/segment.h"
#include "os/background.h"
#include "os/cached.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/memory_shares.h"
#include "os/pool.h"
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
#define CHECK_NS (2 * NS_PER_SEC)
#define FILLING_SEGMENTS 16u /* may be incomplete at once, and will take more than they do now */
#define AVOID_NS (10 * NS_PER_SEC) /* after a failed write, other disks take the new segments */
#define BACKLOG_MAX ((size_t)4 * HOST_SEGMENT) /* more would need fresh pages */
#define MEASURE_PART 16u /* of the reserve is written between two measurements */
#define WARN_NS (60 * NS_PER_SEC)
#define FILE_BYTES_LEAST 4096u
#define WRITE_COST 4096u               /* in the backlog, besides the data */
#define READ_MAX ((uint32_t)512 << 10) /* it stays in the processor's cache until it is sent */
#define SPLICE_MIN ((uint32_t)128 << 10)
#define READERS 64u
#define WRITERS 8u
#define QUEUE 65536u
#define PREFETCH_QUEUE 1024u
#define READS POOL_DATA
#define WRITES POOL_UPLOAD
#define SCANS POOL_JOBS
#define PREFETCHES POOL_BACKEND

struct host_disk {
        char root[PATH_MAX - SEGMENT_PATH_SIZE - 1];
        int lock_fd;      /* the task's */
        dev_t locked_dev; /* the same */
        size_t backlog_max;
        void (*measured)(void *arg);
        void *arg;
        struct task task;
        struct pool *pool;
        struct pool_task scan;
        atomic_bool closing;
        struct host_hits *hits;
        struct host_holds *holds;
        atomic_uint hung_reads, prefetches;

        struct mutex lock;    /* guards the members below; a hit reads the atomic ones without it */
        struct cond progress; /* a write, a check or the scan has ended */
        struct host_index *index;
        uint64_t limit, full_limit;
        struct host_space space;
        uint64_t unmeasured; /* bytes that were written since */
        _Atomic enum { DISK_NEW, DISK_MISSING, DISK_OPEN } state;
        struct err *mistake;         /* of the first attempt to open it */
        _Atomic int64_t checking_ns; /* since when a check has been running; 0: none is */
        int64_t failed_ns;           /* of the last write, if that has failed; else 0 */
        int64_t full_until_ns, warned_ns;
        size_t backlog;
        atomic_bool hung_writes, scanning;
        uint64_t damaged, errors;
        _Atomic uint64_t ended_writes;
};

struct job {
        struct pool_task task;
        struct host_disk *disk;
        struct host_piece *piece; /* null: a read of the extents alone */
        struct host_span span;
        bool is_encrypted;
        unsigned char secret[HOST_SECRET_SIZE];
        bool with_data; /* of a prefetch */
        /* Only for reads. The reader frees the job, unless it has left. */
        struct mutex lock;
        struct cond ended;
        enum { RUNNING, ENDED, LEFT } state;
        bool hit;
};

static _Thread_local unsigned disk_waits;

static const char *path_of(const struct host_disk *d, struct host_key key,
                           char memory[static PATH_MAX])
{
        char name[SEGMENT_PATH_SIZE];
        host__segment_path(key, name);
        snprintf(memory, PATH_MAX, "%s/%s", d->root, name);
        return memory;
}

/* XFS lends a growing file many blocks beyond its end, and takes them back later. */
static uint64_t size_on_disk(const struct stat *st)
{
        uint64_t bytes = MIN((uint64_t)st->st_blocks * 512, (uint64_t)st->st_size);
        return MAX((bytes + FILE_BYTES_LEAST - 1) / FILE_BYTES_LEAST, UINT64_C(1)) *
               FILE_BYTES_LEAST;
}

static uint64_t limit_locked(const struct host_disk *d)
{
        return clock_mono_ns() < d->full_until_ns ? MIN(d->full_limit, d->limit) : d->limit;
}

static bool hangs(const struct host_disk *d)
{
        int64_t checking_ns = d->checking_ns;
        return d->hung_reads > 0 || d->hung_writes ||
               (checking_ns != 0 && clock_mono_ns() > checking_ns + PATIENCE_NS);
}

static bool is_usable(const struct host_disk *d)
{
        return d->state == DISK_OPEN && !hangs(d);
}

static struct host_index *current_index_locked(struct host_disk *d)
{
        host__hits_apply(d->hits, d->index);
        return d->index;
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
                bool evicts = d->state == DISK_OPEN &&
                              host__index_evict(current_index_locked(d), limit_locked(d),
                                                clock_mono_ns(), &key);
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
        mutex_init(&j->lock, "host.job", RANK_LEAF);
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
        mutex_fini(&j->lock);
        free(j);
}

/* ---- space ---- */

static uint64_t written_locked(const struct host_disk *d)
{
        uint64_t admitted = host__index_bytes(d->index);
        return admitted - MIN(admitted, (uint64_t)d->backlog);
}

static struct err *measure(struct host_disk *d)
{
        AUTO_FD int dir = -1;
        struct fs_usage fs;
        TRY(file_open_dir(AT_FDCWD, d->root, &dir));
        mutex_lock(&d->lock);
        uint64_t own =
                written_locked(d); /* first, so that a write in between errs on the safe side */
        d->unmeasured = 0;
        mutex_unlock(&d->lock);
        TRY(fs_usage(dir, &fs));
        if (fs.total == 0) /* it has no size, like ramfs, so only failed writes limit it */
                fs.total = fs.avail = memory_shares()->page_cache;
        mutex_lock(&d->lock);
        d->space = (struct host_space){ clock_mono_ns(), fs, own };
        if (fs.avail < host_reserve_of(&fs)) /* that explains a failed write, and sets the limit */
                d->full_until_ns = d->failed_ns = 0;
        mutex_unlock(&d->lock);
        d->measured(d->arg);
        return NULL;
}

static bool is_due_for_measuring(struct host_disk *d)
{
        LOCK_SCOPE(&d->lock);
        return d->unmeasured > host_reserve_of(&d->space.fs) / MEASURE_PART;
}

struct host_space host__disk_space(struct host_disk *d)
{
        LOCK_SCOPE(&d->lock);
        return d->space;
}

void host__disk_set_limit(struct host_disk *d, uint64_t limit, uint64_t of_all)
{
        LOCK_SCOPE(&d->lock);
        d->limit = limit;
        host__index_set_others(d->index, of_all - MIN(limit, of_all));
}

enum host_fitness host__disk_fitness(struct host_disk *d, const struct host_span *s,
                                     uint64_t *ret_limit)
{
        LOCK_SCOPE(&d->lock);
        *ret_limit = limit_locked(d);
        if (!is_usable(d) || *ret_limit < host_segment_size(s) ||
            (d->failed_ns != 0 && clock_mono_ns() < d->failed_ns + AVOID_NS))
                return HOST_UNFIT;
        uint64_t margin = (uint64_t)FILLING_SEGMENTS * host_segment_size(s);
        if (host__index_has_room(d->index, s, *ret_limit - MIN(*ret_limit, margin)))
                return HOST_HAS_ROOM;
        if (host__index_has_room(d->index, s, *ret_limit))
                return HOST_NEARLY_FULL;
        return host__index_remembers(d->index, s->key) ? HOST_REMEMBERS : HOST_FULL;
}

void host__disk_expect(struct host_disk *d, struct host_key segment)
{
        LOCK_SCOPE(&d->lock);
        host__index_expect(current_index_locked(d), segment, clock_mono_ns());
}

/* ---- reading ---- */

static bool may_have(struct host_disk *d, struct host_key key)
{
        return (d->scanning || host__index_has(d->index, key)) && is_usable(d);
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
        if (is_lost) {
                /* A write may have created the file since. If not, the next write corrects the entry. */
                LOCK_SCOPE(&d->lock);
                if (d->ended_writes == ended_writes)
                        host__index_forget(d->index, j->span.key);
        }
        mutex_lock(&j->lock);
        bool has_left = j->state == LEFT;
        d->hung_reads -= has_left;
        j->state = ENDED;
        cond_signal(&j->ended);
        mutex_unlock(&j->lock);
        if (has_left)
                job_free(j);
}

/* False: the job now belongs to its thread. */
static bool await_read(struct host_disk *d, struct job *j)
{
        int64_t deadline = clock_mono_ns() + PATIENCE_NS;
        LOCK_SCOPE(&j->lock);
        while (j->state == RUNNING && cond_wait_until(&j->ended, &j->lock, deadline))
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
        disk_waits++;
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

bool host__disk_has_file(struct host_disk *d, const struct host_span *s)
{
        struct host_span run = *s;
        bool is_scanning = d->scanning; /* first, because the scan may add the file and end */
        bool is_known = is_usable(d) && host__index_has(d->index, s->key);
        return is_known || (is_scanning && (host__disk_has(d, &run) || run.to < s->to));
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
        if (!host__hits_add(d->hits, s->key, clock_mono_ns())) {
                LOCK_SCOPE(&d->lock);
                host__index_hit(current_index_locked(d), s->key, clock_mono_ns());
        }
        return p;
}

unsigned host_thread_disk_waits(void)
{
        return disk_waits;
}

static void end_prefetch(struct job *j)
{
        struct host_disk *d = j->disk;
        job_free(j);
        if (--d->prefetches == 0 && d->closing) {
                LOCK_SCOPE(&d->lock);
                cond_broadcast(&d->progress);
        }
}

/* The read that follows reports any failure. */
static void run_prefetch(struct pool_task *t)
{
        struct job *j = CONTAINER_OF(t, struct job, task);
        char path[PATH_MAX];
        AUTO_FD int fd = -1;
        AUTO_ERR struct err *e =
                file_open(AT_FDCWD, path_of(j->disk, j->span.key, path), O_RDONLY, 0, &fd);
        if (e == NULL && j->with_data)
                (void)posix_fadvise(fd, j->span.from, MIN(host_span_length(&j->span), READ_MAX),
                                    POSIX_FADV_WILLNEED);
        if (e == NULL)
                e = read_into(file_of(j, fd), &j->span, NULL, &j->hit);
        end_prefetch(j);
}

void host__disk_prefetch(struct host_disk *d, const struct host_span *s, bool with_data)
{
        struct job *j = is_usable(d) && host__index_has(d->index, s->key)
                                ? job_new(d, s, NULL, NULL, run_prefetch)
                                : NULL;
        if (j == NULL)
                return;
        j->with_data = with_data;
        d->prefetches++;
        if (!pool_submit(d->pool, PREFETCHES, &j->task))
                end_prefetch(j);
}

/* A response in progress keeps the segments on which it relies. */
static void run_drop(struct pool_task *t)
{
        struct job *j = CONTAINER_OF(t, struct job, task);
        struct host_disk *d = j->disk;
        for (uint64_t i = 0; i * HOST_SEGMENT < j->span.object_size && !d->closing; i++) {
                const struct host_key key = { j->span.key.high, j->span.key.low + i };
                if (!may_have(d, key) || host__is_held(d->holds, key, 0, HOST_SEGMENT))
                        continue;
                report(d, remove_file(d, key));
                LOCK_SCOPE(&d->lock);
                host__index_forget(current_index_locked(d), key);
        }
        end_prefetch(j);
}

bool host__disk_drop(struct host_disk *d, struct host_key key, uint64_t size)
{
        const struct host_span all = { .key = key, .object_size = size };
        struct job *j = is_usable(d) ? job_new(d, &all, NULL, NULL, run_drop) : NULL;
        if (j == NULL)
                return false;
        d->prefetches++; /* so that a stop waits for it */
        bool is_taken = pool_submit(d->pool, WRITES, &j->task);
        if (!is_taken)
                end_prefetch(j);
        return is_taken;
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

static void end_write(struct host_disk *d, const struct host_piece *p, uint64_t bytes,
                      const struct err *failure)
{
        LOCK_SCOPE(&d->lock);
        host__index_written(d->index, p->span.key, bytes);
        d->backlog -= host_span_length(&p->span) + WRITE_COST;
        d->ended_writes++;
        d->unmeasured += host_span_length(&p->span) + WRITE_COST;
        d->failed_ns = failure != NULL ? clock_mono_ns() : 0;
        d->hung_writes = false;
        /* Others need the disk too. Without the pause, every write would shrink the cache. */
        if (err_code(failure) == ERR_NO_SPACE && clock_mono_ns() >= d->full_until_ns) {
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
        bool is_crowded =
                err_code(e) == ERR_TOO_LARGE; /* by tiny reads, so the file starts again */
        end_write(d, j->piece, bytes, is_crowded ? NULL : e);
        if (err_code(e) == ERR_NO_SPACE || is_due_for_measuring(d))
                err_free(measure(d)); /* the task reports a failure */
        if (is_crowded)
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
        while (d->backlog > d->backlog_max && is_usable(d))
                if (!cond_wait_until(&d->progress, &d->lock, clock_mono_ns() + PATIENCE_NS) &&
                    d->backlog > d->backlog_max) {
                        d->hung_writes = true;
                        *ret_hung = true;
                }
        if (!is_usable(d) || limit_locked(d) < host_span_length(&p->span) ||
            !host__index_admit(current_index_locked(d), &p->span, limit_locked(d), clock_mono_ns()))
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
        end_write(d, p, FILE_BYTES_LEAST, NULL);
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
        d->space.own += size_on_disk(&st);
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
                d->measured(d->arg);
                evict(d);
        }
        LOCK_SCOPE(&d->lock);
        d->scanning = false;
        cond_broadcast(&d->progress);
}

/* ---- opening ---- */

static struct err *take_directory(struct host_disk *d)
{
        AUTO_FD int dir = -1;
        cleanup_fd(&d->lock_fd);
        d->lock_fd = -1;
        TRY(file_mkdir_all(d->root, 0700));
        TRY(file_open_dir(AT_FDCWD, d->root, &dir));
        TRY(file_open(dir, "lock", O_RDWR | O_CREAT, 0600, &d->lock_fd));
        struct err *e = file_lock(d->lock_fd);
        if (err_code(e) == ERR_IN_USE)
                return err_wrap(e, "another gateway uses the cache in %s", d->root);
        TRY(e);
        TRY(measure(d));
        d->locked_dev = host__disk_space(d).fs.dev;
        return NULL;
}

static bool is_mistake(const struct err *e)
{
        for (; e != NULL; e = e->cause)
                if (e->code == ERR_IN_USE || e->sys == ENOTDIR || e->sys == EEXIST)
                        return true;
        return false;
}

/* Takes e. Of several failures in a row, only the first is counted and logged. */
static void leave_out(struct host_disk *d, struct err *e)
{
        mutex_lock(&d->lock);
        bool is_news = d->state != DISK_MISSING, is_fatal = d->state == DISK_NEW && is_mistake(e);
        d->mistake = is_fatal ? e : d->mistake;
        d->state = DISK_MISSING;
        d->space.measured_ns = 0;
        d->errors += is_news;
        mutex_unlock(&d->lock);
        d->measured(d->arg);
        if (!is_fatal)
                log_err(is_news ? LOG_WARN : LOG_DEBUG, LOG_FOLDER, e,
                        "the cache in %s is left out until its disk is mounted, has free space, "
                        "and lets user %u write",
                        d->root, (unsigned)geteuid());
}

static void take_in(struct host_disk *d)
{
        mutex_lock(&d->lock);
        bool was_missing = d->state == DISK_MISSING, was_scanning = d->scanning;
        d->state = DISK_OPEN;
        d->scanning = true;
        d->failed_ns = 0;
        mutex_unlock(&d->lock);
        if (was_missing)
                log_info("the cache in %s is in use now", d->root);
        if (!was_scanning && !pool_submit(d->pool, SCANS, &d->scan))
                run_scan(&d->scan);
}

/* False: the disk has failed, or another one was mounted there. A deleted directory is no failure,
 * because the next write creates it. */
static bool is_still_there(struct host_disk *d)
{
        AUTO_ERR struct err *e = measure(d);
        if (e == NULL)
                return host__disk_space(d).fs.dev == d->locked_dev;
        LOCK_SCOPE(&d->lock);
        return e->code == ERR_NOT_FOUND && d->limit > 0;
}

static struct err *check(void *disk)
{
        struct host_disk *d = disk;
        mutex_lock(&d->lock);
        bool is_open = d->state == DISK_OPEN;
        d->checking_ns = clock_mono_ns();
        mutex_unlock(&d->lock);
        if (!is_open || !is_still_there(d)) {
                struct err *e = take_directory(d);
                if (e != NULL)
                        leave_out(d, e);
                else
                        take_in(d);
        }
        mutex_lock(&d->lock);
        bool is_counted = d->state == DISK_OPEN && !d->scanning;
        bool is_full = is_counted && d->limit == 0;
        d->checking_ns = 0;
        cond_broadcast(&d->progress);
        mutex_unlock(&d->lock);
        if (is_counted)
                evict(d);
        return is_full ? err_new(ERR_NO_SPACE,
                                 "the cache in %s is left out until its disk has more free space",
                                 d->root)
                       : NULL;
}

/* ---- life ---- */

static struct err *make_parts(struct host_disk *d, const struct host_disk_options *o)
{
        static const struct pool_limits limits = { .max_running = { [READS] = READERS,
                                                                    [WRITES] = WRITERS,
                                                                    [SCANS] = 1,
                                                                    [PREFETCHES] = READERS },
                                                   .max_queued = { [READS] = QUEUE,
                                                                   [WRITES] = QUEUE,
                                                                   [SCANS] = 1,
                                                                   [PREFETCHES] =
                                                                           PREFETCH_QUEUE } };
        uint64_t memory = memory_share(MEMORY_DISK_CACHE_INDEX);
        if ((size_t)snprintf(d->root, sizeof(d->root), "%s/" SUBDIRECTORY, o->dir) >=
            sizeof(d->root))
                return err_new(ERR_INVALID, "the path is too long");
        d->index = host__index_new((size_t)(memory / HOST_INDEX_ENTRY_BYTES / o->disks), o->holds);
        d->hits = host__hits_new();
        return d->index != NULL && d->hits != NULL ? pool_new(&limits, &d->pool)
                                                   : err_static(ERR_NO_MEMORY);
}

struct err *host__disk_new(const struct host_disk_options *o, struct host_disk **ret)
{
        struct host_disk *d = calloc(1, sizeof(*d));
        if (d == NULL)
                return err_static(ERR_NO_MEMORY);
        d->lock_fd = -1;
        d->backlog_max = MIN(o->backlog, BACKLOG_MAX);
        d->holds = o->holds;
        d->measured = o->measured;
        d->arg = o->arg;
        d->scan.run = run_scan;
        mutex_init(&d->lock, "host.disk", RANK_LEAF);
        cond_init(&d->progress);
        struct err *e = make_parts(d, o);
        if (e != NULL)
                host__disk_free(d);
        else
                *ret = d;
        return e;
}

struct err *host__disk_start(struct host_disk *d)
{
        d->task.status.subject = d->root;
        task_wake(&d->task);
        return task_start(&d->task, "cache-disk", CHECK_NS, check, d);
}

struct err *host__disk_await(struct host_disk *d, int64_t deadline_ns)
{
        mutex_lock(&d->lock);
        while (d->state == DISK_NEW && cond_wait_until(&d->progress, &d->lock, deadline_ns))
                continue;
        bool is_late = d->state == DISK_NEW;
        struct err *mistake = d->mistake;
        d->mistake = NULL;
        d->state = is_late ? DISK_MISSING : d->state;
        mutex_unlock(&d->lock);
        report(d, is_late ? err_new(ERR_TIMEOUT, "its disk hangs") : NULL);
        return mistake;
}

static bool await_idle(struct host_disk *d)
{
        LOCK_SCOPE(&d->lock);
        while (!hangs(d) &&
               (d->backlog > 0 || d->scanning || d->checking_ns != 0 || d->prefetches > 0))
                if (!cond_wait_until(&d->progress, &d->lock, clock_mono_ns() + PATIENCE_NS))
                        return false;
        return !hangs(d);
}

bool host__disk_stop(struct host_disk *d)
{
        atomic_store(&d->closing, true);
        task_cancel(&d->task);
        if (!await_idle(d))
                return false;
        task_stop(&d->task);
        pool_stop(d->pool);
        return true;
}

void host__disk_free(struct host_disk *d)
{
        pool_free(d->pool);
        host__index_free(d->index);
        host__hits_free(d->hits);
        err_free(d->mistake);
        cleanup_fd(&d->lock_fd);
        cond_fini(&d->progress);
        mutex_fini(&d->lock);
        free(d);
}

void host__disk_add_stats(struct host_disk *d, struct host_disk_stats *sum)
{
        LOCK_SCOPE(&d->lock);
        sum->bytes += host__index_bytes(d->index);
        sum->limit += limit_locked(d);
        sum->damaged += d->damaged;
        sum->errors += d->errors;
        sum->unusable +=
                !is_usable(d) || d->failed_ns != 0 || (limit_locked(d) == 0 && !d->scanning);
}
