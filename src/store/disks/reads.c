/* store/disks/reads.c: see reads.h. */
#include "store/disks/reads.h"

#include "os/buffers.h"
#include "os/cached.h"
#include "os/load.h"
#include "os/pool.h"

#define BATCH_ROWS_MIN 16u
#define BATCH_ROWS_MAX 1024u
#define BATCH_BYTES ((size_t)128 * 1024)

/* How a range gets into the page cache. */
enum load_kind { LOAD_PAGES, LOAD_HUGE, LOAD_HUGE_AHEAD };

/* The arguments and results of a read. It owns fd, value, data, out and rows. A read of a file
 * holds references to file, map and to.memory. */
struct read {
        struct disk_call base;
        int dirfd, fd;
        int64_t offset, length;
        struct shared_fd *file;
        struct large_map *map;
        struct read_buffer to;
        enum load_kind load;
        struct started_read previous; /* of its slot in the read queue */
        struct content_id id;
        struct err *(*read_self)(struct content_file *f, struct buf *b);
        enum records_family family;
        struct records_value value;
        struct blob_read blob;
        char *data;
        struct buf out;
        struct records_iter *rows;
        unsigned max_rows;
        bool seeks;
};

static void unref_file(struct read *r)
{
        shared_memory_unref(r->to.memory);
        large_map_unref(r->map);
        shared_fd_unref(r->file);
}

static void discard(void *call, bool succeeded)
{
        struct read *r = call;
        (void)succeeded;
        cleanup_fd(&r->fd);
        unref_file(r);
        records_value_release(&r->value);
        free(r->data);
        buf_fini(&r->out);
        records_iter_free(r->rows);
}

static struct err *run(struct mountpath *mp, struct err *(*perform)(void *call), struct str bytes,
                       struct read *r)
{
        r->base = (struct disk_call){ .mp = mp,
                                      .perform = perform,
                                      .discard = discard,
                                      .bytes = bytes,
                                      .step = "disk wait",
                                      .reads = true };
        struct err *e = disk_run(&r->base, sizeof(*r));
        if (r->base.abandoned)
                *r = (struct read){ .fd = -1 };
        return e;
}

/* ---- data files ---- */

/* The helper may outlive the caller's references. */
static struct err *run_on_file(struct mountpath *mp, struct err *(*perform)(void *call),
                               struct read *r)
{
        ASSERT(r->to.p == NULL || r->to.memory != NULL || !disk_hands_over(mp));
        r->fd = -1;
        shared_fd_ref(r->file);
        large_map_ref(r->map);
        shared_memory_ref(r->to.memory);
        struct err *e = run(mp, perform, STR_NONE, r);
        unref_file(r);
        return e;
}

static struct err *perform_open(void *call)
{
        struct read *r = call;
        return file_open(r->dirfd, r->base.bytes.p, O_RDONLY, 0, &r->fd);
}

static struct err *open_file(void *mp, int dirfd, const char *path, int *ret_fd)
{
        struct read r = { .dirfd = dirfd,
                          .fd = disk_hands_over(mp) ? cached_open(dirfd, path) : -1 };
        if (r.fd < 0)
                TRY(run(mp, perform_open, (struct str){ path, strlen(path) + 1 }, &r));
        *ret_fd = r.fd;
        return NULL;
}

static struct err *perform_load(void *call)
{
        struct read *r = call;
        char byte;
        return file_pread_full(r->file->fd, &byte, 1, r->offset);
}

/* Waits until the page cache has this byte. */
static struct err *load_page(struct mountpath *mp, struct shared_fd *file, int64_t offset)
{
        return run_on_file(mp, perform_load, &(struct read){ .file = file, .offset = offset });
}

static struct err *read_pages(void *mp, struct shared_fd *file, void *p, size_t n, int64_t offset)
{
        char *to = p;
        int fd = file->fd;
        /* Nobody has started the read of a short footer, and starting it can wait for the disk. */
        if (n <= FILE_ALIGN && disk_hands_over(mp) && !file_is_cached(fd, offset, (int64_t)n))
                TRY(load_page(mp, file, offset));
        for (bool loaded = false; disk_hands_over(mp); loaded = true) {
                ssize_t got = cached_pread(fd, to, n, offset);
                if (got < 0 || (got == 0 && loaded))
                        break;
                to += got;
                offset += got;
                n -= (size_t)got;
                if (n == 0)
                        return NULL;
                TRY(load_page(mp, file, offset));
        }
        return file_pread_full(fd, to, n, offset);
}

static struct err *read_file(void *arg, struct shared_fd *file, void *p, size_t n, int64_t offset)
{
        struct mountpath *mp = arg;
        atomic_fetch_add_explicit(&mp->reading, 1, memory_order_relaxed);
        struct err *e = read_pages(mp, file, p, n, offset);
        atomic_fetch_sub_explicit(&mp->reading, 1, memory_order_relaxed);
        return e;
}

static void await_previous(struct mountpath *mp, const struct started_read *previous)
{
        if (previous->length == 0 || !mountpath_enter(mp))
                return;
        content_await_read(mp->contents, previous->file, previous->offset, previous->length);
        mountpath_leave(mp);
}

static void yield_to_failover(const struct mountpath *mp, uint64_t bytes)
{
        int64_t delay_ns = bytes > READ_SMALL_MAX ? load_stream_delay_ns(mp->dev, bytes) : 0;
        if (delay_ns > 0)
                clock_sleep_ns(delay_ns);
}

struct huge_load {
        struct pool_task task;
        struct large_map *map;
        int64_t offset, length;
};

static void run_huge_load(struct pool_task *task)
{
        struct huge_load *l = CONTAINER_OF(task, struct huge_load, task);
        large_map_load(l->map, l->offset, l->length);
        large_map_unref(l->map);
        free(l);
}

static bool start_huge_load(struct store *s, struct large_map *map, int64_t offset, int64_t length)
{
        struct huge_load *l = malloc(sizeof(*l));
        if (l == NULL)
                return false;
        *l = (struct huge_load){ .task.run = run_huge_load,
                                 .map = large_map_ref(map),
                                 .offset = offset,
                                 .length = length };
        if (pool_submit(s->helpers, POOL_UPLOAD, &l->task))
                return true;
        large_map_unref(l->map);
        free(l);
        return false;
}

/* Reads into r->to, or without that buffer starts a read into the page cache. Starting can
 * wait too, for the file's extents. */
static struct err *perform_queued(void *call)
{
        struct read *r = call;
        await_previous(r->base.mp, &r->previous);
        yield_to_failover(r->base.mp, (uint64_t)r->length);
        if (r->to.p != NULL)
                return large_io_read(r->file, r->to.p, (size_t)r->length, r->offset);
        if (r->load == LOAD_HUGE)
                large_map_load(r->map, r->offset, r->length);
        else if (r->load == LOAD_PAGES ||
                 !start_huge_load(r->base.mp->store, r->map, r->offset, r->length))
                file_will_need(r->file->fd, r->offset, r->length);
        return NULL;
}

/* Performs r, which borrows what it points to, for this range. */
static struct err *submit(struct mountpath *mp, struct started_read range, struct read *r)
{
        struct read_slot *slot =
                read_queue_take(&mp->read_queue, (uint64_t)range.length, &mp->stuck_reads);
        if (slot == NULL)
                return disk_hung(mp);
        r->offset = range.offset;
        r->length = range.length;
        r->previous = slot->last;
        struct err *e = run_on_file(mp, perform_queued, r);
        if (e == NULL)
                slot->last = r->to.p == NULL ? range : (struct started_read){ .length = 0 };
        read_queue_give(slot);
        return e;
}

static struct err *read_direct(void *mp, struct shared_fd *file, struct read_buffer to, size_t n,
                               int64_t offset)
{
        return submit(mp, (struct started_read){ .offset = offset, .length = (int64_t)n },
                      &(struct read){ .file = file, .to = to });
}

static void will_need(void *mp, struct content_id id, struct shared_fd *file, int64_t offset,
                      int64_t n)
{
        AUTO_ERR struct err *e = NULL; /* the read reports a hang */
        for (int64_t done = 0, step; e == NULL && done < n; done += step) {
                /* A range has grown to whole blocks here, and perhaps by its footer. */
                bool is_run = n - done > (int64_t)(RUN_ABOVE + READ_SMALL_MAX) && disk_may_seek(mp);
                step = MIN(n - done, (int64_t)(is_run ? RUN_MAX + READ_SMALL_MAX : READ_LARGE_MAX));
                e = submit(mp, (struct started_read){ id, offset + done, step },
                           &(struct read){ .file = file, .load = LOAD_PAGES });
        }
}

void disk_guard_files(struct mountpath *mp)
{
        struct content_io io = { open_file, read_file, read_direct, will_need, mp };
        content_dir_read_by(mp->contents, io);
}

void disk_load_huge(struct mountpath *mp, struct content_id id, struct shared_fd *file,
                    struct large_map *map, uint64_t offset, size_t n, bool ahead)
{
        struct read r = { .file = file, .map = map, .load = ahead ? LOAD_HUGE_AHEAD : LOAD_HUGE };
        err_free(submit(mp, (struct started_read){ id, (int64_t)offset, (int64_t)n }, &r));
}

/* It owns its slot and a reference to its file until it has run, and its buffers. */
struct buffer_read {
        struct disk_call base;
        struct read_slot *slot; /* null: the helper waits for one */
        struct shared_fd *file;
        int64_t offset;
        size_t n;
        struct read_pieces pieces;
};

static struct err *read_into_buffers(const struct buffer_read *r)
{
        struct mountpath *mp = r->base.mp;
        struct read_slot *slot = r->slot != NULL
                                         ? r->slot
                                         : read_queue_take(&mp->read_queue, r->n, &mp->stuck_reads);
        if (slot == NULL)
                return disk_hung(mp);
        await_previous(mp, &slot->last);
        yield_to_failover(mp, r->n);
        int64_t began = clock_mono_ns();
        struct err *e = large_io_read_run(r->file, r->pieces.list, r->pieces.count, r->offset);
        disk_note_read(mp, r->n, clock_mono_ns() - began);
        slot->last.length = 0;
        read_queue_give(slot);
        return e;
}

static struct err *perform_buffer_read(void *call)
{
        struct buffer_read *r = call;
        struct err *e = read_into_buffers(r);
        shared_fd_unref(r->file);
        return e;
}

static void discard_buffer_read(void *call, bool succeeded)
{
        struct buffer_read *r = call;
        (void)succeeded;
        for (unsigned i = 0; i < r->pieces.count; i++)
                buffers_give(r->base.mp->store->buffers, r->pieces.list[i].iov_base);
}

static bool take_buffers(struct buffer_read *r)
{
        for (size_t done = 0, n; done < r->n; done += n) {
                ASSERT(r->pieces.count < LARGE_RUN_PIECES);
                char *p = buffers_take(r->base.mp->store->buffers);
                if (p == NULL)
                        return false;
                n = MIN(r->n - done, LARGE_IO_SIZE - ((size_t)r->offset + done) % LARGE_IO_SIZE);
                r->pieces.list[r->pieces.count++] = (struct iovec){ p, n };
        }
        return true;
}

struct handover *disk_read_start(struct mountpath *mp, struct shared_fd *file, uint64_t offset,
                                 size_t n, bool ahead)
{
        ASSERT(offset % FILE_ALIGN == 0);
        if (atomic_load(&mp->stuck_reads) > 0)
                return NULL;
        struct buffer_read r = { .base = { .mp = mp,
                                           .perform = perform_buffer_read,
                                           .discard = discard_buffer_read,
                                           .step = "disk wait",
                                           .reads = true },
                                 .offset = (int64_t)offset,
                                 .n = n };
        if (n <= READ_LARGE_MAX) {
                r.slot = ahead ? read_queue_take_spare(&mp->read_queue)
                               : read_queue_take(&mp->read_queue, n, &mp->stuck_reads);
                if (r.slot == NULL)
                        return NULL;
        }
        r.file = shared_fd_ref(file);
        struct handover *h = take_buffers(&r) ? disk_start(&r.base, sizeof(r)) : NULL;
        if (h == NULL) {
                if (r.slot != NULL)
                        read_queue_give(r.slot);
                shared_fd_unref(r.file);
                discard_buffer_read(&r, false);
        }
        return h;
}

struct err *disk_read_finish(struct handover *h, struct read_pieces *ret)
{
        struct buffer_read r = { .file = NULL };
        struct err *e = disk_finish(h, &r.base, sizeof(r));
        if (e == NULL)
                *ret = r.pieces;
        else if (!r.base.abandoned)
                discard_buffer_read(&r, false);
        return e;
}

static struct err *perform_self(void *call)
{
        struct read *r = call;
        struct content_file *f;
        TRY(content_file_open_any(r->base.mp->contents, r->id, &f));
        struct err *e = r->read_self(f, &r->out);
        content_file_close(f);
        return e;
}

struct err *disk_read_self(struct mountpath *mp, struct content_id id,
                           struct err *(*read)(struct content_file *f, struct buf *b),
                           struct buf *b)
{
        struct read r = { .fd = -1, .id = id, .read_self = read };
        struct err *e = run(mp, perform_self, STR_NONE, &r);
        if (e == NULL)
                buf_adds(b, buf_str(&r.out));
        buf_fini(&r.out);
        return e != NULL ? e : buf_err(b);
}

/* ---- metadata ---- */

static struct err *perform_get(void *call)
{
        struct read *r = call;
        return records_get(r->base.mp->records, r->family, r->base.bytes, &r->value);
}

struct err *disk_get(struct mountpath *mp, enum records_family f, struct str key,
                     struct records_value *ret)
{
        if (!disk_hands_over(mp))
                return records_get(mp->records, f, key, ret);
        struct err *e = records_get_cached(mp->records, f, key, ret);
        if (err_code(e) != ERR_BUSY)
                return e;
        err_free(e);
        struct read r = { .fd = -1, .family = f };
        TRY(run(mp, perform_get, key, &r));
        *ret = r.value;
        return NULL;
}

static struct err *perform_blob(void *call)
{
        struct read *r = call;
        r->data = records_blob_read(r->base.mp->records, r->base.bytes, &r->blob);
        return NULL;
}

struct err *disk_read_blob(struct mountpath *mp, struct str key, const struct blob_read *read,
                           char **ret)
{
        struct read r = { .fd = -1, .blob = *read };
        TRY(run(mp, perform_blob, key, &r));
        *ret = r.data;
        return NULL;
}

struct err *store__record_here(struct mountpath *mp, const struct obj_key *key, struct buf *b,
                               struct record *ret)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        char kb[RECORD_KEY_MAX];
        struct str k;
        TRY(record_key(key, kb, &k));
        TRY(disk_get(mp, RECORDS_OBJECTS, k, &v));
        buf_adds(b, v.data);
        TRY(buf_err(b));
        return record_decode(k, buf_str(b), ret);
}

struct disk_iter {
        struct mountpath *mp;
        struct records_iter *rows; /* null: a helper has kept it */
        bool batched;              /* `rows` is positioned behind the batch */
        struct buf batch;
        struct buf_reader rest; /* of the batch */
        struct str key, value;
        unsigned max_rows;
        bool valid;
        enum err_code failure; /* of the last batch */
};

struct err *disk_iter_new(struct mountpath *mp, enum records_family f, struct str lower,
                          struct str upper, bool under_lock, struct disk_iter **ret)
{
        struct disk_iter *it = malloc(sizeof(*it));
        if (it == NULL)
                return err_static(ERR_NO_MEMORY);
        *it = (struct disk_iter){ .mp = mp, .batched = under_lock && disk_hands_over(mp) };
        struct err *e = records_iter_new(mp->records, f, lower, upper, false, &it->rows);
        if (e != NULL)
                free(it);
        else
                *ret = it;
        return e;
}

static struct err *perform_batch(void *call)
{
        struct read *r = call;
        if (r->seeks)
                records_iter_seek(r->rows, r->base.bytes);
        int64_t until =
                clock_mono_coarse_ns() + PROGRESS_SLOW_NS; /* its caller times the whole batch */
        for (unsigned i = 0;
             i < r->max_rows && r->out.n < BATCH_BYTES && records_iter_valid(r->rows); i++) {
                buf_add_lstr(&r->out, records_iter_key(r->rows));
                buf_add_lstr(&r->out, records_iter_value(r->rows));
                records_iter_next(r->rows);
                if (clock_mono_coarse_ns() > until)
                        break;
        }
        return buf_err(&r->out);
}

static void take_row(struct disk_iter *it)
{
        it->key = buf_get_lstr(&it->rest);
        it->value = buf_get_lstr(&it->rest);
}

static void read_batch(struct disk_iter *it, bool seeks, struct str key)
{
        it->max_rows = seeks ? BATCH_ROWS_MIN : MIN(2 * it->max_rows, BATCH_ROWS_MAX);
        struct read r = { .fd = -1, .rows = it->rows, .max_rows = it->max_rows, .seeks = seeks };
        AUTO_ERR struct err *e = run(it->mp, perform_batch, key, &r);
        buf_fini(&it->batch);
        it->batch = r.out;
        it->rows = r.rows;
        it->failure = err_code(e);
        it->valid = e == NULL && r.out.n > 0;
        if (it->valid) {
                it->rest = buf_reader_of(buf_str(&it->batch));
                take_row(it);
        }
}

void disk_iter_seek(struct disk_iter *it, struct str key)
{
        if (!it->batched)
                records_iter_seek(it->rows, key);
        else if (it->rows != NULL)
                read_batch(it, true, key);
}

void disk_iter_next(struct disk_iter *it)
{
        if (!it->batched)
                records_iter_next(it->rows);
        else if (it->rest.p != it->rest.end)
                take_row(it);
        else if (records_iter_valid(it->rows))
                read_batch(it, false, STR_NONE);
        else
                it->valid = false;
}

bool disk_iter_valid(const struct disk_iter *it)
{
        return it->batched ? it->valid : records_iter_valid(it->rows);
}

struct str disk_iter_key(const struct disk_iter *it)
{
        return it->batched ? it->key : records_iter_key(it->rows);
}

struct str disk_iter_value(const struct disk_iter *it)
{
        return it->batched ? it->value : records_iter_value(it->rows);
}

struct err *disk_iter_error(const struct disk_iter *it)
{
        if (it->failure == ERR_UNAVAILABLE)
                return disk_hung(it->mp);
        if (it->failure)
                return err_static(it->failure);
        return it->valid ? NULL : records_iter_error(it->rows);
}

void disk_iter_free(struct disk_iter *it)
{
        records_iter_free(it->rows);
        buf_fini(&it->batch);
        free(it);
}
