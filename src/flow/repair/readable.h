/* flow/repair/readable.h (inside flow): whether a name can be read although its copies or slices lack chunks.
 *
 * Holders that lack different chunks have the data between them. This reads one byte of each chunk, the way a client's
 * read would find it. Threads: workers. TIMEOUT: the deadline (clock_mono) has passed. */
#ifndef ORLOP_FLOW_REPAIR_READABLE_H
#define ORLOP_FLOW_REPAIR_READABLE_H

#include "flow/layout/local.h"

/* Checks every version in this node's copy of the name that is not stored as slices. */
MUST_CHECK struct err *flow__copies_are_readable(struct node *n, const struct bucket *b,
                                                 struct str name, int64_t deadline, bool *ret);
/* Checks one version that is stored as slices. */
MUST_CHECK struct err *flow__slices_are_readable(struct node *n, const struct bucket *b,
                                                 const struct layout_ref *ref, int64_t deadline,
                                                 bool *ret);

#endif
