/* flow/own/gate.c: see gate.h. */
#include "flow/own/gate.h"

#include "flow/own/cause.h"
#include "flow/own/owner.h"
#include "net/receive.h"
#include "os/clock.h"

#define LEASE_WAIT_NS (2 * NS_PER_SEC) /* covers an election or a late heartbeat */
#define LEASE_LOOK_NS (10 * NS_PER_MS)

bool flow__await_lease(struct node *n, int64_t deadline_mono_ns)
{
        int64_t now = clock_mono_ns(), end = MIN(deadline_mono_ns, now + LEASE_WAIT_NS);
        for (; !cluster_has_lease(n->cluster, now); now = clock_mono_ns()) {
                if (cluster_is_ending(n->cluster) || now >= end)
                        return false;
                clock_sleep_ns(LEASE_LOOK_NS);
        }
        return true;
}

struct err *flow__enter_epoch(struct node *n, uint64_t epoch, struct gate_pass *ret)
{
        if (cluster_gate_enter(n->cluster, epoch, ret))
                return NULL;
        return cluster_has_lease(n->cluster, clock_mono_ns()) ?
                       err_new(ERR_CONFLICT, "epoch %lu is outdated on this target", (unsigned long)epoch) :
                       err_new(ERR_UNAVAILABLE, "this target has no contact with the cluster's majority");
}

bool flow__is_newest_epoch(struct node *n, uint64_t epoch)
{
        AUTO_SNAPSHOT const struct snapshot *now = cluster_pin(n->cluster);
        return now->placement.epoch == epoch;
}

struct err *flow__check_epoch(struct node *n, uint64_t epoch)
{
        if (!cluster_has_lease(n->cluster, clock_mono_ns()))
                return err_new(ERR_CONFLICT, "this target has no contact with the cluster's majority");
        return flow__is_newest_epoch(n, epoch) ? NULL : err_new(ERR_CONFLICT, "the set of targets has changed");
}

static bool was_down_since(const struct snapshot *s, uint64_t epoch)
{
        const struct cluster_member *me = snapshot_member(s, str_of(s->member_id));
        return epoch < s->since_epoch || (me != NULL && !me->up);
}

struct err *flow_check_awaited(const struct snapshot *s, const struct http_req *client, uint64_t map)
{
        bool is_new_map = s->smap_version > map;
        if (client == NULL || !(is_new_map || http_req_has_stalled(client)) ||
            !http_req_is_abandoned(client))
                return NULL;
        return err_new(ERR_UNAVAILABLE, "the client has closed its connection, and %s",
                       is_new_map ? "the cluster map has changed since its request"
                                  : "its request has been delayed");
}

struct err *flow_check_awaited_now(struct node *n, const struct http_req *client, uint64_t map)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return flow_check_awaited(s, client, map);
}

struct err *flow__check_fence(struct node *n, const struct snapshot *s)
{
        const struct change_cause cause = flow_cause();
        uint64_t fence = cause.fence;
        if (cause.sent != 0 && was_down_since(s, cause.sent))
                return err_new(ERR_NOT_OWNER, "this target has been down since the request was sent");
        TRY(flow_check_awaited(s, cause.client, cause.map));
        if (fence == 0)
                return NULL;
        if (!cluster_has_lease(n->cluster, clock_mono_ns()))
                return err_new(ERR_UNAVAILABLE, "this target has no contact with the cluster's majority");
        return fence == snapshot_owners_epoch(s) ? NULL : err_new(ERR_UNAVAILABLE, "the set of targets has changed");
}

struct err *flow_leave(struct node *n, struct gate_pass pass)
{
        /* Asked before leaving: outside the gate the epoch may move on. */
        bool leased = cluster_has_lease(n->cluster, clock_mono_ns());
        cluster_gate_leave(n->cluster, pass);
        if (LIKELY(leased))
                return NULL;
        return err_new(ERR_UNAVAILABLE,
                       "this target lost contact with the cluster's majority: the change may or may not have taken effect");
}

struct err *flow__end(struct node *n, struct gate_pass pass, struct err *e)
{
        /* A target that was declared down gets no lease while it is inside the gate. So a lease that returns
         * here proves that no other target has owned the key meanwhile. */
        if (e == NULL)
                (void)flow__await_lease(n, INT64_MAX);
        return flow__end_now(n, pass, e);
}

struct err *flow__end_now(struct node *n, struct gate_pass pass, struct err *e)
{
        struct err *lost = flow_leave(n, pass);
        if (e == NULL)
                return lost;
        err_free(lost); /* nothing was changed; that was decided while the lease held */
        return e;
}
