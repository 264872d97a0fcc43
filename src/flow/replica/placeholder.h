/* flow/replica/placeholder.h (inside flow): letting a request go on before a new holder has a large
 * name (docs/design/redundancy.md).
 *
 * A write must reach all holders, because each of them is a witness for its placement. A holder that
 * is new after a failover would first have to copy all versions. It gets a placeholder instead: a
 * durable record which says that it is no witness for this name. Writes then leave it out, and the
 * rebalance replaces the placeholder with a copy.
 *
 * A placeholder is a moved marker that is marked unconfirmed, so it is never purged. Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_PLACEHOLDER_H
#define ORLOP_FLOW_REPLICA_PLACEHOLDER_H

#include "flow/replica/local.h"

/* Whether a stored record is a placeholder. */
static inline bool flow__is_placeholder(const struct obj_meta *m)
{
        return m->moved && m->unconfirmed;
}

/* Stores one for a name that has this revision at its owner. The caller holds the name's write lock.
 * CONFLICT: this node has a copy, or another epoch has begun. */
MUST_CHECK struct err *flow__placeholder_set(struct node *n, const struct snapshot *s, uint64_t bid, struct str name,
                                             struct revision revision);
/* Turns it into an ordinary moved marker, if there is one. The caller holds the name's write lock, and
 * has just had the owner copy the name to all holders. */
MUST_CHECK struct err *flow__placeholder_clear(struct node *n, const struct snapshot *s, uint64_t bid, struct str name);
/* For a listing that meets one: UNAVAILABLE if all complete copies may be out of reach. `doubts` says
 * that some target has lost a disk. */
MUST_CHECK struct err *flow__placeholder_check_list(struct node *n, uint64_t bid, struct str name, bool doubts);

#endif
