/* cluster/handover.h: a target gives its keys to the others before it stops (docs/design/cluster.md). */
#ifndef ORLOP_CLUSTER_HANDOVER_H
#define ORLOP_CLUSTER_HANDOVER_H

#include "cluster/control.h"

/* Whether the member has handed over its keys, and still finishes requests. It counts as away since `down_ns`. */
static inline bool member_is_stopping(const struct cluster_member *m)
{
        return m->up && m->down_ns != 0;
}

/* Adds the primary's route to the cluster port, before that starts. */
MUST_CHECK struct err *cluster_handover_routes(struct cluster *c);
/* Returns true when an epoch without this target has begun, and the other nodes know it. The node keeps its lease.
 * Returns false if the cluster cannot do without the target, or is stopping too. It blocks for some seconds at most. */
bool cluster_hand_over_keys(struct cluster *c);

#endif
