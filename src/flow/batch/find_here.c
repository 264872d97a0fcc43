/* flow/batch/find_here.c: finds the items that lie here, one after the other. When that has to wait for a disk, some
 * workers go ahead and read the records and inodes of later items: a disk does many reads at a time in hardly more time than one. */
#include "flow/batch/batch_priv.h"
#include "flow/own/owner.h"
#include "os/clock.h"
#include "os/helpers.h"
#include "os/sysinfo.h"

#define HELPERS 16u
#define LOOK_EACH 8u /* items */

struct ahead {
        const struct flow_batch *b;
        const struct snapshot *snap;
        struct helpers *helpers;
        _Atomic unsigned next;
        atomic_bool *done; /* by item; null until the helpers start */
};

static bool is_here(const struct flow_batch *b, const struct snapshot *s, unsigned i)
{
        const struct flow_batch_item *it = &b->items[i];
        return b->o.here || b->entries[i].alone || snapshot_owns(s, snapshot_digest(it->bucket, it->name));
}

/* False: no item is left. */
static bool read_next(struct ahead *a)
{
        unsigned i = atomic_fetch_add(&a->next, 1);
        if (i >= a->b->count)
                return false;
        const struct flow_batch_item *it = &a->b->items[i];
        const struct obj_key key = { it->bucket->bid, it->name };
        if (it->member.n == 0 && is_here(a->b, a->snap, i))
                store_read_ahead(a->b->node->store, &key);
        a->done[i] = true;
        return true;
}

static void go_ahead(void *arg)
{
        while (read_next(arg))
                continue;
}

/* Helps with later items while a helper reads this one, which would otherwise be read twice. */
static void await_item(struct ahead *a, unsigned i)
{
        while (a->helpers != NULL && !a->done[i]) {
                if (read_next(a))
                        continue;
                helpers_join(a->helpers);
                a->helpers = NULL;
        }
}

/* After one item has waited for a lease in vain, the others fail at once, until the lease returns. */
static void find_item(struct flow_batch *b, const struct snapshot *s, unsigned i, bool *is_cut_off)
{
        struct batch_entry *x = &b->entries[i];
        bool needs_lease = !x->alone && !b->o.quick;
        if (*is_cut_off && needs_lease && !cluster_has_lease(b->node->cluster, clock_mono_ns())) {
                flow__batch_fail(x, flow__no_lease());
                return;
        }
        flow__batch_find(b, s, i);
        if (needs_lease)
                *is_cut_off = err_code(x->err) == ERR_UNAVAILABLE &&
                              !cluster_has_lease(b->node->cluster, clock_mono_ns());
}

void flow__batch_find_here(struct flow_batch *b, const struct snapshot *s, unsigned from)
{
        struct ahead ahead = { .b = b, .snap = s };
        unsigned found = 0;
        bool is_cut_off = false;
        long mark = 0;
        (void)sysinfo_read_disk(&mark);
        for (unsigned i = from; i < b->count; i++) {
                if (b->entries[i].state != BATCH_UNKNOWN || !is_here(b, s, i))
                        continue;
                await_item(&ahead, i);
                find_item(b, s, i, &is_cut_off);
                if (ahead.done != NULL || found++ % LOOK_EACH != 0 || !b->node->store ||
                    !sysinfo_read_disk(&mark))
                        continue;
                ahead.next = i + 1;
                ahead.done = calloc(b->count, sizeof(*ahead.done));
                if (ahead.done != NULL)
                        ahead.helpers = helpers_start(b->node->pool, POOL_DATA,
                                                      MIN(HELPERS, (b->count - i) / 2), go_ahead,
                                                      &ahead); /* without them it takes longer */
        }
        ahead.next = b->count;
        helpers_join(ahead.helpers);
        free(ahead.done);
}
