/* store/mirror/move.c: copies of records and contents between mountpaths, in an order that no crash turns into a loss:
 * contents, record, and only then the old copy goes.
 *
 * Contents copied for a record that in the end was not placed (a newer one came, or an error) are removed again, unless
 * the outcome is unknown. */
#include "store/commit/commit.h"
#include "store/chunk/relink.h"
#include "store/chunk/sharing.h"
#include "store/content/group.h"
#include "store/describe.h"
#include "store/disks/calls.h"
#include "store/disks/reads.h"
#include "store/engine.h"
#include "store/find.h"
#include "store/mirror/grouped.h"
#include "store/mirror/move.h"
#include "store/mirror/rescue.h"

#include "store/mirror/mirror.h"

#define TRIES 16u /* of a copy that a newer write overtakes */
#define WAITING_MAX 64u

static void remove_files(struct mountpath *mp, const struct record *r, unsigned n)
{
        struct str rest = r->chunks;
        struct record_chunk c = { r->id, 0 };
        for (unsigned i = 0; i < n; i++) {
                if (r->where == RECORD_CHUNKS && !record_chunk_next(&rest, &c))
                        return;
                chunk_settle(mp, c.id, false);
        }
}

static void settle_files(struct mountpath *mp, const struct record *r)
{
        struct str rest = r->chunks;
        struct record_chunk c;
        if (r->where == RECORD_FILE)
                content_settled(mp->contents, r->id);
        while (r->where == RECORD_CHUNKS && record_chunk_next(&rest, &c))
                chunk_settle(mp, c.id, true);
}

/* The self-description of a copied content: the object's own for a single file; a chunk's is taken over as it is. */
static struct err *self_of(struct mountpath *from, const struct obj_key *key, const struct record *r,
                           struct record_chunk c, struct buf *b)
{
        buf_clear(b);
        if (r->where == RECORD_FILE) {
                record_self_encode(key, r, b);
                return buf_err(b);
        }
        return disk_read_self(from, c.id, content_file_self_for_copy, b);
}

/* As copy_files() for an object that is spread or shares files, which stay on their disks if they can. The caller's set keeps those disks open. */
static struct err *link_files(struct mountpath *from, struct mountpath *to, const struct obj_key *key, struct record *r, bool spreads,
                              struct buf *chunks)
{
        AUTO_RESERVATION struct reservation space = { .purpose = SPACE_FOR_CLIENT };
        struct joined j = { .space = &space, .spreads = spreads, .syncs = !record_is_spread(r) }; /* its bucket may be `fast` */
        struct err *e = chunks_relink(&(struct relink){ .from = from, .to = to, .key = key, .record = r }, &j);
        if (!e) {
                joined_name(&j, r);
                *chunks = j.chunks; /* the files stay in flight until settle() */
                j.chunks = (struct buf)BUF_INIT;
                j.n = 0;
        }
        joined_end(&j, to, false);
        return e;
}

/* Copies the content files of r to `to`; r names the copies afterwards, their list in `chunks`. */
static struct err *copy_files(struct mountpath *from, struct mountpath *to, const struct obj_key *key, struct record *r,
                              bool fast, struct buf *chunks)
{
        AUTO_BUF struct buf self = BUF_INIT;
        struct str rest = r->chunks;
        struct record copy = *r;
        struct record_chunk c = { r->id, r->size };
        unsigned done = 0, n = r->where == RECORD_FILE ? 1 : r->where == RECORD_CHUNKS ? r->nchunks : 0;
        struct err *e = NULL;
        for (; !e && done < n; done++) {
                if (r->where == RECORD_CHUNKS && !record_chunk_next(&rest, &c)) {
                        e = err_new(ERR_CORRUPT, "metadata record: chunks");
                        break;
                }
                e = self_of(from, key, r, c, &self);
                if (!e) /* chunks are always synced */
                        e = disk_copy(from, c.id, c.size, to, buf_str(&self), fast && r->where == RECORD_FILE, &copy.id);
                if (e)
                        break;
                record_chunk_add(chunks, &(struct record_chunk){ copy.id, c.size });
        }
        if (r->where == RECORD_CHUNKS) {
                copy.id = r->id;
                copy.chunks = buf_str(chunks);
        }
        if (!e)
                e = buf_err(chunks);
        if (e) {
                remove_files(to, &copy, done);
                return e;
        }
        *r = copy;
        return NULL;
}

/* After a PLACE that ended with e: what becomes of the files that were copied for it. */
static void settle(struct mountpath *to, const struct record *r, const struct err *e, bool noop)
{
        unsigned n = r->where == RECORD_FILE ? 1 : r->where == RECORD_CHUNKS ? r->nchunks : 0;
        if ((e && !store__may_have_happened(e)) || (!e && noop))
                remove_files(to, r, n);
        else
                settle_files(to, r);
}

static void commit_together(struct commit_op *ops, unsigned n)
{
        struct commit_page page;
        store__page_queue(&page, NULL, ops, n);
        (void)store__page_wait(&page, 0);
}

/* Copies a change that places a record without chunks. False: the caller commits the change itself. */
static bool place_later(struct placements *p, const struct commit_op *op)
{
        if (!p->ops)
                p->ops = arena_alloc(&p->arena, WAITING_MAX * sizeof(*p->ops));
        struct record *r = p->ops && p->n < WAITING_MAX ? arena_alloc(&p->arena, sizeof(*r)) : NULL;
        if (!r)
                return false;
        struct commit_op *copy = &p->ops[p->n];
        *r = *op->record;
        r->custom = str_arena(&p->arena, r->custom);
        *copy = *op;
        copy->record = r;
        copy->key.name = str_arena(&p->arena, op->key.name);
        copy->small = str_arena(&p->arena, op->small);
        bool copied = r->custom.n == op->record->custom.n && copy->key.name.p && copy->small.n == op->small.n;
        p->n += copied;
        return copied;
}

struct err *store__place_waiting(struct placements *p)
{
        struct err *e = NULL;
        commit_together(p->ops, p->n);
        for (const struct commit_op *op = p->ops; op != NULL && op < p->ops + p->n; op++) {
                settle(op->disk, op->record, op->err, op->result.noop);
                e = err_first(e, op->err);
        }
        arena_fini(&p->arena);
        return e;
}

struct err *store__place(struct mountpath *to, const struct obj_key *key, const struct record *r, struct str small,
                         struct placing how)
{
        struct commit_op op = {
                .kind = COMMIT_PLACE, .fast = how.fast || how.lazy, .key = *key, .record = r, .small = small, .again = how.again
        };
        if (how.older)
                op.to = *how.older;
        op.disk = to;
        if (how.later && (small.n > 0 || r->where == RECORD_FILE) && !how.older &&
            place_later(how.later, &op))
                return NULL;
        struct err *e = store__commit(to, &op);
        settle(to, r, e, op.result.noop);
        return e;
}

static struct err *get_small(struct mountpath *mp, const struct obj_key *key, const struct record *r, struct buf *b)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        char kb[RECORD_KEY_MAX];
        struct str k, data;
        struct content_id id;
        if (r->where != RECORD_SMALL)
                return NULL;
        TRY(record_key(key, kb, &k));
        TRY(disk_get(mp, RECORDS_SMALL, k, &v));
        TRY(record_small_decode(k, v.data, &id, &data));
        if (!content_id_eq(id, r->id))
                return err_new(ERR_BUSY, "the object changed meanwhile");
        buf_adds(b, data);
        return buf_err(b);
}

/* A disk that returns can have the same version, without the chunks that were released or lost meanwhile. */
static bool has_incomplete_twin(struct mountpath *mp, const struct obj_key *key, const struct record *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct record twin;
        if (r->where != RECORD_FILE && r->where != RECORD_CHUNKS)
                return false;
        AUTO_ERR struct err *e = store__record_here(mp, key, &b, &twin);
        return !e && stamp_cmp(twin.stamp, r->stamp) == 0 && record_cmp(&twin, r) >= 0 && twin.size == r->size &&
               chunks_are_lacking(mp, twin.chunks);
}

static struct err *complete_twin(struct mountpath *mp, const struct obj_key *key, const struct record *r)
{
        struct obj_cond same = { .kind = COND_STAMP, .stamp = r->stamp };
        struct err *e = store__commit(mp, &(struct commit_op){ .kind = COMMIT_REPACK, .key = *key, .cond = &same, .record = r });
        settle(mp, r, e, false);
        return err_code(e) == ERR_PRECONDITION ? err_recode(e, ERR_BUSY, "the object changed meanwhile") : e;
}

static void move_fini(struct move *m)
{
        buf_fini(&m->text);
        buf_fini(&m->chunks);
        buf_fini(&m->small);
}

/* A move whose file cannot be copied gets its error here. */
static void write_groups(struct move *moves, unsigned n)
{
        struct file_copy copies[CONTENT_GROUP_MAX], *next = copies;
        ASSERT(n <= CONTENT_GROUP_MAX);
        for (struct move *m = moves; m < moves + n; m++)
                if (m->is_grouped)
                        *next++ = (struct file_copy){ m->from, m->to, &m->key, .record = &m->record };
        mirror__copy_grouped(copies, (unsigned)(next - copies));
        next = copies;
        for (struct move *m = moves; m < moves + n; m++) {
                if (!m->is_grouped)
                        continue;
                if (next->is_stored)
                        m->record.id = next->id;
                else
                        m->err = copy_files(m->from, m->to, &m->key, &m->record, false, &m->chunks);
                next++;
        }
}

static struct err *prepare(struct move *m)
{
        struct record *r = &m->record;
        TRY(store__record_here(m->from, &m->key, &m->text, r));
        r->copy = false;
        TRY(get_small(m->from, &m->key, r, &m->small));
        bool spread = record_is_spread(r);
        if (spread || record_is_shared(m->from, &m->key, r))
                return link_files(m->from, m->to, &m->key, r, spread || chunk_links_anywhere(m->from->store, &m->key, r->size), &m->chunks);
        m->is_grouped =
                m->may_group && mirror__has_small_file(r) && content_takes_groups(m->to->contents);
        if (m->is_grouped)
                return NULL;
        return copy_files(m->from, m->to, &m->key, r, false, &m->chunks);
}

struct err *store__move_prepare(struct move *m)
{
        struct err *e = prepare(m);
        if (e)
                move_fini(m);
        return e;
}

/* The change that places the record; it has no disk if there is nothing to commit. */
static struct commit_op place_op(struct move *m)
{
        AUTO_BUF struct buf text = BUF_INIT;
        struct mountpath *disk = NULL;
        struct record still;
        if (m->err)
                return (struct commit_op){ .disk = NULL };
        m->err = store__record_here(m->from, &m->key, &text, &still);
        if (m->err) /* another thread has moved it, and it may have been dropped since */
                settle(m->to, &m->record, NULL, true);
        else if (has_incomplete_twin(m->to, &m->key, &m->record))
                m->err = complete_twin(m->to, &m->key, &m->record);
        else
                disk = m->to;
        return (struct commit_op){ .kind = COMMIT_PLACE, .disk = disk, .key = m->key, .record = &m->record, .small = buf_str(&m->small) };
}

static struct commit_op forget_op(struct move *m, const struct commit_op *placed)
{
        if (placed->disk) {
                m->err = placed->err;
                settle(m->to, &m->record, m->err, placed->result.noop);
        }
        if (!m->err && m->record.where == RECORD_CHUNKS) /* the description lists the old files */
                store__refresh_description(m->to, &m->key);
        m->same = (struct obj_cond){ .kind = COND_STAMP, .stamp = m->record.stamp };
        return (struct commit_op){ .kind = COMMIT_FORGET, .disk = m->err ? NULL : m->from, .key = m->key, .cond = &m->same };
}

void store__move_all(struct move *moves, struct commit_op *ops, unsigned n)
{
        if (moves->may_group)
                write_groups(moves, n);
        LOCK_SCOPE(&moves->from->store->move_lock);
        for (unsigned i = 0; i < n; i++)
                ops[i] = place_op(&moves[i]);
        commit_together(ops, n);
        for (unsigned i = 0; i < n; i++)
                ops[i] = forget_op(&moves[i], &ops[i]);
        commit_together(ops, n);
        for (unsigned i = 0; i < n; i++) {
                if (err_code(ops[i].err) == ERR_NOT_FOUND) /* changed or forgotten meanwhile by a newer write */
                        err_free(ops[i].err);
                else if (ops[i].disk)
                        moves[i].err = ops[i].err;
                move_fini(&moves[i]);
        }
}

struct err *store__move(struct mountpath *from, struct mountpath *to, const struct obj_key *key)
{
        struct move m = { .from = from, .to = to, .key = *key };
        struct commit_op op;
        TRY(store__move_prepare(&m));
        store__move_all(&m, &op, 1);
        return m.err;
}

/* Copying the data from `mp` has failed with e, which this takes. Returns null if that copy was damaged or missing, and
 * has been replaced from another mountpath. */
static struct err *repair_source(struct mp_set *set, struct mountpath *mp, const struct obj_key *key, struct err *e)
{
        if (mirror__number(set, key->bid).most <= 1 || (!mirror__is_bad(e) && e->code != ERR_NOT_FOUND))
                return e;
        AUTO_ERR struct err *source = e->code == ERR_IO ? mirror__check(mp, key) : NULL;
        if (e->code == ERR_IO && !source) /* the destination has failed */
                return e;
        err_free(e);
        return mirror__mend(set, mp, key);
}

/* *ret_again: nothing was done, because the source had to be repaired or a newer write came during the copy. */
static struct err *try_copy_as(struct mp_set *set, const struct obj_key *from, const struct obj_key *to,
                               bool fast, struct stamp *ret_from_stamp, bool *ret_again)
{
        AUTO_BUF struct buf b = BUF_INIT, chunks = BUF_INIT, small = BUF_INIT;
        struct record r;
        struct mountpath *source, *target = store__set_choose(set, obj_key_digest(to));
        TRY(store__record_get(set, from, false, &b, &r, &source));
        *ret_from_stamp = r.stamp;
        struct err *e = get_small(source, from, &r, &small);
        store__stamp_seen(source->store, r.stamp);
        r.stamp = store__stamp_next(source->store);
        r.epoch = atomic_load(&source->store->epoch);
        r.copy = false;
        if (r.where == RECORD_SMALL)
                r.id = (struct content_id){ .hi = r.stamp.hlc, .lo = r.stamp.node };
        bool spread = record_is_spread(&r);
        if (!e)
                e = spread ? link_files(source, target, to, &r, mirror__number(set, to->bid).want <= 1, &chunks)
                           : copy_files(source, target, to, &r, fast, &chunks);
        if (e) {
                *ret_again = true;
                return repair_source(set, source, from, e);
        }
        struct commit_op op = {
                .kind = COMMIT_PLACE, .fast = fast, .key = *to, .record = &r, .small = buf_str(&small)
        };
        e = mirror__commit(set, target, &op, NULL, 0);
        settle(target, &r, e, op.result.noop);
        if (!e && r.where == RECORD_CHUNKS)
                store__refresh_description(target, to);
        *ret_again = op.result.noop;
        return store__for_caller(e);
}

struct err *store__copy_as(struct mp_set *set, const struct obj_key *from, const struct obj_key *to, bool fast,
                           struct stamp *ret_from_stamp)
{
        bool again = true;
        /* The newer write may have wanted that nothing is there, so this one can not have come before it. */
        for (unsigned i = 0; again && i < TRIES; i++)
                TRY(try_copy_as(set, from, to, fast, ret_from_stamp, &again));
        return again ? err_new(ERR_BUSY, "the object changes faster than it can be replaced") : NULL;
}

struct err *store__bring(struct mp_set *set, const struct obj_key *key)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct record r;
        struct mountpath *at, *chosen = store__set_choose(set, obj_key_digest(key));
        TRY(store__rescue(set, key, false));
        TRY(store__record_get(set, key, true, &b, &r, &at));
        if (at == chosen)
                return NULL;
        struct err *e = store__move(at, chosen, key);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        return NULL; /* somebody else moved it */
}
