/* flow/replica/pass.h: rebalance and repair of a replicated bucket. Workers. */
#ifndef ORLOP_FLOW_REPLICA_PASS_H
#define ORLOP_FLOW_REPLICA_PASS_H

#include "flow/own/owner.h"

/* Has each name that is stored here brought to all of its current holders, and drops the names that
 * this node no longer holds. ret->left counts what failed or has to wait. `s` is the newest snapshot.
 * CONFLICT: another epoch has begun. go_on is as in flow_rebalance_pass(). */
MUST_CHECK struct err *flow__replica_pass(struct node *n, const struct snapshot *s, const struct bucket *b,
                                          struct roll_call *roll, unsigned workers, flow_go_on_fn *go_on, void *arg,
                                          struct flow_moved *ret);
/* The same for one name. */
MUST_CHECK struct err *flow__replica_place(struct node *n, const struct snapshot *s, const struct bucket *b,
                                           struct str name);

/* A pass over one bucket, or all with the id 0, outside a rebalance. It skips the buckets that a rebalance
 * is going to visit. UNAVAILABLE: some names are still not on all of their holders. */
MUST_CHECK struct err *flow_replica_repair(struct node *n, uint64_t bid, flow_go_on_fn *go_on, void *arg);
/* Asks for such a pass, because copies were seen to differ. */
void flow__repair_soon(struct node *n, const struct snapshot *s, const struct bucket *b);
/* Runs the pass that was asked for, if there is one. */
MUST_CHECK struct err *flow__repair_due(struct node *n, flow_go_on_fn *go_on, void *arg);

#endif
