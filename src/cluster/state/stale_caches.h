/* cluster/state/stale_caches.h (inside cluster): caches of cloud buckets after a loss in an unsettled cluster (docs/design/clouds.md).
 *
 * Until a target has completed its rebalance, it can have copies that were replaced or deleted at other targets. If those lose
 * their records, only the cloud can tell that the copies are stale. */
#ifndef ORLOP_CLUSTER_STATE_STALE_CACHES_H
#define ORLOP_CLUSTER_STATE_STALE_CACHES_H

#include "cluster/state/state.h"

enum loss_kind {
        LOSS_OF_TARGET, /* it is still a member */
        LOSS_OF_DISK,
        LOSS_OF_DISK_BEFORE_START,
};

/* Sets versioning.synchronize on each cloud bucket that may have lost a change in this way. Edits the copy of a change. */
MUST_CHECK struct err *cluster__validate_caches_after(struct state *s, const char *target,
                                                      enum loss_kind kind);

#endif
