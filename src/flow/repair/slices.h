/* flow/repair/slices.h (inside flow): walking the slices that this target stores of a bucket.
 *
 * `s` is the newest snapshot. Threads: workers. CONFLICT: another epoch has begun. */
#ifndef ORLOP_FLOW_REPAIR_SLICES_H
#define ORLOP_FLOW_REPAIR_SLICES_H

#include "flow/repair/step.h"

/* Has each layout with a slice here made complete on the targets that should have it, and then removes
 * the slices that belong elsewhere. The step's range has keys of slices. */
MUST_CHECK struct err *flow__slices_step(struct repair_step *step);
/* Removes the slices that no record lists: those of writes that were cut off, and of versions that were
 * removed while this target was away. It does nothing during a rebalance. Adds what it removed to *sum. */
MUST_CHECK struct err *flow_slices_sweep(struct node *n, const struct snapshot *s, const struct bucket *b,
                                         flow_go_on_fn *go_on, void *arg, struct flow_moved *sum);

#endif
