/* flow/repair/copies.h (inside flow): rebalance and repair of the names of a replicated bucket. Workers. */
#ifndef ORLOP_FLOW_REPAIR_COPIES_H
#define ORLOP_FLOW_REPAIR_COPIES_H

#include "flow/repair/step.h"

/* Has each name of the step that is stored here brought to all of its current holders, and drops the names that
 * this node no longer holds. CONFLICT: another epoch has begun. */
MUST_CHECK struct err *flow__copies_step(struct repair_step *step);
/* The same for one name. */
MUST_CHECK struct err *flow__replica_place(struct node *n, const struct snapshot *s,
                                           const struct bucket *b, struct str name);

#endif
