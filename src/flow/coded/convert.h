/* flow/coded/convert.h (inside flow): the old slices of a bucket that is being converted to replicated
 * records and layouts (docs/design/erasure-coding.md).
 *
 * The bucket is replicated already, and its old slices no longer change. Until an object is on all of
 * its holders, they stand in for its old owner. Threads: workers. */
#ifndef ORLOP_FLOW_CODED_CONVERT_H
#define ORLOP_FLOW_CODED_CONVERT_H

#include "flow/replica/walk.h"

/* At the owner, under the name's write lock. If the old slices have an object or a delete that is newer than
 * `newest`, it replaces the revision `here`, as an unconfirmed revision of the snapshot's epoch. `unheard` is
 * the old owner if it has not said what it has, otherwise null.
 * UNAVAILABLE: more targets are missing than the old coding tolerates. CONFLICT: start again. */
MUST_CHECK struct err *flow__coded_restore(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                                           const char *unheard, struct revision here, struct stamp newest, bool *ret_restored);
/* Replaces the damaged data of this head, and leaves its record as it is. CORRUPT: too few slices are left. */
MUST_CHECK struct err *flow__coded_restore_data(struct node *n, const struct snapshot *s, const struct bucket *b,
                                                struct str name, const struct obj_meta *head);
/* As flow__replica_walk(), over the names of which this target has old slices. Only the batch's names
 * and its survey are set. */
MUST_CHECK struct err *flow__coded_walk(struct node *n, const struct snapshot *s, const struct bucket *b, walk_batch_fn *fn,
                                        void *arg);

#endif
