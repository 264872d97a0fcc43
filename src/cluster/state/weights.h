/* cluster/state/weights.h (inside cluster): the weights of targets in the state. Pure.
 *
 * All targets have a weight, or none has. Placements use fitted weights, which change only by a join, a command or
 * a change of disks, so a target that fails or leaves moves no data between the others. */
#ifndef ORLOP_CLUSTER_STATE_WEIGHTS_H
#define ORLOP_CLUSTER_STATE_WEIGHTS_H

#include "cluster/state/state.h"

/* Returns the weight of a target of nearly this size, or else the size itself. */
uint64_t cluster__weight_of_size(const struct state *s, uint64_t size);
/* Sets the weight of a new member. `size` and `wish` may be 0. INVALID: the wish does not fit the other weights. */
MUST_CHECK struct err *cluster__weights_admit(const struct state *s, struct member *m,
                                              uint64_t size, uint64_t wish);
/* INVALID if a target cannot have this weight beside the others. */
MUST_CHECK struct err *cluster__weight_check(const struct state *s, const char *target,
                                             uint64_t weight);
/* Scales a target's weight to the new size of its working disks. */
void cluster__weight_follow(const struct state *s, struct member *m, uint64_t size);
/* Computes the fitted weights again if a target that is up has none. NO_MEMORY. */
MUST_CHECK struct err *cluster__weights_fit(struct state *s);

#endif
