/* store/chunk/writer.c: see writer.h. */
#include "store/chunk/writer.h"
#include "os/limit.h"
#include "store/content/direct_writer.h"
#include "store/disks/calls.h"
#include "store/disks/health.h"
#include "store/disks/reserve.h"
#include "store/upload/upload.h"

#define SYNCS_PER_DISK 2u /* of one writer: a disk has its next chunk when it ends one */
#define SYNCS_MAX 32u
#define FILES_SHARE 8u /* the syncs of all writers keep at most this part of the data files open */
#define ALL_SYNCS_PER_DISK 128u /* of all writers; beyond it a writer waits for its own sync */
#define ROOM_UNKNOWN                                                                               \
        ((uint64_t)64 << 20) /* what a disk must have left for a chunk that may stay short */

struct chunk_sync {
        struct mountpath *disk;
        struct handover *call; /* null: none is in progress */
};

struct chunk_writer {
        struct joined *into;
        struct mountpath *home;
        const struct obj_key *key;
        struct chunk_plan plan;
        struct content_writer *file; /* the chunk that is not listed yet, or null */
        struct mountpath *disk;      /* its disk */
        uint64_t offset, size;       /* its place in the data, and its size when it is full */
        uint32_t crc;                /* of the data before it */
        enum err_code failure;
        unsigned nsyncs;
        struct chunk_sync syncs[]; /* a ring */
};

struct err *chunk_writer_new(struct joined *into, struct mountpath *home, const struct obj_key *key,
                             struct chunk_plan plan, struct content_writer *first,
                             struct chunk_writer **ret)
{
        ASSERT(into->n == 0 && plan.chunk_size > 0);
        unsigned disks = plan.spreads ? atomic_load(&home->store->nmp) : 1,
                 nsyncs = MIN(SYNCS_PER_DISK * disks, SYNCS_MAX);
        struct chunk_writer *w = calloc(1, sizeof(*w) + nsyncs * sizeof(w->syncs[0]));
        if (!w)
                return err_static(ERR_NO_MEMORY);
        *w = (struct chunk_writer){ .into = into,
                                    .home = home,
                                    .key = key,
                                    .plan = plan,
                                    .file = first,
                                    .disk = home,
                                    .nsyncs = nsyncs };
        if (first)
                w->size = plan.overflows ? plan.from : MAX(plan.from, plan.chunk_size);
        ASSERT(!first || content_writer_size(first) < w->size);
        into->spreads = plan.spreads;
        *ret = w;
        return NULL;
}

static struct err *blame(struct mountpath *disk, struct err *e)
{
        if (err_code(e) == ERR_IO)
                store__io_error(disk);
        return e;
}

static struct err *remember(struct chunk_writer *w, struct err *e)
{
        if (e)
                w->failure = e->code;
        return e;
}

static struct err *check_intact(const struct chunk_writer *w)
{
        return w->failure ? err_new(w->failure, "an earlier chunk could not be written") : NULL;
}

/* ---- syncs ---- */

static struct err *note_synced(struct mountpath *disk, struct err *e)
{
        if (err_code(e) == ERR_NO_SPACE)
                store__storage_ends(disk);
        return blame(disk, e);
}

static struct err *await_sync(struct chunk_sync *y)
{
        struct handover *call = y->call;
        y->call = NULL;
        return call ? note_synced(y->disk, disk_writer_finish_wait(call)) : NULL;
}

/* Takes the file. */
static struct err *start_sync(struct chunk_sync *y, struct content_writer *file, struct str self)
{
        struct store *s = y->disk->store;
        unsigned most =
                MIN(ALL_SYNCS_PER_DISK * atomic_load(&s->nmp), s->content_files_max / FILES_SHARE);
        if (atomic_fetch_add(&s->chunk_syncs, 1) < most)
                y->call = disk_writer_finish_start(y->disk, file, self, &s->chunk_syncs);
        if (y->call)
                return NULL;
        atomic_fetch_sub(&s->chunk_syncs, 1);
        limit_reached(LIMIT_CHUNK_SYNCS);
        return note_synced(y->disk, disk_writer_finish(y->disk, file, self, false));
}

static struct err *await_all(struct chunk_writer *w)
{
        struct err *e = NULL;
        for (unsigned i = 0; i < w->nsyncs; i++)
                e = err_first(e, await_sync(&w->syncs[i]));
        return remember(w, e);
}

static struct err *end_chunk(struct chunk_writer *w)
{
        AUTO_BUF struct buf self = BUF_INIT;
        struct content_writer *file = w->file;
        struct chunk_sync *y = &w->syncs[w->into->n % w->nsyncs];
        struct record_chunk chunk = { content_writer_id(file), content_writer_size(file) };
        TRY(await_sync(y));
        y->disk = w->disk;
        part_self_encode(w->key, STR(""), w->into->n + 1, &self);
        TRY(buf_err(&self));
        TRY(joined_append(w->into, w->home, w->key, chunk));
        w->crc = content_writer_crc32c(file, w->crc);
        w->file = NULL;
        w->offset += chunk.size;
        reservation_spend(w->into->space, w->disk, 0, NULL);
        return start_sync(y, file, buf_str(&self));
}

/* ---- writing ---- */

static struct err *begin_chunk(struct chunk_writer *w)
{
        w->size = chunk_plan_next(&w->plan, w->into->n, w->offset);
        uint64_t needed = w->plan.size < 0 ? MIN(w->size, ROOM_UNKNOWN) : w->size;
        w->disk = joined_choose(w->into, w->home, needed, w->plan.turn);
        TRY(reservation_begin_file(w->into->space, w->disk));
        struct err *e = joined_create(w->home, w->disk, w->size, &w->file);
        reservation_end_file(w->into->space, w->disk);
        TRY(blame(w->disk, e));
        if (w->plan.direct)
                disk_writer_go_direct(w->disk, w->file, (int64_t)w->size);
        return NULL;
}

static struct err *write_chunks(struct chunk_writer *w, struct str data, bool under_lock)
{
        while (data.n > 0) {
                if (!w->file)
                        TRY(begin_chunk(w));
                uint64_t left = w->size - content_writer_size(w->file);
                struct str piece = { data.p, (size_t)MIN((uint64_t)data.n, left) };
                TRY(reservation_cover(w->into->space, w->disk, piece.n));
                TRY(blame(w->disk, under_lock ? disk_writer_write(w->disk, &w->file, piece)
                                              : content_writer_write(w->file, piece.p, piece.n)));
                reservation_spend(w->into->space, w->disk, piece.n, w->file);
                if (piece.n == left)
                        TRY(end_chunk(w));
                data = str_skip(data, piece.n);
        }
        return NULL;
}

struct err *chunk_writer_write(struct chunk_writer *w, const void *data, size_t n, bool under_lock)
{
        TRY(check_intact(w));
        return remember(w, write_chunks(w, (struct str){ data, n }, under_lock));
}

struct err *chunk_writer_flush(struct chunk_writer *w)
{
        TRY(check_intact(w));
        return w->file ? remember(w, blame(w->disk, disk_writer_flush(w->disk, &w->file))) : NULL;
}

struct lent chunk_writer_lend(struct chunk_writer *w)
{
        if (!w->file)
                return (struct lent){ NULL, 0 };
        struct lent lent = content_writer_lend(w->file);
        lent.n = (size_t)MIN((uint64_t)lent.n, w->size - content_writer_size(w->file));
        return lent;
}

uint32_t chunk_writer_crc32c(const struct chunk_writer *w)
{
        return w->file ? content_writer_crc32c(w->file, w->crc) : w->crc;
}

void chunk_writer_write_back(struct chunk_writer *w)
{
        if (w->file)
                content_writer_write_back(w->file);
}

struct err *chunk_writer_read(struct chunk_writer *w, uint64_t offset, void *p, size_t n)
{
        struct record_chunk chunk;
        char *to = p;
        TRY(check_intact(w));
        TRY(await_all(w));
        for (struct str rest = buf_str(&w->into->chunks);
             n > 0 && record_chunk_next(&rest, &chunk);) {
                if (offset >= chunk.size) {
                        offset -= chunk.size;
                        continue;
                }
                size_t take = (size_t)MIN((uint64_t)n, chunk.size - offset);
                TRY(content_read_once(joined_disk(w->into, w->home, chunk.id)->contents, chunk.id,
                                      chunk.size, offset, to, take));
                to += take;
                n -= take;
                offset = 0;
        }
        if (!w->file && n > 0)
                return err_new(ERR_UNAVAILABLE,
                               "the data of a committed write cannot be read back");
        return w->file ? content_writer_read(w->file, n > 0 ? offset : 0, to, n)
                       : NULL; /* this also flushes its buffer */
}

struct err *chunk_writer_finish(struct chunk_writer *w)
{
        TRY(check_intact(w));
        if (w->file)
                TRY(remember(w, end_chunk(w)));
        return await_all(w);
}

void chunk_writer_free(struct chunk_writer *w)
{
        if (!w)
                return;
        err_free(await_all(w));
        disk_writer_abort(w->disk, w->file);
        free(w);
}
