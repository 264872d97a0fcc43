/* flow/repair/copies.h: rebalance and repair of a replicated bucket. Workers. */
#ifndef ORLOP_FLOW_REPAIR_COPIES_H
#define ORLOP_FLOW_REPAIR_COPIES_H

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

#endif
