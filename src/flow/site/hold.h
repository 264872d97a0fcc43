/* flow/site/hold.h: keeps jobs from removing a version that replication has not delivered
 * (docs/design/recovery.md). Threads: any that may block; several may share a hold. */
#ifndef ORLOP_FLOW_SITE_HOLD_H
#define ORLOP_FLOW_SITE_HOLD_H

#include <stdatomic.h>

#include "flow/flow.h"

/* What one walk of one bucket has held back. All zero at first. */
struct site_hold {
        _Atomic uint64_t objects, bytes;
        atomic_bool unreachable; /* the walk sends no more requests to the destination */
};
/* Whether the version may still be waiting for its replication. If so, it is counted. */
bool flow_site_holds(struct node *n, const struct bucket *b, struct str name,
                     const struct obj_meta *m, struct site_hold *hold);
/* The last check before a job removes the version, on the condition of its timestamp. If the
 * destination is to retain its copy, this confirms the copy, and queues the name again if that
 * fails. A version that must stay is counted. */
bool flow_site_releases(struct node *n, const struct bucket *b, struct str name,
                        const struct obj_meta *m, struct site_hold *hold);

#endif
