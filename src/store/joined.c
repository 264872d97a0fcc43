/* store/joined.c: see joined.h. */
#include "store/joined.h"

#include "store/cache.h"
#include "store/disks/calls.h"
#include "store/disks/room.h"
#include "store/upload/upload.h"

#define COPY_STEP ((uint64_t)256 * 1024)

static struct err *copy_bytes(struct content *from, struct mountpath *mp, struct content_writer **w)
{
        uint64_t size = content_meta(from)->size;
        AUTO_FREE char *step = malloc((size_t)MIN(size, COPY_STEP));
        if (!step)
                return err_static(ERR_NO_MEMORY);
        for (uint64_t at = 0; at < size; at += COPY_STEP) {
                size_t n = (size_t)MIN(size - at, COPY_STEP);
                TRY(content_read(from, at, step, n));
                TRY(disk_writer_write(mp, w, (struct str){ step, n }));
        }
        return NULL;
}

static struct err *copy(struct mountpath *mp, const struct obj_key *key, unsigned index, struct content *from,
                        struct content_id *ret)
{
        AUTO_BUF struct buf self = BUF_INIT;
        struct content_writer *w;
        part_self_encode(key, STR(""), index + 1, &self);
        TRY(buf_err(&self));
        TRY(store__space_take(mp, content_meta(from)->size));
        TRY(disk_writer_new(mp, (int64_t)content_meta(from)->size, &w));
        *ret = content_writer_id(w);
        struct err *e = copy_bytes(from, mp, &w);
        if (!e)
                return disk_writer_finish(mp, w, buf_str(&self), false);
        disk_writer_abort(mp, w);
        return e;
}

/* Not every file system has hard links. */
static bool try_link(struct mountpath *mp, const struct content *from, struct content_id *ret)
{
        if (from->mp != mp || from->record.where != RECORD_FILE)
                return false;
        AUTO_ERR struct err *e = disk_link(mp, from->record.id, ret);
        return e == NULL;
}

static void remove_file(struct mountpath *mp, struct content_id id)
{
        log_err(LOG_WARN, LOG_FOLDER, disk_remove(mp, id), "%s: an unused data file stays until the next cleanup",
                mp->path);
}

struct err *joined_add(struct joined *j, struct mountpath *mp, const struct obj_key *key, struct content *from)
{
        struct record_chunk chunk = { .size = content_meta(from)->size };
        if (from->record.layout)
                return err_new(ERR_PRECONDITION, "the data of a part is stored as slices");
        if (chunk.size == 0)
                return NULL;
        if (j->n == RECORD_CHUNKS_MAX)
                return err_new(ERR_TOO_LARGE, "an object has at most %u parts", UPLOAD_PARTS_MAX);
        if (!try_link(mp, from, &chunk.id))
                TRY(copy(mp, key, j->n, from, &chunk.id));
        record_chunk_add(&j->chunks, &chunk);
        if (j->chunks.bad) {
                remove_file(mp, chunk.id);
                return err_static(ERR_NO_MEMORY);
        }
        j->n++;
        j->max_size = MAX(j->max_size, chunk.size);
        return NULL;
}

struct err *joined_sync(const struct joined *j, struct mountpath *mp)
{
        bool synced[256] = { false };
        struct record_chunk chunk;
        for (struct str rest = buf_str(&j->chunks); record_chunk_next(&rest, &chunk);) {
                if (!synced[chunk.id.hi >> 56])
                        TRY(disk_sync_name(mp, chunk.id));
                synced[chunk.id.hi >> 56] = true;
        }
        return NULL;
}

struct content_id joined_first(const struct joined *j)
{
        struct str rest = buf_str(&j->chunks);
        struct record_chunk chunk;
        ASSERT(record_chunk_next(&rest, &chunk));
        return chunk.id;
}

void joined_end(struct joined *j, struct mountpath *mp, bool used)
{
        struct str rest = { j->chunks.p, j->chunks.n };
        struct record_chunk chunk;
        for (unsigned i = 0; i < j->n && record_chunk_next(&rest, &chunk); i++)
                if (used)
                        content_settled(mp->contents, chunk.id);
                else
                        remove_file(mp, chunk.id);
        buf_fini(&j->chunks);
        *j = (struct joined){ .n = 0 };
}
