/* flow/site/losses.h: what replication does when this cluster loses a disk or a node
 * (docs/design/recovery.md).
 *
 * If entries of the change log may be gone, every replicated bucket is compared. If objects of a
 * bucket may be gone, its unsent commit markers are withheld. Threads: any that may block. */
#ifndef ORLOP_FLOW_SITE_LOSSES_H
#define ORLOP_FLOW_SITE_LOSSES_H

#include "flow/flow.h"

/* Acts on the losses that this target sees, and records them. It is cheap if none is new. It must
 * succeed before store_losses_mended(). */
MUST_CHECK struct err *flow_site_record_losses(struct node *n);
/* UNAVAILABLE while a loss is not recorded, so that this target's queues prove nothing. Call it
 * after scanning a queue, and before reading the gap. degraded: flow__log_is_degraded() before the
 * scan. The targets' reports are complete only if they agree on that value. */
MUST_CHECK struct err *flow__site_check_losses(struct node *n, bool degraded);
/* cluster_member_remove(), after acting on the loss of the member's data. */
MUST_CHECK struct err *flow_member_remove(struct node *n, struct str id, bool lost);

#endif
