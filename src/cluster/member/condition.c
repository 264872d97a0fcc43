/* cluster/member/condition.c: see cluster/condition.h. */
#include "cluster/condition.h"

#include "cluster/migration.h"
#include "cluster/member/member.h"
#include "cluster/state/publish.h"
#include "cluster/unreachable.h"
#include "os/clock.h"

#define FAILOVER_NS (10 * NS_PER_SEC) /* longer than an election and the first lease */
#define SYNC_NS (2 * NS_PER_SEC)

void cluster_condition(struct cluster *c, struct cluster_condition *ret)
{
        *ret = (struct cluster_condition){ .state_gone = false };
        if (c->dir < 0) /* a gateway */
                return;
        if (cluster__places_error(&c->places, ret->state_error))
                ret->state_gone = atomic_load(&c->places.gone);
        if (c->many == NULL || c->many->engine == NULL || cluster_log_is_lost(c))
                return;
        struct engine_status status;
        engine_status(c->many->engine, &status);
        ret->hindrance = status.hindrance;
        ret->differs_at = atomic_load(&c->many->differs_at);
}

const char *cluster_staleness(struct cluster *c)
{
        struct many *m = c->many;
        if (m == NULL || m->gateway != NULL)
                return NULL;
        if (atomic_load(&m->outvoted))
                return "its cluster metadata differs from that of most voters, and is being "
                       "fetched again";
        if (atomic_load(&m->broken))
                return "it cannot apply changes of the cluster metadata: see its log, and restart "
                       "it";
        /* A change that the primary has not published is not acknowledged, so a cluster whose disks are all full serves reads. */
        uint64_t unstored = atomic_load(&m->unstored_index);
        if (unstored != 0 && unstored <= atomic_load(&m->primary_index))
                return "it cannot store the newest cluster metadata: free space on its disks, or "
                       "repair them";
        return NULL;
}

struct err *cluster_check_current(struct cluster *c)
{
        const char *why = cluster_staleness(c);
        return why == NULL ? NULL
                           : err_new(ERR_UNAVAILABLE, "node %s refuses requests, because %s",
                                     c->id.member, why);
}

struct err *cluster_await_current(struct cluster *c)
{
        if (c->many == NULL || c->many->gateway != NULL) /* a gateway checks before each request */
                return NULL;
        cluster_await_lease(c, atomic_load(&c->gate.lease_until_ns) + FAILOVER_NS);
        int64_t now = clock_mono_ns();
        if (cluster_has_lease(c, now))
                return cluster__wait_index(c, atomic_load(&c->many->primary_index),
                                           now + FAILOVER_NS);
        /* A node that is out of service has no lease, but may still reach the primary. */
        return err_wrap(cluster_sync(c, now + SYNC_NS),
                        "this node's cluster metadata may be outdated");
}

bool cluster_voter_is_stuck(struct cluster *c, const struct snapshot *s,
                            const struct cluster_member *m)
{
        struct raft_voter voters[RAFT_VOTERS_MAX];
        unsigned n = c->many != NULL && cluster__many_leads(c->many)
                             ? engine_voters(c->many->engine, voters)
                             : 0;
        for (unsigned i = 0; i < n; i++)
                if (voters[i].stuck && cluster__member_of_voter(c, s, voters[i].id) == m)
                        return true;
        return false;
}
