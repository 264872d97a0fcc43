/* store/purge.c: removes the tombstones and moved markers that are no longer needed.
 *
 * A purge walks all records, and commits its removals in batches. It removes a tombstone only if no
 * mountpath can have an older copy, which the next resilver would bring back. The commit thread checks
 * each record again (commit/decide_given.c). */
#include "store/purge.h"

#include "os/stop.h"
#include "store/commit/commit.h"
#include "store/disks/outdated.h"
#include "store/engine.h"
#include "store/names.h"

#define LOST_DISK_GRACE_NS (NS_PER_SEC * 7 * 24 * 3600)
#define BATCH_MAX 256u /* a client's write waits behind at most so many */

struct batch {
        unsigned n;
        struct removal {
                struct obj_key key;
                struct obj_cond cond;
                bool copy; /* of a mirror, which is not counted */
                char name[RECORD_KEY_MAX];
        } removals[BATCH_MAX];
        struct commit_op ops[BATCH_MAX];
};

struct purge {
        struct store *store;
        uint64_t before;
        bool replicated; /* only in replicated buckets, and among their slices */
        uint64_t seen, young, due, removed;
        struct batch *batch;
};

/* Commits the batch's removals whose stamps are below `before`. */
static struct err *commit_before(struct purge *p, struct mountpath *mp, uint64_t before)
{
        struct batch *b = p->batch;
        struct err *e = NULL;
        unsigned n = 0;
        for (const struct removal *r = b->removals; r < b->removals + b->n; r++)
                if (r->cond.stamp.hlc < before)
                        b->ops[n++] = (struct commit_op){
                                .kind = COMMIT_PURGE, .fast = true, .key = r->key, .cond = &r->cond
                        };
        TRY(store__commit_all(mp, b->ops, n));
        for (const struct commit_op *op = b->ops; op < b->ops + n; op++) {
                p->removed += !op->err && !CONTAINER_OF(op->cond, struct removal, cond)->copy;
                if (err_code(op->err) == ERR_NOT_FOUND) /* replaced meanwhile, or unconfirmed */
                        err_free(op->err);
                else
                        e = err_first(e, op->err);
        }
        return e;
}

/* A replaced disk is absent for ever, so tombstones wait for it only for a while. */
static struct err *commit_despite_absence(struct purge *p, struct mountpath *mp)
{
        struct store *s = p->store;
        uint64_t before = p->before - MIN(p->before, (uint64_t)LOST_DISK_GRACE_NS);
        bool any = false;
        for (unsigned i = 0; i < p->batch->n; i++)
                any |= p->batch->removals[i].cond.stamp.hlc < before;
        if (!any)
                return NULL;
        LOCK_SCOPE(&s->lock);
        const struct mp_set *set = atomic_load(&s->set);
        if (set->mixed || set->nunopened > 0 || set->losses != 0 || s->returning > 0)
                return NULL;
        TRY(outdated__mark(s));
        return commit_before(p, mp, before);
}

static struct err *flush(struct purge *p, struct mountpath *mp)
{
        if (p->batch->n == 0)
                return NULL;
        struct mp_set *set = store__set_enter(p->store);
        bool absent = set->tombstones;
        struct err *e = set->mixed || absent ? NULL : commit_before(p, mp, p->before);
        store__set_leave(set);
        if (absent && p->replicated)
                e = commit_despite_absence(p, mp);
        p->batch->n = 0;
        return e;
}

static struct err *visit(struct purge *p, struct mountpath *mp, struct str k, struct str v)
{
        struct obj_key key;
        struct record r;
        TRY(record_key_parse(k, &key));
        TRY(record_decode_brief(k, v, &r));
        if (record_kept(&r) || store__dropped(p->store, key.bid) ||
            (p->replicated && !(key.bid & BID_LAYOUTS) && !store__is_replicated(p->store, key.bid)))
                return NULL;
        if (r.stamp.hlc >= p->before) {
                p->young += !r.copy;
                return NULL;
        }
        p->due += !r.copy;
        struct removal *next = &p->batch->removals[p->batch->n];
        if (key.name.n > sizeof(next->name))
                return err_static(ERR_CORRUPT);
        memcpy(next->name, key.name.p, key.name.n);
        next->key = (struct obj_key){ key.bid, { next->name, key.name.n } };
        next->cond = (struct obj_cond){ .kind = COND_STAMP, .stamp = r.stamp };
        next->copy = r.copy;
        return ++p->batch->n == BATCH_MAX ? flush(p, mp) : NULL;
}

static struct err *purge_mountpath(struct purge *p, struct mountpath *mp)
{
        struct records_iter *it;
        TRY(records_iter_new(mp->records, RECORDS_OBJECTS, STR_NONE, STR_NONE, true, &it));
        struct err *e = NULL;
        for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it); records_iter_next(it)) {
                e = visit(p, mp, records_iter_key(it), records_iter_value(it));
                if (err_code(e) == ERR_CORRUPT) { /* the record stays for fsck */
                        err_free(e);
                        e = NULL;
                }
                if (!e && p->seen++ % 256 == 0 &&
                    (atomic_load(&p->store->stopping) || stop_requested()))
                        e = err_static(ERR_CANCELLED);
        }
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return err_first(e, flush(p, mp));
}

static struct err *purge_all(struct purge p, uint64_t *ret_n)
{
        ASSERT_MAY_BLOCK();
        struct store *s = p.store;
        uint64_t made = atomic_load(&s->name_tombstones);
        AUTO_FREE struct batch *batch = calloc(1, sizeof(*batch));
        struct err *e = batch ? NULL : err_static(ERR_NO_MEMORY);
        p.batch = batch;
        for (unsigned i = 0; batch && !e && i < atomic_load(&s->nmp); i++) {
                struct mountpath *mp = s->mp[i];
                if (!mountpath_enter(mp))
                        continue;
                e = atomic_load(&mp->state) == MOUNTPATH_FAILED ? NULL : purge_mountpath(&p, mp);
                mountpath_leave(mp);
        }
        s->purge.removed += p.removed;
        TRY(e);
        ASSERT(p.removed <= p.due);
        s->purge.made = made;
        s->purge.young = p.young;
        s->purge.stuck = p.due - p.removed;
        s->purge.records = p.seen;
        *ret_n = p.removed;
        return NULL;
}

struct err *store_purge(struct store *s, uint64_t hlc_before, uint64_t *ret_n)
{
        struct purge p = { .store = s, .before = hlc_before };
        return purge_all(p, ret_n);
}

struct err *store_purge_names(struct store *s, uint64_t hlc_before, uint64_t *ret_n)
{
        struct purge p = { .store = s, .before = hlc_before, .replicated = true };
        if (atomic_load(&s->nreplicated))
                return purge_all(p, ret_n);
        s->purge.made = atomic_load(&s->name_tombstones);
        s->purge.young = s->purge.stuck = *ret_n = 0;
        return NULL;
}

struct purge_figures store_purge_figures(struct store *s)
{
        uint64_t made = s->purge.made; /* first, so that the difference is never negative */
        uint64_t pending = s->purge.young + atomic_load(&s->name_tombstones) - made;
        return (struct purge_figures){ pending + s->purge.stuck, pending, s->purge.records,
                                       s->purge.removed };
}
