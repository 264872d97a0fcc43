/* store/chunk/joined.c: see joined.h. */
#include "store/chunk/joined.h"
#include "store/chunk/disks.h"
#include "store/disks/calls.h"
#include "store/upload/upload.h"

#define COPY_STEP ((uint64_t)1 << 20)

/* ---- disks ---- */

/* A disk that was closed and opened again would forget that the files are in flight. */
static bool hold(struct joined *j, struct mountpath *mp)
{
        if (!joined_holds(j, mp->index) && mountpath_enter(mp))
                j->held[mp->index / 64] |= UINT64_C(1) << mp->index % 64;
        return joined_holds(j, mp->index);
}

/* Returns 0 for a disk that takes no new chunks. */
static uint64_t room_on(const struct reservation *space, struct mountpath *mp)
{
        AUTO_MOUNTPATH struct mountpath *entered =
                chunk_disk_is_usable(mp) && mountpath_enter(mp) ? mp : NULL;
        return entered ? reservation_room(space, entered) : 0;
}

/* The rules for choosing the disk of a chunk. */
struct choice {
        const uint64_t *bytes; /* of the object on each disk, by index; null: none yet */
        bool (*fits)(const void *arg, struct mountpath *mp, uint64_t size);
        const void *arg;
};

/* Returns null if the chunk fits nowhere. */
static struct mountpath *least_loaded(const struct choice *c, const struct mountpath *home,
                                      uint64_t size, unsigned turn)
{
        struct store *s = home->store;
        struct mountpath *best = NULL;
        uint64_t least = UINT64_MAX;
        for (unsigned i = 0, n = atomic_load(&s->nmp); i < n; i++) {
                struct mountpath *mp = s->mp[(home->index + turn % n + i) % n];
                uint64_t load = c->bytes ? chunk_disk_load(mp, c->bytes[mp->index]) : 0;
                if (load < least && c->fits(c->arg, mp, size)) {
                        best = mp;
                        least = load;
                }
        }
        return best;
}

static bool is_reserved(const void *space, struct mountpath *mp, uint64_t size)
{
        return chunk_disk_is_usable(mp) && reservation_has(space, mp, size);
}

static bool has_room(const void *space, struct mountpath *mp, uint64_t size)
{
        return room_on(space, mp) >= size;
}

static bool fits_measured(const void *room, struct mountpath *mp, uint64_t size)
{
        return ((const uint64_t *)room)[mp->index] >= size;
}

struct mountpath *joined_choose(struct joined *j, struct mountpath *home, uint64_t size,
                                unsigned turn)
{
        if (!j->spreads)
                return home;
        struct mountpath *best =
                least_loaded(&(struct choice){ j->bytes, is_reserved, j->space }, home, size, turn);
        if (!best)
                best = least_loaded(&(struct choice){ j->bytes, has_room, j->space }, home, size,
                                    turn);
        return best && best != home && hold(j, best) ? best : home;
}

struct err *joined_reserve(struct reservation *space, struct mountpath *home,
                           const struct chunk_plan *plan)
{
        struct store *s = home->store;
        uint64_t room[STORE_MOUNTPATHS_MAX] = { 0 }, bytes[STORE_MOUNTPATHS_MAX] = { 0 };
        struct space_need needs[STORE_MOUNTPATHS_MAX];
        unsigned n = 0, disks = atomic_load(&s->nmp);
        ASSERT(plan->size > 0 && plan->spreads);
        for (unsigned i = 0; i < disks; i++)
                room[i] = room_on(space, s->mp[i]);
        for (uint64_t offset = 0, size; offset < (uint64_t)plan->size; offset += size) {
                size = chunk_plan_next(plan, 0, offset);
                struct mountpath *disk = least_loaded(
                        &(struct choice){ bytes, fits_measured, room }, home, size, plan->turn);
                if (!disk) /* the reservation at home then fails, unless space has just been freed */
                        return reservation_cover(space, home, (uint64_t)plan->size);
                room[disk->index] -= size;
                bytes[disk->index] += size;
        }
        for (unsigned i = 0; i < disks; i++)
                if (bytes[i] > 0 && mountpath_enter(s->mp[i]))
                        needs[n++] = (struct space_need){ s->mp[i], bytes[i] };
        struct err *e = n > 0 ? reservation_take_all(space, needs, n) : NULL;
        for (unsigned i = 0; i < n; i++)
                mountpath_leave(needs[i].disk);
        return e;
}

struct mountpath *joined_disk(const struct joined *j, struct mountpath *home, struct content_id id)
{
        for (unsigned i = 0; id.disk && i < STORE_MOUNTPATHS_MAX; i++)
                if (joined_holds(j, i) && home->store->mp[i]->digest == id.disk)
                        return home->store->mp[i];
        ASSERT(!id.disk);
        return home;
}

static struct content_id place(const struct mountpath *home, const struct mountpath *disk)
{
        return disk == home ? (struct content_id){ 0 }
                            : (struct content_id){ .disk = disk->digest, .home = home->digest };
}

/* ---- files ---- */

struct err *joined_create(struct mountpath *home, struct mountpath *disk, uint64_t size,
                          struct content_writer **ret)
{
        return disk_writer_new_at(disk, place(home, disk), (int64_t)size, ret);
}

static struct err *copy_bytes(const struct chunk_source *source, uint64_t size,
                              struct mountpath *disk, struct reservation *space,
                              struct content_writer **w)
{
        AUTO_FREE char *step = malloc((size_t)MIN(size, COPY_STEP));
        if (!step)
                return err_static(ERR_NO_MEMORY);
        for (uint64_t at = 0; at < size; at += COPY_STEP) {
                size_t n = (size_t)MIN(size - at, COPY_STEP);
                TRY(source->read(source->arg, source->offset + at, step, n));
                TRY(disk_writer_write(disk, w, (struct str){ step, n }));
                reservation_spend(space, disk, n, *w);
        }
        return NULL;
}

/* Writes the file of the next chunk, and sets its ID. An empty chunk has no source. */
static struct err *write_file(struct joined *j, struct mountpath *home, const struct obj_key *key,
                              const struct chunk_source *source, struct record_chunk *chunk)
{
        AUTO_BUF struct buf self = BUF_INIT;
        struct mountpath *disk = source ? joined_choose(j, home, chunk->size, 0) : home;
        struct content_writer *w = NULL;
        part_self_encode(key, STR(""), j->n + 1, &self);
        TRY(buf_err(&self));
        TRY(reservation_cover(j->space, disk, chunk->size));
        struct err *e = joined_create(home, disk, chunk->size, &w);
        if (!e) {
                chunk->id = content_writer_id(w);
                e = source ? copy_bytes(source, chunk->size, disk, j->space, &w) : NULL;
        }
        reservation_spend(j->space, disk, 0, NULL);
        if (!e)
                return disk_writer_finish(disk, w, buf_str(&self), false);
        disk_writer_abort(disk, w);
        return e;
}

static struct err *list_file(struct joined *j, struct mountpath *home, struct record_chunk chunk)
{
        if (j->n == RECORD_CHUNKS_MAX)
                return err_new(ERR_TOO_LARGE, "an object has at most %u parts", UPLOAD_PARTS_MAX);
        if (!j->bytes && !(j->bytes = calloc(STORE_MOUNTPATHS_MAX, sizeof(*j->bytes))))
                return err_static(ERR_NO_MEMORY);
        record_chunk_add(&j->chunks, &chunk);
        TRY(buf_err(&j->chunks));
        j->n++;
        j->last = chunk.id;
        j->max_size = MAX(j->max_size, chunk.size);
        j->bytes[joined_disk(j, home, chunk.id)->index] += chunk.size;
        return NULL;
}

static struct err *add_empty(struct joined *j, struct mountpath *home, const struct obj_key *key)
{
        struct record_chunk empty = { .size = 0 };
        TRY(write_file(j, home, key, NULL, &empty));
        struct err *e = list_file(j, home, empty);
        if (e)
                chunk_settle(home, empty.id, false);
        return e;
}

struct err *joined_append(struct joined *j, struct mountpath *home, const struct obj_key *key,
                          struct record_chunk chunk)
{
        ASSERT(!chunk.id.disk || (j->spreads && chunk.id.home == home->digest));
        struct err *e = j->n == 0 && chunk.id.disk ? add_empty(j, home, key) : NULL;
        if (!e)
                e = list_file(j, home, chunk);
        if (e)
                chunk_settle(home, chunk.id, false);
        return e;
}

bool joined_may_link(const struct joined *j, const struct mountpath *home,
                     const struct mountpath *at)
{
        return at == home || (j->spreads && chunk_disk_is_usable(at));
}

/* Not every file system has hard links. */
static bool try_link(struct joined *j, struct mountpath *home, struct mountpath *at,
                     struct content_id *id)
{
        if (!at || !joined_may_link(j, home, at) || (at != home && !hold(j, at)))
                return false;
        AUTO_ERR struct err *e = disk_link(at, *id, place(home, at), j->syncs, id);
        return e == NULL;
}

struct err *joined_add(struct joined *j, struct mountpath *home, const struct obj_key *key,
                       struct mountpath *at, struct record_chunk chunk,
                       const struct chunk_source *source)
{
        if (chunk.size == 0)
                return NULL;
        if (!try_link(j, home, at, &chunk.id))
                TRY(source ? write_file(j, home, key, source, &chunk)
                           : err_static(ERR_UNSUPPORTED));
        return joined_append(j, home, key, chunk);
}

/* ---- the end ---- */

struct err *joined_sync(const struct joined *j, struct mountpath *home)
{
        bool synced[256 + STORE_MOUNTPATHS_MAX] = {
                false
        }; /* the directories at home, and one on each other disk */
        struct record_chunk chunk;
        for (struct str rest = buf_str(&j->chunks); record_chunk_next(&rest, &chunk);) {
                struct mountpath *disk = joined_disk(j, home, chunk.id);
                uint64_t directory = chunk.id.disk ? 256 + disk->index : chunk.id.hi >> 56;
                if (!synced[directory])
                        TRY(disk_sync_name(disk, chunk.id));
                synced[directory] = true;
        }
        return NULL;
}

struct content_id joined_first(const struct joined *j)
{
        struct str rest = buf_str(&j->chunks);
        struct record_chunk chunk;
        ASSERT(record_chunk_next(&rest, &chunk) && !chunk.id.disk);
        return chunk.id;
}

void joined_name(const struct joined *j, struct record *r)
{
        ASSERT(j->n > 0);
        r->where = RECORD_CHUNKS;
        r->id = (struct content_id){ 0 };
        r->chunks = buf_str(&j->chunks);
        r->nchunks = j->n;
        r->max_chunk_size = j->max_size;
}

void joined_end(struct joined *j, struct mountpath *home, bool used)
{
        struct str rest = { j->chunks.p, j->chunks.n };
        struct record_chunk chunk;
        for (unsigned i = 0; i < j->n && record_chunk_next(&rest, &chunk); i++)
                chunk_settle(home, chunk.id, used);
        for (unsigned i = 0; i < ARRAY_LEN(j->held); i++)
                for (; j->held[i]; j->held[i] &= j->held[i] - 1)
                        mountpath_leave(
                                home->store->mp[64 * i + (unsigned)__builtin_ctzll(j->held[i])]);
        buf_fini(&j->chunks);
        free(j->bytes);
        *j = (struct joined){ .n = 0 };
}
