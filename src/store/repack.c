/* store/repack.c: the same object in other files: cut into chunks of one size, or as one content again.
 *
 * The new files are written beside the old ones and synced; then one change of the record names them instead, if it
 * still carries the stamp that was read. Stamp, version, times and checksum stay. Readers that have the old files open
 * go on with them. A crash, or a write that came in between, leaves the object as it was, and files that nobody names:
 * garbage. */
#include "store/commit/commit.h"
#include "store/chunk/disks.h"
#include "store/chunk/relink.h"
#include "store/chunk/sharing.h"
#include "store/chunk/writer.h"
#include "store/describe.h"
#include "store/disks/calls.h"
#include "store/disks/room.h"
#include "store/engine.h"
#include "store/mirror/mirror.h"
#include "store/mirror/move.h"
#include "store/read_ahead.h"
#include "store/upload/upload.h"

#define PIECE (1u << 20)
#define ROUNDS_MAX 4

struct repack {
        struct content *from;
        struct mountpath *mp; /* held: where the files go */
        struct chunk_plan plan;
        struct record record; /* as it will be */
        struct joined files;
        struct reservation space;
        struct buf small; /* instead of files */
        bool fast;
        bool shared; /* it has files in common with other records */
        bool asked;  /* for a chunk size */
};

static struct err *copy_bytes(struct content *from, struct chunk_writer *w)
{
        struct read_ahead ahead = { .end = from->record.size };
        AUTO_FREE char *piece = malloc(PIECE);

        if (!piece)
                return err_static(ERR_NO_MEMORY);
        for (uint64_t at = 0; at < ahead.end; at += PIECE) {
                size_t n = (size_t)MIN(ahead.end - at, (uint64_t)PIECE);

                content_read_ahead(from, &ahead, at);
                TRY(content_read(from, at, piece, n));
                TRY(chunk_writer_write(w, piece, n, true));
        }
        return chunk_writer_finish(w);
}

static struct err *write_files(struct repack *p)
{
        const struct chunk_plan one_file = { .chunk_size = p->record.size, .size = (int64_t)p->record.size };
        struct chunk_writer *w;

        TRY(chunk_writer_new(&p->files, p->mp, &p->from->key, p->plan.from > 0 ? p->plan : one_file, NULL, &w));
        struct err *e = copy_bytes(p->from, w);
        chunk_writer_free(w);
        TRY(e);
        if (p->plan.from > 0) {
                joined_name(&p->files, &p->record);
        } else {
                p->record.where = RECORD_FILE;
                p->record.id = joined_first(&p->files);
        }
        return store__describe(p->mp, &p->from->key, &p->record, joined_first(&p->files), false);
}

/* Without a chunk size the files keep their bounds, because a single file could not be shared by appended versions. */
static struct err *share_files(struct repack *p)
{
        const struct relink r = { .from = p->from->mp, .to = p->mp, .key = &p->from->key, .record = &p->from->record };

        p->files = (struct joined){ .space = &p->space, .spreads = p->plan.spreads, .syncs = !p->from->spread };
        TRY(p->asked ? chunks_recut(&r, &p->plan, &p->files) : chunks_relink(&r, &p->files));
        joined_name(&p->files, &p->record);
        return store__describe(p->mp, &p->from->key, &p->record, joined_first(&p->files), false);
}

static bool lies_so(struct mountpath *home, const struct record *r, const struct chunk_plan *plan, uint32_t chunks)
{
        if (r->where != RECORD_CHUNKS || plan->from == 0)
                return r->where != RECORD_CHUNKS && plan->from == 0;
        return r->max_chunk_size == MIN(plan->chunk_size, r->size) && chunks == (r->size + plan->chunk_size - 1) / plan->chunk_size &&
               !chunks_are_lacking(home, r->chunks) && (plan->spreads ? chunks_are_balanced(home, r) : !record_is_spread(r));
}

static struct err *write_all(struct repack *p)
{
        uint64_t size = p->from->record.size;

        p->record = p->from->record;
        p->record.copy = false;
        record_take_content(&p->record, &(struct record){ .where = size > 0 ? RECORD_SMALL : RECORD_EMPTY });
        if (p->shared)
                return share_files(p);
        if (p->plan.from > 0 || size > p->from->store->o.small_max)
                return write_files(p);
        char *to = buf_reserve(&p->small, (size_t)size + 1);
        if (!to)
                return buf_err(&p->small);
        p->small.n = (size_t)size;
        return content_read(p->from, 0, to, (size_t)size);
}

static struct err *commit(struct repack *p)
{
        AUTO_SET struct mp_set *set = store__set_enter(p->from->store);
        struct obj_cond same = { .kind = COND_STAMP, .stamp = p->from->record.stamp };
        struct commit_op op = { .kind = COMMIT_REPACK, .fast = p->fast, .key = p->from->key, .cond = &same,
                                .record = &p->record, .small = buf_str(&p->small), .set = set };

        if (store__set_choose(set, p->from->digest) != p->mp || !mirror__allows_chunks(set, op.key.bid, p->record.chunks))
                return err_new(ERR_BUSY, "the object moves to another mountpath");
        return mirror__commit(set, p->mp, &op, NULL, 0);
}

static struct err *repack(struct repack *p)
{
        /* A shared file stays for its other records, so the new files add to the disk's data for good. */
        p->space.purpose = p->shared ? SPACE_FOR_REPAIR : SPACE_FOR_CLIENT;
        p->files.space = &p->space;
        struct err *e = write_all(p);

        reservation_end(&p->space);
        if (!e)
                e = fault_on ? fault_point("store.repack.written") : NULL;
        if (!e)
                e = commit(p);
        joined_end(&p->files, p->mp, !e || store__may_have_happened(e));
        return store__for_caller(e);
}

/* Without a chunk size, the object gets the files that it would get in a bucket that asks for no chunks. */
static struct chunk_plan plan_of(const struct repack *p, uint64_t chunk_size)
{
        int64_t size = (int64_t)p->from->record.size;
        struct chunk_policy policy = chunk_policy_of(p->from->store, &p->from->key, size);

        policy.limit = chunk_size > 0;
        policy.chunk_size = chunk_size;
        return chunk_plan_of(p->mp, policy, size);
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
        struct repack p = { .fast = fast, .asked = chunk_size > 0 };
        struct err *e = NULL;

        TRY(store_open_object(s, key, &p.from));
        p.mp = home_of(&p);
        *ret_changed = false;
        if (p.from->record.layout)
                e = NULL; /* its slices have their own keys */
        else if (chunk_size > 0 && p.from->record.size > 0 && (p.from->record.size - 1) / chunk_size >= STORE_CHUNKS_MAX)
                e = err_new(ERR_TOO_LARGE, STR_FMT ": the number of chunks of %llu bytes exceeds the maximum of %u",
                            STR_ARG(key->name), (unsigned long long)chunk_size, STORE_CHUNKS_MAX);
        else if (!mountpath_enter(p.mp))
                e = err_new(ERR_BUSY, "mountpath %s is being detached or disabled", p.mp->path);
        else {
                p.plan = plan_of(&p, chunk_size);
                p.shared = p.mp == p.from->mp && record_is_shared(p.mp, key, &p.from->record);
                *ret_changed = p.shared && !p.asked ? p.from->spread && !p.plan.spreads
                                                    : !lies_so(p.mp, &p.from->record, &p.plan, p.from->meta.chunks);
                e = *ret_changed ? repack(&p) : NULL;
                mountpath_leave(p.mp);
        }
        content_unref(p.from);
        buf_fini(&p.small);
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
