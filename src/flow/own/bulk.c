/* flow/own/bulk.c: see bulk.h. All bulk work of a node shares a budget of workers, so that requests keep most of theirs. */
#include "flow/own/bulk.h"

#include <stdatomic.h>

#include "flow/own/cause.h"
#include "flow/replica/holders.h"
#include "os/memory_shares.h"

#define HELPERS_MAX 192u
#define HELPERS_LEAST 3u   /* for each caller, also beyond the budget */
#define UNSHARED_WIDTH 32u /* where only syncs are shared */
#define UNSHARED_PER_WORKER 4u

static atomic_uint helpers_in_use;

struct caused {
        struct change_cause cause;
        rpc_bulk_fn *fn;
        void *arg;
};

static void call_caused(void *arg, unsigned i)
{
        const struct caused *c = arg;
        CAUSE_SCOPE(c->cause);
        c->fn(c->arg, i);
}

/* A caller leaves a third of the rest to later ones. */
static unsigned take_helpers(unsigned wanted)
{
        unsigned all = MIN(memory_shares()->bulk_helpers, HELPERS_MAX);
        unsigned used = atomic_load(&helpers_in_use), n;
        do {
                unsigned offered = MAX(used < all ? (all - used) * 2 / 3 : 0, HELPERS_LEAST);
                n = MIN(wanted, offered);
        } while (!atomic_compare_exchange_weak(&helpers_in_use, &used, used + n));
        return n;
}

static void run(struct node *n, struct rpc_client *shared, unsigned width, unsigned count,
                rpc_bulk_fn *fn, void *arg)
{
        ASSERT(width > 0 && width <= RPC_BULK_MAX);
        if (count == 0)
                return;
        const struct rpc_bulk_options o = { .client = shared,
                                            .pool = n->pool,
                                            .cls = POOL_DATA,
                                            .helpers = take_helpers(MIN(width, count) - 1) };
        rpc_bulk_run(&o, count, call_caused, &(struct caused){ flow_cause(), fn, arg });
        atomic_fetch_sub(&helpers_in_use, o.helpers);
}

void flow_bulk_run(struct node *n, unsigned width, unsigned count, rpc_bulk_fn *fn, void *arg)
{
        run(n, cluster_rpc(n->cluster), width, count, fn, arg);
}

void flow__bulk_apart(struct node *n, unsigned count, rpc_bulk_fn *fn, void *arg)
{
        run(n, NULL, RPC_BULK_MAX, count, fn, arg);
}

void flow_bulk_each(struct node *n, const struct bucket *b, unsigned count, rpc_bulk_fn *fn,
                    void *arg)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        bool shares = flow__is_replicated(s, b);
        flow_bulk_run(n,
                      shares ? RPC_BULK_MAX : MIN(count / UNSHARED_PER_WORKER + 1, UNSHARED_WIDTH),
                      count, fn, arg);
}
