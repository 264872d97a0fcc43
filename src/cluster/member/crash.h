/* cluster/member/crash.h (inside cluster): recording that a target has started after a crash
 * (docs/design/redundancy.md).
 *
 * Its disks may have lost acknowledged writes. The target therefore puts a random number into its
 * heartbeats, and takes no lease until the cluster metadata has that number. In the same change,
 * the primary marks the target in the unsettled placements and begins an epoch. */
#ifndef ORLOP_CLUSTER_MEMBER_CRASH_H
#define ORLOP_CLUSTER_MEMBER_CRASH_H

#include "cluster/member/member.h"

/* At the primary: records the crash that `self` reports, unless `x` has it already. `began` is the
 * epoch before this change, so that one change begins at most one epoch for crashes.
 * After an error, the crash is not recorded, and the target gets no lease. */
MUST_CHECK struct err *cluster__crash_record(struct state *s, uint64_t began, struct member *x,
                                             const struct member *self);
/* At the target: whether it may take a lease. */
bool cluster__crash_is_recorded(struct cluster *c);

#endif
