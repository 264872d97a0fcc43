/* flow/repair/pass.c: see pass.h. */
#define LOG_FOLDER "flow"
#include "flow/repair/pass.h"

#include <stdatomic.h>

#include "base/log.h"
#include "flow/repair/copies.h"
#include "flow/repair/single.h"
#include "flow/replica/baseline.h"
#include "flow/replica/health.h"
#include "flow/replica/holders.h"
#include "flow/replica/spare.h"
#include "flow/single/lost_disks.h"
#include "flow/work.h"
#include "os/clock.h"
#include "store/names.h"
#include "store/slices.h"

#define WORKERS_MAX 64u
#define REPAIR_WORKERS 4u
#define OPEN_WAIT_NS (10 * NS_PER_SEC)

struct pass {
        struct node *node;
        const struct snapshot *snap;
        unsigned workers;
        struct flow_moved sum;
};

struct err *flow_code_bucket(struct node *n, const struct snapshot *s, const struct bucket *b, struct roll_call *roll,
                             unsigned workers, flow_go_on_fn *go_on, void *arg, struct flow_moved *ret)
{
        /* The conversion of the old erasure coding needs every placement in which that was not repaired. */
        *ret = (struct flow_moved){ .left = bucket_is_coded(b) };
        if (n->store == NULL || s->target == NULL || !flow__is_replicated(s, b))
                return NULL;
        return flow__replica_pass(n, s, b, roll, workers, go_on, arg, ret);
}

/* What is told to be done includes the work on slices before. */
struct coding {
        const struct pass *pass;
        flow_go_on_fn *go_on;
        void *arg;
};

static bool go_on_coding(void *arg, const struct flow_moved *so_far)
{
        const struct coding *c = arg;
        struct flow_moved all = c->pass->sum;
        all.objects += so_far->objects;
        all.bytes += so_far->bytes;
        return c->go_on == NULL || c->go_on(c->arg, &all);
}

/* A target is clean when all names that it has of replicated buckets are on their holders. */
static struct err *code_buckets(struct pass *p, flow_go_on_fn *go_on, void *arg)
{
        struct coding c = { p, go_on, arg };
        AUTO_ROLL_CALL struct roll_call roll = { 0 };
        if (p->node->work != NULL)
                TRY(flow__baseline_begin(p->node, p->snap, &roll.baseline));
        if (roll.baseline != 0)
                log_info("the rebalance compares only the objects that changed after epoch %lu",
                         (unsigned long)roll.baseline);
        for (size_t i = 0; i < p->snap->bucket_count; i++) {
                struct flow_moved sum;
                const struct bucket *b = snapshot_bucket_at(p->snap, i);
                TRY(flow_code_bucket(p->node, p->snap, b, &roll, p->workers, go_on_coding, &c, &sum));
                p->sum.objects += sum.objects;
                p->sum.bytes += sum.bytes;
                p->sum.left += sum.left;
        }
        if (p->node->work == NULL || p->sum.left > 0)
                return NULL;
        return flow__baseline_end(p->node, p->snap, roll.baseline, go_on, arg, &p->sum);
}

/* What lost disks held of this node's own keys in replicated buckets is here again then. */
static struct err *mend_buckets(struct pass *p, uint64_t losses, flow_go_on_fn *go_on, void *arg)
{
        uint64_t before = p->sum.left;
        TRY(code_buckets(p, go_on, arg));
        if (losses != 0 && p->sum.left == before)
                store_losses_whole(p->node->store, losses);
        return NULL;
}

/* What lies on a disk that is away belongs elsewhere now, and others keep tombstones until it has come back or was given up. */
static struct err *account_for_disks(struct pass *p, uint64_t joined)
{
        char path[STORE_PATH_MAX];
        const struct cluster_node *own = p->snap->target;
        if (own == NULL || !snapshot_is_pending(p->snap, str_of(own->id)))
                return NULL;
        if (store_away(p->node->store, path)) {
                if (p->sum.left == 0 && flow_repairs_a_disk(p->node, p->snap))
                        return err_static(ERR_MOUNTPATH_NOT_FOUND);
                p->sum.left++;
                log_warn("the rebalance waits for the disk at %s: bring it back, or declare it lost (orlop mountpath detach %s)", path, path);
        }
        TRY(flow__note_new_owners(p->node, p->snap));
        struct err *e = p->sum.left == 0 ? store_rebalanced(p->node->store, joined) : NULL;
        if (err_code(e) != ERR_BUSY)
                return e;
        err_free(e);
        p->sum.left++;
        return NULL;
}

struct err *flow_rebalance_pass(struct node *n, uint64_t epoch, unsigned workers, flow_go_on_fn *go_on, void *arg,
                                struct flow_moved *ret)
{
        if (n->store == NULL) {
                *ret = (struct flow_moved){ 0, 0, 0 };
                return NULL;
        }
        /* Open: every gate of an older epoch is closed and empty, here too, so the walk meets all there is. */
        TRY(cluster_wait_open(n->cluster, epoch, clock_mono_ns() + OPEN_WAIT_NS));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        if (s->placement.epoch != epoch)
                return err_new(ERR_CONFLICT, "epoch %lu is outdated", (unsigned long)epoch);
        struct pass p = { .node = n, .snap = s, .workers = MAX(1u, MIN(workers, WORKERS_MAX)) };
        uint64_t losses = store_losses(n->store), joined = store_disks_joined(n->store);
        TRY(flow__single_pass(n, s, p.workers, go_on, arg, &p.sum));
        TRY(mend_buckets(&p, losses, go_on, arg));
        TRY(account_for_disks(&p, joined));
        *ret = p.sum;
        return NULL;
}

/* ---- outside a rebalance ---- */

struct err *flow_replica_repair(struct node *n, uint64_t bid, flow_go_on_fn *go_on, void *arg)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ROLL_CALL struct roll_call roll = { 0 };
        struct err *left = NULL;
        for (size_t i = 0; i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                struct flow_moved moved = { 0, 0, 0 };
                if ((bid != 0 && b->bid != bid) || !flow__is_replicated(s, b) || !snapshot_bucket_is_settled(s, b->bid))
                        continue;
                struct err *e = flow__replica_pass(n, s, b, &roll, REPAIR_WORKERS, go_on, arg, &moved);
                if (err_code(e) == ERR_CONFLICT) { /* the next epoch's rebalance does it */
                        err_free(err_first(e, left));
                        return NULL;
                }
                if (e != NULL)
                        return err_first(e, left);
                if (moved.left > 0)
                        flow__repair_soon(n, s, b);
                if (moved.left > 0 && left == NULL)
                        left = err_new(ERR_UNAVAILABLE, "copies of %lu objects in bucket %s could not be repaired: see the log",
                                       (unsigned long)moved.left, b->bck.name);
        }
        return left;
}

struct err *flow__repair_due(struct node *n, flow_go_on_fn *go_on, void *arg)
{
        uint64_t bid = atomic_exchange(&n->work->repair_bid, 0);
        return bid != 0 ? flow_replica_repair(n, bid == SEVERAL_BUCKETS ? 0 : bid, go_on, arg) : NULL;
}
