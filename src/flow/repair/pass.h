/* flow/repair/pass.h: the passes over all buckets. own/owner.h declares that of a rebalance. Threads: workers. */
#ifndef ORLOP_FLOW_REPAIR_PASS_H
#define ORLOP_FLOW_REPAIR_PASS_H

#include "flow/own/owner.h"

/* A pass over one bucket, or all with the id 0, outside a rebalance. It skips the buckets that a rebalance
 * is going to visit. UNAVAILABLE: some names are still not on all of their holders. */
MUST_CHECK struct err *flow_replica_repair(struct node *n, uint64_t bid, flow_go_on_fn *go_on, void *arg);
/* Runs the pass that flow__repair_soon() has asked for, if there is one. */
MUST_CHECK struct err *flow__repair_due(struct node *n, flow_go_on_fn *go_on, void *arg);

#endif
