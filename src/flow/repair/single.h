/* flow/repair/single.h (inside flow): the rebalance of the buckets with one copy. Threads: workers. */
#ifndef ORLOP_FLOW_REPAIR_SINGLE_H
#define ORLOP_FLOW_REPAIR_SINGLE_H

#include "flow/own/owner.h"

/* Sends the objects that other targets own to them. `s` is the newest snapshot. The errors and go_on are as in
 * flow_rebalance_pass(). */
MUST_CHECK struct err *flow__single_pass(struct node *n, const struct snapshot *s, unsigned workers, flow_go_on_fn *go_on,
                                         void *arg, struct flow_moved *ret);

#endif
