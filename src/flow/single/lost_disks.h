/* flow/single/lost_disks.h: tells the store when a disk that was declared lost may miss deletes in buckets with one copy.
 *
 * Threads: any that may block. Errors: those of writing to the disks. */
#ifndef ORLOP_FLOW_SINGLE_LOST_DISKS_H
#define ORLOP_FLOW_SINGLE_LOST_DISKS_H

#include "flow/flow.h"

/* Call this after a delete in a versioned bucket has found nothing, because it leaves no tombstone. */
MUST_CHECK struct err *flow_note_missed_delete(struct node *n, const struct bucket *b);
/* Checks whether names of this target may have passed to another one, which keeps no tombstones for its disks. */
MUST_CHECK struct err *flow__note_new_owners(struct node *n, const struct snapshot *s);

#endif
