/* store/between_nodes.c: what a node of a cluster says to its store beyond reading and writing: the cluster's clock and
 * epoch, tombstones, copies that went to another node, and confirmations.
 *
 * All decisions are the commit thread's (commit/decide_given.c). */
#include "os/date.h"
#include "store/change.h"
#include "store/commit/commit.h"
#include "store/disks/outdated.h"
#include "store/engine.h"
#include "store/faults.h"
#include "store/find.h"
#include "store/mirror/mirror.h"

void store_clock_observe(struct store *s, uint64_t hlc)
{
        store__stamp_seen(s, (struct stamp){ hlc, 0 });
}

uint64_t store_clock_now(struct store *s)
{
        return atomic_load(&s->hlc);
}

struct stamp store_clock_next(struct store *s)
{
        return store__stamp_next(s);
}

void store_set_epoch(struct store *s, uint64_t epoch)
{
        atomic_store(&s->epoch, epoch);
}

void store_set_tombstones(struct store *s, bool on)
{
        atomic_store(&s->tombstones, on);
}

static struct err *commit_in_set(struct store *s, struct commit_op *op)
{
        ASSERT_MAY_BLOCK();
        struct mp_set *set = store__set_enter(s);
        op->set = set;
        struct err *e = store__commit_here(set, op);
        store__set_leave(set);
        return e;
}

struct err *store_mark_moved(struct store *s, const struct obj_key *key, struct stamp stamp)
{
        struct obj_cond cond = { .kind = COND_STAMP, .stamp = stamp };
        struct commit_op op = { .kind = COMMIT_MOVED, .key = *key, .cond = &cond };
        return commit_in_set(s, &op);
}

/* ---- many that moved ---- */

struct marking {
        struct commit_op op;
        struct obj_cond cond;
        struct marks *all;
};
struct marks {
        struct mutex lock;
        struct cond done;
        unsigned waiting; /* under lock */
};

static void mark_done(struct commit_op *op)
{
        struct marks *all = CONTAINER_OF(op, struct marking, op)->all;
        LOCK_SCOPE(&all->lock);
        if (--all->waiting == 0)
                cond_signal(&all->done);
}

/* Hands over what the queues take; what they do not is UNAVAILABLE for now. */
static void mark_submit(struct mp_set *set, struct marks *all, struct marking *m, const struct store_moved *what)
{
        *m = (struct marking){ .all = all, .cond = { .kind = COND_STAMP, .stamp = what->stamp } };
        m->op = (struct commit_op){
                .kind = COMMIT_MOVED, .key = *what->key, .cond = &m->cond, .set = set, .done = mark_done
        };
        mutex_lock(&all->lock);
        all->waiting++;
        mutex_unlock(&all->lock);
        if (mirror__number(set, what->key->bid).most <= 1 &&
            store__commit_async(store__set_choose(set, obj_key_digest(what->key)), &m->op))
                return;
        m->op.err = err_static(ERR_UNAVAILABLE);
        mark_done(&m->op);
}

static void mark_together(struct store *s, struct marking *marks, struct store_moved *list, unsigned n)
{
        struct marks all = { .waiting = 0 };
        mutex_init(&all.lock, "marks", RANK_LEAF);
        cond_init(&all.done);
        struct mp_set *set = store__set_enter(s);
        for (unsigned i = 0; i < n; i++)
                mark_submit(set, &all, &marks[i], &list[i]);
        mutex_lock(&all.lock);
        while (all.waiting > 0)
                cond_wait(&all.done, &all.lock);
        mutex_unlock(&all.lock);
        store__set_leave(set);
        cond_fini(&all.done);
        mutex_fini(&all.lock);
        for (unsigned i = 0; i < n; i++)
                list[i].err = marks[i].op.err;
}

void store_mark_moved_all(struct store *s, struct store_moved *list, unsigned n)
{
        ASSERT_MAY_BLOCK();
        AUTO_FREE struct marking *marks = n > 1 ? calloc(n, sizeof(*marks)) : NULL;
        if (marks)
                mark_together(s, marks, list, n);
        for (unsigned i = 0; i < n; i++) {
                enum err_code code = err_code(list[i].err);
                /* Its queue was full, it has copies, or its record lies on another mountpath: alone, which sees to that. */
                if (marks && code != ERR_UNAVAILABLE && code != ERR_BUSY && code != ERR_NOT_FOUND)
                        continue;
                if (marks)
                        err_free(list[i].err);
                list[i].err = store_mark_moved(s, list[i].key, list[i].stamp);
        }
}

struct err *store_put_tombstone(struct store *s, const struct obj_key *key, struct stamp stamp, uint64_t epoch)
{
        return store_copy_tombstone(s, key, &(struct obj_meta){ .stamp = stamp }, epoch);
}

struct err *store_copy_tombstone(struct store *s, const struct obj_key *key, const struct obj_meta *m, uint64_t epoch)
{
        int64_t now = date_latest_ns();
        struct record t = {
                .tombstone = true, .marker = m->marker, .stamp = m->stamp, .epoch = epoch, .mtime_ns = now, .atime_ns = now
        };
        struct commit_op op = { .kind = COMMIT_TOMBSTONE, .key = *key, .record = &t };
        TRY(store__stamp_check(m->stamp));
        return commit_in_set(s, &op);
}

struct err *store_record_to_compare(struct store *s, const struct obj_key *key, struct arena *a, struct obj_meta *ret)
{
        struct err *e = store_record_head(s, key, a, ret);
        if (err_code(e) != ERR_NOT_FOUND || !store__refetches(s, key->bid))
                return e;
        struct mp_set *set = store__set_enter(s);
        bool known = store__knows_all(set, key->bid);
        store__set_leave(set);
        if (known)
                return e;
        err_free(e);
        TRY(store_put_tombstone(s, key, store_clock_next(s), 0));
        return store_record_head(s, key, a, ret);
}

struct err *store_confirm(struct store *s, const struct obj_key *key, struct stamp stamp, uint64_t epoch)
{
        struct obj_cond cond = { .kind = COND_STAMP, .stamp = stamp };
        struct commit_op op = { .kind = COMMIT_CONFIRM, .fast = true, .key = *key, .cond = &cond, .epoch = epoch };
        return commit_in_set(s, &op);
}
