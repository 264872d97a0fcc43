/* store/repack.c: the same object in other files: cut into chunks of one size, or as one content again.
 *
 * The new files are written beside the old ones and synced; then one change of the record names them instead, if it
 * still carries the stamp that was read. Stamp, version, times and checksum stay. Readers that have the old files open
 * go on with them. A crash, or a write that came in between, leaves the object as it was, and files that nobody names:
 * garbage. */
#include "store/commit/commit.h"
#include "store/disks/calls.h"
#include "store/disks/room.h"
#include "store/engine.h"
#include "store/mirror/mirror.h"
#include "store/mirror/move.h"
#include "store/upload/upload.h"

#define PIECE (1u << 20)
#define ROUNDS_MAX 4

struct repack {
        struct content *from;
        struct mountpath *mp; /* held: where the files go */
        uint64_t chunk_size;
        unsigned n;
        struct content_id *ids; /* of the new files; {0, 0} while there is none */
        struct buf small;       /* instead of files */
        struct buf chunks;      /* packed */
        char *piece;
        bool fast;
};

static uint64_t chunk_offset(const struct repack *p, unsigned i)
{
        return p->chunk_size * i;
}

static uint64_t chunk_length(const struct repack *p, unsigned i)
{
        return MIN(p->from->record.size - chunk_offset(p, i), p->chunk_size);
}

static void pack_chunks(struct repack *p)
{
        buf_clear(&p->chunks);
        for (unsigned i = 0; i < p->n; i++)
                record_chunk_add(&p->chunks, &(struct record_chunk){ p->ids[i], chunk_length(p, i) });
}

/* The record as it will be. */
static struct record record_of(const struct repack *p, enum record_where where)
{
        struct record r = p->from->record;

        r.copy = false;
        r.where = where;
        r.id = where == RECORD_FILE ? p->ids[0] : (struct content_id){ 0, 0 };
        r.chunks = where == RECORD_CHUNKS ? buf_str(&p->chunks) : STR_NONE;
        r.nchunks = where == RECORD_CHUNKS ? p->n : 0;
        r.max_chunk_size = where == RECORD_CHUNKS ? chunk_length(p, 0) : 0;
        return r;
}

/* ---- files ---- */

static struct err *copy_bytes(struct repack *p, unsigned i, struct content_writer **w)
{
        uint64_t at = chunk_offset(p, i), end = at + chunk_length(p, i);

        while (at < end) {
                size_t n = (size_t)MIN(end - at, (uint64_t)PIECE);

                TRY(content_read(p->from, at, p->piece, n));
                TRY(disk_writer_write(p->mp, w, (struct str){ p->piece, n }));
                at += n;
        }
        return NULL;
}

/* The first file says what the object is, so that its record can be rebuilt; others say whose chunk they are. It is
 * written last, when it knows all. A list of chunks that is too long for it is left to upload_describe(). */
static struct err *describe(struct repack *p, enum record_where where, unsigned i, struct buf *self)
{
        struct record r;

        if (i > 0) {
                part_self_encode(&p->from->key, STR("rechunk"), i + 1, self);
                return buf_err(self);
        }
        pack_chunks(p);
        TRY(buf_err(&p->chunks));
        r = record_of(p, where);
        record_self_encode(&p->from->key, &r, self);
        if (self->n > RECORD_SELF_MAX) {
                buf_clear(self);
                part_self_encode(&p->from->key, STR("rechunk"), 1, self);
        }
        return buf_err(self);
}

static struct err *write_file(struct repack *p, enum record_where where, unsigned i)
{
        AUTO_BUF struct buf self = BUF_INIT;
        struct content_writer *w;
        struct err *e;

        TRY(store__space_take(p->mp, chunk_length(p, i)));
        TRY(disk_writer_new(p->mp, (int64_t)chunk_length(p, i), &w));
        p->ids[i] = content_writer_id(w);
        e = copy_bytes(p, i, &w);
        if (!e)
                e = describe(p, where, i, &self);
        if (e)
                disk_writer_abort(p->mp, w);
        else
                e = disk_writer_finish(p->mp, w, buf_str(&self), p->fast);
        if (e)
                p->ids[i] = (struct content_id){ 0, 0 };
        return e;
}

static struct err *write_files(struct repack *p, enum record_where where)
{
        p->piece = malloc(PIECE);
        p->ids = calloc(p->n, sizeof(*p->ids));
        if (!p->piece || !p->ids)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = p->n; i > 0; i--)
                TRY(write_file(p, where, i - 1));
        return NULL;
}

/* What became of the new files: the record's, or garbage, or, when nobody knows, left to cleanup. */
static void settle(struct repack *p, bool unused)
{
        for (unsigned i = 0; p->ids && i < p->n; i++) {
                if (p->ids[i].hi == 0 && p->ids[i].lo == 0)
                        continue;
                if (unused)
                        err_free(disk_remove(p->mp, p->ids[i])); /* else cleanup's */
                else
                        content_settled(p->mp->contents, p->ids[i]);
        }
}

/* ---- the whole ---- */

static bool lies_so(const struct record *r, uint64_t chunk_size)
{
        if (r->where != RECORD_CHUNKS || chunk_size == 0)
                return r->where != RECORD_CHUNKS && (chunk_size == 0 || r->size == 0);
        return r->max_chunk_size == MIN(chunk_size, r->size) && r->nchunks == (r->size + chunk_size - 1) / chunk_size;
}

static struct err *write_all(struct repack *p, enum record_where *ret)
{
        uint64_t size = p->from->record.size;

        *ret = p->chunk_size > 0                        ? RECORD_CHUNKS
               : size == 0                              ? RECORD_EMPTY
               : size <= p->from->store->o.small_max    ? RECORD_SMALL
                                                        : RECORD_FILE;
        if (*ret == RECORD_SMALL) {
                char *to = buf_reserve(&p->small, (size_t)size);

                if (!to)
                        return buf_err(&p->small);
                p->small.n = (size_t)size;
                return content_read(p->from, 0, to, (size_t)size);
        }
        if (p->chunk_size == 0)
                p->chunk_size = MAX(size, 1u);
        p->n = (unsigned)((size + p->chunk_size - 1) / p->chunk_size);
        return write_files(p, *ret);
}

static struct err *commit(struct repack *p, enum record_where where)
{
        AUTO_SET struct mp_set *set = store__set_enter(p->from->store);
        struct obj_cond same = { .kind = COND_STAMP, .stamp = p->from->record.stamp };
        struct record r = record_of(p, where);
        struct commit_op op = { .kind = COMMIT_REPACK, .fast = p->fast, .key = p->from->key, .cond = &same,
                                .record = &r, .small = buf_str(&p->small), .set = set };

        if (store__set_choose(set, p->from->digest) != p->mp)
                return err_new(ERR_BUSY, "the object moves to another mountpath");
        return mirror__commit(set, p->mp, &op, NULL, 0);
}

static struct err *repack(struct repack *p)
{
        enum record_where where;
        struct err *e = write_all(p, &where);
        bool unknown;

        if (!e)
                e = fault_on ? fault_point("store.repack.written") : NULL;
        if (!e)
                e = commit(p, where);
        unknown = store__may_have_happened(e);
        settle(p, e && !unknown);
        if (!e && where == RECORD_CHUNKS && p->chunks.n > RECORD_SELF_MAX / 2)
                upload_describe(p->from->store, &p->from->key, p->from->record.stamp, p->ids[0], p->fast);
        return e;
}

/* Where the record lies that counts; a copy of it may have been opened. */
static struct mountpath *home_of(const struct repack *p)
{
        AUTO_SET struct mp_set *set = store__set_enter(p->from->store);
        return p->from->record.copy ? store__set_choose(set, p->from->digest) : p->from->mp;
}

/* On the mountpath that the object has now. BUSY: it has another by the end. */
static struct err *once(struct store *s, const struct obj_key *key, uint64_t chunk_size, bool fast, bool *ret_changed)
{
        struct repack p = { .chunk_size = chunk_size, .fast = fast, .small = BUF_INIT, .chunks = BUF_INIT };
        struct err *e = NULL;

        TRY(store_open_object(s, key, &p.from));
        if (p.from->record.size == 0)
                p.chunk_size = chunk_size = 0;
        *ret_changed = !p.from->record.layout && !lies_so(&p.from->record, chunk_size);
        p.mp = home_of(&p);
        if (*ret_changed && chunk_size > 0 && (p.from->record.size - 1) / chunk_size >= STORE_CHUNKS_MAX)
                e = err_new(ERR_TOO_LARGE, STR_FMT ": the number of chunks of %llu bytes exceeds the maximum of %u",
                            STR_ARG(key->name), (unsigned long long)chunk_size, STORE_CHUNKS_MAX);
        else if (*ret_changed && !mountpath_enter(p.mp))
                e = err_new(ERR_BUSY, "mountpath %s is being detached or disabled", p.mp->path);
        else if (*ret_changed) {
                e = repack(&p);
                mountpath_leave(p.mp);
        }
        content_unref(p.from);
        buf_fini(&p.small);
        buf_fini(&p.chunks);
        free(p.piece);
        free(p.ids);
        return e;
}

struct err *store_repack(struct store *s, const struct obj_key *key, uint64_t chunk_size, bool fast, bool *ret_changed)
{
        ASSERT_MAY_BLOCK();
        for (int i = 0;; i++) {
                struct err *e = once(s, key, chunk_size, fast, ret_changed);

                if (err_code(e) != ERR_BUSY || i == ROUNDS_MAX)
                        return e;
                err_free(e);
                AUTO_SET struct mp_set *set = store__set_enter(s);
                TRY(store__bring(set, key));
        }
}
