/* cluster/member/handover.c: see cluster/handover.h.
 *
 * A cluster that is stopped as a whole should start again without a rebalance. The primary therefore pauses before
 * each handover, and refuses it if the primary is stopping too by then. It pauses longer before its own, so that the
 * refused nodes have left. All nodes serve as usual meanwhile. */
#define LOG_FOLDER "cluster"
#include "cluster/handover.h"

#include "base/log.h"
#include "cluster/member/member.h"
#include "cluster/state/change_frame.h"
#include "cluster/state/instance.h"
#include "os/clock.h"

#include <stdio.h>

#define PAUSE_NS (50 * NS_PER_MS)
#define OWN_PAUSE_NS (250 * NS_PER_MS)
#define STEP_WAIT_NS NS_PER_SEC
/* If all nodes stop, no epoch opens any more. A batch that waited for each of its objects in turn
 * would then force the shutdown, which comes after 30 seconds. */
#define LAST_WAIT_NS (20 * NS_PER_SEC)
#define CALL_NS (LEASE_GRACE_NS + 2 * STEP_WAIT_NS)

/* ---- at the primary ---- */

/* A new primary opens no epoch until its predecessor's leases have expired. */
static bool can_open_epochs(struct many *m)
{
        LOCK_SCOPE(&m->lease);
        return cluster__leases_calm(&m->leases, clock_mono_ns());
}

/* A write needs two targets, unless the cluster has only two. */
static bool can_do_without(struct many *m, const char *member)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        unsigned others = 0, serving = 0;
        LOCK_SCOPE(&m->lease);
        for (const struct cluster_member *x = s->members; x < s->members + s->member_count; x++) {
                if (x->target[0] == '\0' || strcmp(x->id, member) == 0 ||
                    (x->target_flags & (NODE_MAINTENANCE | NODE_DECOMMISSION)))
                        continue;
                others++;
                serving += x->up && !member_is_stopping(x) &&
                           cluster__leases_heard(&m->leases, x->id, clock_mono_ns(), LEASE_DOWN_NS);
        }
        return others > 0 && serving >= MIN(others, 2u);
}

static struct err *leave_out(struct many *m, const char *member, uint64_t incarnation)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin(m->c, &ch));
        struct member *x = cluster__state_member(&ch.next, str_of(member));
        if (x == NULL || !x->m.up || incarnation < x->m.incarnation)
                return err_new(ERR_CONFLICT, "the node is not in service");
        if (!can_do_without(m, member))
                return err_new(ERR_CONFLICT, "too few other targets are in service");
        x->m.incarnation = incarnation; /* a higher one ends the handover (leader.c) */
        x->m.down_ns = cluster__clock_now(m);
        ASSERT(member_is_stopping(&x->m));
        TRY(cluster__state_place(&ch.next, ch.next.epochs.earlier_count < EPOCHS_EARLIER_HARD - 1));
        return cluster__change_commit(&ch);
}

static struct err *grant(struct many *m, const char *member, uint64_t incarnation)
{
        bool own = strcmp(member, m->c->id.member) == 0;
        int64_t deadline = clock_mono_ns() + LEASE_GRACE_NS;
        do {
                clock_sleep_ns(own ? OWN_PAUSE_NS : PAUSE_NS);
                if (!own && atomic_load(&m->stopping))
                        return err_new(ERR_CONFLICT, "the primary is stopping too");
        } while (!can_open_epochs(m) && cluster__many_leads(m) && clock_mono_ns() < deadline);
        TRY(leave_out(m, member, incarnation));
        log_info("node %s is stopping, and has handed over its objects", member);
        cluster_spread(m->c, clock_mono_ns() + STEP_WAIT_NS);
        return NULL;
}

static struct err *handle_handover(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        uint64_t incarnation;
        if (!cluster__many_leads(m))
                return cluster__not_leader(m, rq);
        TRY(rpc_query_u64(rq, "incarnation", 0, &incarnation));
        TRY(grant(m, rq->peer_id, incarnation));
        return rpc_reply_json(rq, json_object());
}

static const struct rpc_route routes[] = {
        { .method = "POST",
          .path = "/cluster/handover",
          .cls = POOL_CONTROL,
          .handle = handle_handover },
        { .method = NULL },
};

struct err *cluster_handover_routes(struct cluster *c)
{
        return c->many != NULL ? rpc_server_add(c->many->rpc, routes, c->many) : NULL;
}

/* ---- at the target ---- */

/* The lock also waits for a new start count that is being stored. */
static bool has_keys_to_hand_over(struct cluster *c)
{
        if (!cluster_has_lease(c, clock_mono_ns()))
                return false;
        LOCK_SCOPE(&c->publish);
        /* The other buckets are replicated, or in a cloud. */
        return c->state.buckets.n > c->state.buckets.single_copy && c->state.epochs.current.n > 1 &&
               cluster__epochs_owns(&c->state.epochs, c->id.target);
}

static struct err *request(struct many *m)
{
        uint64_t incarnation = atomic_load(&m->c->incarnation);
        struct rpc_peer primary;
        char target[64];
        if (cluster__many_leads(m))
                return grant(m, m->c->id.member, incarnation);
        if (!cluster__leader_peer(m->c, &primary))
                return err_new(ERR_UNAVAILABLE, "no primary is known");
        snprintf(target, sizeof(target), "/cluster/handover?incarnation=%llu",
                 (unsigned long long)incarnation);
        return rpc_call(m->client, &primary, "POST", target, STR(""), clock_mono_ns() + CALL_NS, 0,
                        NULL);
}

bool cluster_hand_over_keys(struct cluster *c)
{
        if (c->many == NULL)
                return false;
        atomic_store(&c->many->stopping, true);
        atomic_store(&c->waits_end_ns, clock_mono_ns() + LAST_WAIT_NS);
        if (!has_keys_to_hand_over(c))
                return false;
        struct err *e = request(c->many);
        if (e != NULL) {
                log_err(LOG_INFO, LOG_FOLDER, e, "this node stops without a handover");
                return false;
        }
        log_err(LOG_INFO, LOG_FOLDER,
                cluster_wait_open(c, atomic_load(&c->published_epoch),
                                  clock_mono_ns() + 2 * STEP_WAIT_NS),
                "the new owners are not serving yet");
        return true;
}
