/* flow/read/reader.h (inside flow): reads any range of a version that other targets store, whoever
 * fails meanwhile. Each function gives `o` a reader for the version o->meta. A sliced version is read
 * from its slices. Threads: workers. */
#ifndef ORLOP_FLOW_READ_READER_H
#define ORLOP_FLOW_READ_READER_H

#include "flow/read/stream.h"

/* Begins the transfer from the target `from`, or from any target if `from` is null. This node is
 * tried last. CONFLICT: `from` does not have the version. UNAVAILABLE. */
MUST_CHECK struct err *flow__read_from(struct node *n, const struct cluster_member *from,
                                       const struct bucket *b, struct str key,
                                       struct flow_object *o);
/* Makes no call yet. Each selected range will come from the least busy holder. A holder must have
 * just retained the version (own/pins.h). */
MUST_CHECK struct err *flow__read_at_holders(struct node *n, const struct bucket *b, struct str key,
                                             struct flow_object *o);
/* For the rest of a stream that has broken. flow_object_select() looks for another source. */
MUST_CHECK struct err *flow__read_elsewhere(const struct read_stream *broken,
                                            const struct bucket *b, struct flow_object *o);
/* Has a holder decrypt n bytes of the copy that flow__read_at_holders() has opened. */
MUST_CHECK struct err *flow__read_plaintext(const struct flow_object *o, uint64_t offset, char *p,
                                            size_t n);

#endif
