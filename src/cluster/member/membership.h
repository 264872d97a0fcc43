/* cluster/member/membership.h (inside cluster): what a batch of members (rules/batches.h) changes in the state. Each
 * function starts at most one epoch. Pure. After an error the state is to be dropped. */
#ifndef ORLOP_CLUSTER_MEMBER_MEMBERSHIP_H
#define ORLOP_CLUSTER_MEMBER_MEMBERSHIP_H

#include "cluster/rules/batches.h"
#include "cluster/state/state.h"

/* Their rebalance in this epoch is complete. Nothing changes if the epoch is over. */
void cluster__members_clean(struct state *s, const struct batch *b, uint64_t epoch);
/* They are down since then, by the cluster's clock. CONFLICT: too many placements are unsettled. */
MUST_CHECK struct err *cluster__members_down(struct state *s, const struct batch *b, int64_t time_ns);
/* They are up. CONFLICT: a rebalance must be completed first; `forced` is the agenda's back_forced. */
MUST_CHECK struct err *cluster__members_back(struct state *s, const struct batch *b, bool forced);

#endif
