/* flow/object/peer_reader.h: reading a version whose data is on other targets. Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_PEER_READER_H
#define ORLOP_FLOW_OBJECT_PEER_READER_H

#include "flow/flow.h"

/* Gives `o` a reader for the version o->meta. The data comes from its slices if it has any. Otherwise it comes
 * from the target `from`, or from any target if `from` is null. This node is tried last.
 * CONFLICT: `from` does not have it. UNAVAILABLE. */
MUST_CHECK struct err *flow__read_from(struct node *n, const struct cluster_member *from,
                                       const struct bucket *b, struct str key,
                                       struct flow_object *o);

/* Sets o->reader for the stored version in o->meta, whose transfer from its owner has broken. */
MUST_CHECK struct err *flow_reopen(struct node *n, uint64_t bid, struct str name,
                                   struct flow_object *o);

#endif
