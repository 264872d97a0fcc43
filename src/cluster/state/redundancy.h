/* cluster/state/redundancy.h (inside cluster): the bucket property `redundancy` in the cluster
 * metadata (docs/design/redundancy.md). The functions edit the copy of a change. */
#ifndef ORLOP_CLUSTER_STATE_REDUNDANCY_H
#define ORLOP_CLUSTER_STATE_REDUNDANCY_H

#include "cluster/state/state.h"

/* Checks the redundancy of a new bucket, or gives it the cluster's default. */
MUST_CHECK struct err *cluster__redundancy_of_new(const struct state *s, struct bucket *b);
/* Refuses a change of redundancy.erasure_coding that the cluster could not apply. */
MUST_CHECK struct err *cluster__redundancy_check_config(const struct state *s,
                                                        const struct config *before,
                                                        const struct config *after);
/* Gives a bucket with ec.enabled the redundancy that implements it (docs/design/erasure-coding.md). */
void cluster__redundancy_from_ec(struct bucket *b);
/* Whether some of the bucket's objects may not be on the holders that they have today. */
bool cluster__redundancy_is_rebalancing(const struct epochs *e, const struct bucket *b);
/* Begins an epoch with the same targets. CONFLICT: too many placements are unsettled. */
MUST_CHECK struct err *cluster__redundancy_begin_epoch(struct state *s);
/* Records that the bucket had so many copies before the current epoch. */
void cluster__redundancy_note(const struct state *s, struct bucket *b, unsigned copies_before);
/* Follows a change of the bucket's properties. Another redundancy begins an epoch, whose rebalance
 * converts the objects. CONFLICT: that has to wait for a rebalance. */
MUST_CHECK struct err *cluster__redundancy_follow(struct state *s, struct bucket *b,
                                                  const struct bucket_props *before);
/* After a target that was down has been declared lost: begins an epoch if a bucket is replicated. Its
 * rebalance ends the repair delay and counts the lost target's objects at their new owners. */
void cluster__redundancy_after_loss(struct state *s);

#endif
