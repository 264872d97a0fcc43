/* flow/repair/pass.h: the passes over all buckets. Threads: workers. */
#ifndef ORLOP_FLOW_REPAIR_PASS_H
#define ORLOP_FLOW_REPAIR_PASS_H

#include "flow/own/owner.h"

/* What one rebalance job has yet to do on this target. It starts as all zero. */
struct repair_backlog {
        struct backlog_basis {
                uint64_t epoch, baseline;
                uint64_t losses, lacks, joined, away; /* this target's disks */
                uint64_t doubts; /* a digest of the targets that have lost a disk */
        } basis;                 /* if any of these changes, everything is due again */
        int64_t expires_ns;      /* clock_mono from which a doubtful target does the same */
        bool single_done;
        size_t count;
        struct backlog_bucket *buckets; /* by ID */
};
/* One attempt of flow_rebalance_pass(). The first attempt walks everything, from the position at which this target's
 * previous rebalance stopped. Later attempts visit only the backlog. */
MUST_CHECK struct err *flow_rebalance_attempt(struct node *n, struct repair_backlog *backlog,
                                              uint64_t epoch, unsigned workers,
                                              flow_go_on_fn *go_on, void *arg,
                                              struct flow_moved *ret);
/* Frees the backlog, and leaves it all zero. */
void flow_backlog_fini(struct repair_backlog *backlog);
#define AUTO_BACKLOG __attribute__((cleanup(flow_backlog_fini)))

/* A pass over one bucket, or all with the id 0, outside a rebalance. It skips the buckets that a rebalance
 * is going to visit. UNAVAILABLE: some names are still not on all of their holders. */
MUST_CHECK struct err *flow_replica_repair(struct node *n, uint64_t bid, flow_go_on_fn *go_on,
                                           void *arg);
/* Runs the pass that flow__repair_soon() has asked for, if there is one. */
MUST_CHECK struct err *flow__repair_due(struct node *n, flow_go_on_fn *go_on, void *arg);

#endif
