/* store/atime.c: see atime.h. */
#include "store/atime.h"

#include "store/cache.h"
#include "store/commit/commit.h"
#include "store/find.h"

#define EVICTING_NS (600 * NS_PER_SEC)
#define DAY_NS (86400 * NS_PER_SEC)

static _Atomic int64_t *unrecorded_read_ns(struct store *s, uint64_t bid)
{
        return &s->unrecorded_reads_ns[bid % ARRAY_LEN(s->unrecorded_reads_ns)];
}

static bool is_worth_a_write(const struct content *c, int64_t atime_ns)
{
        int64_t age_ns = atime_ns - c->record.atime_ns;
        if (age_ns < EVICTING_NS)
                return false;
        if (age_ns >= DAY_NS || store__evicts(c->store, c->key.bid))
                return true;
        _Atomic int64_t *last_ns = unrecorded_read_ns(c->store, c->key.bid);
        if (atime_ns - atomic_load(last_ns) > NS_PER_SEC)
                atomic_store(last_ns, atime_ns);
        return false;
}

int64_t store_latest_read_ns(struct store *s, uint64_t bid, int64_t atime_ns)
{
        int64_t last_ns = atomic_load(unrecorded_read_ns(s, bid));
        return last_ns > 0 && last_ns > atime_ns ? MIN(last_ns, atime_ns + DAY_NS) : atime_ns;
}

struct atime_op {
        struct commit_op op;
        struct obj_cond cond;
        char name[];
};

static void atime_done(struct commit_op *op)
{
        err_free(op->err); /* the next read tries again */
        free(CONTAINER_OF(op, struct atime_op, op));
}

/* The disk with the main record, because a mirror copy may have been read. Null: the disks are changing. */
static struct mountpath *home_of(const struct content *c)
{
        if (!c->record.copy)
                return c->mp;
        struct mp_set *set = store__set_try_enter(c->store);
        struct mountpath *mp = set ? store__set_choose(set, c->digest) : NULL;
        if (set)
                store__set_leave(set);
        return mp;
}

void content__save_atime(struct content *c)
{
        int64_t atime = atomic_load_explicit(&c->atime_ns, memory_order_relaxed);
        if (!is_worth_a_write(c, atime))
                return;
        struct mountpath *mp = home_of(c);
        if (!mp || atomic_load(&mp->state) != MOUNTPATH_ACTIVE)
                return;
        struct atime_op *a = calloc(1, sizeof *a + c->key.name.n);
        if (!a)
                return;
        memcpy(a->name, c->key.name.p, c->key.name.n);
        a->cond = (struct obj_cond){ .kind = COND_STAMP, .stamp = c->record.stamp };
        a->op = (struct commit_op){ .kind = COMMIT_ATIME,
                                    .fast = true,
                                    .key = { c->key.bid, { a->name, c->key.name.n } },
                                    .cond = &a->cond,
                                    .atime_ns = atime,
                                    .done = atime_done };
        bool taken = mountpath_enter(mp);
        if (taken) {
                taken = store__commit_async(mp, &a->op);
                mountpath_leave(mp);
        }
        if (!taken)
                free(a);
}
