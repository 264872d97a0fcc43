/* daemon/settling.h: when a node that has started becomes ready (/v1/health?readiness=true).
 *
 * Orchestrators stop the next node when this one is ready, and may discard its disks. So a node that lacks its data is not
 * ready until that data is rebuilt. Readiness also selects the nodes that get clients, so a node that has its data waits
 * only briefly. docs/design/cluster.md has the reasons. */
#ifndef ORLOP_DAEMON_SETTLING_H
#define ORLOP_DAEMON_SETTLING_H

#include "flow/flow.h"

struct settling_facts {
        bool up;            /* the cluster metadata has this node as up */
        bool primary;
        bool is_new;        /* it has joined during this run */
        bool replaces;      /* an earlier member at its address has not been removed yet */
        bool lost_disk;     /* the data of one of its disks is not restored yet, or an empty disk waits to be attached */
        bool other_ready;   /* another proxy is ready; known only at a primary that has lost a disk */
        bool rebalancing;   /* a target that is up has not completed a rebalance, and rebalancing is enabled */
        bool misses_target; /* the rebalance waits for a target that is down */
        int64_t uptime_ns;
};
enum settling_verdict {
        SETTLING_OVER,
        SETTLING_WAITS,
        SETTLING_WAITS_IF_ALONE, /* unless the whole cluster has just started */
};
/* The rule. Pure. */
enum settling_verdict settling_judge(const struct settling_facts *f);

/* Applies the rule to the current cluster metadata. `attaches`: --attach-empty-disks. Any worker; blocks for some seconds. */
bool settling_is_over(struct node *n, bool is_new, bool attaches);

#endif
