/* flow/cloud/range.h (inside flow): an uncached object or a range of it, read straight from its cloud (docs/design/clouds.md).
 *
 * Nothing is stored, unless the bucket caches pieces (pieces.h). The range is requested on condition that the object still matches the metadata that the reader got.
 * Threads: one worker at a time. */
#ifndef ORLOP_FLOW_CLOUD_RANGE_H
#define ORLOP_FLOW_CLOUD_RANGE_H

#include "flow/flow.h"

/* This bit marks the stamp of an object that is read from its cloud without being stored. */
#define FLOW_COLD_STAMP (UINT64_C(1) << 63)

/* Opens the cloud object with this metadata. It copies its arguments and sends no request yet. Reads are cheapest in order, and within a
 * selected range. The object's stamp is derived from the cloud's version. A changed object is UNAVAILABLE, not PRECONDITION. After an error the reader can only be closed. */
MUST_CHECK struct err *flow__cold_range_open(struct node *n, const struct bucket *b,
                                             struct str name, const struct obj_meta *m,
                                             struct flow_object *ret);
/* Opens the cloud's current object for flow/object/input.h. No pieces are cached. */
MUST_CHECK struct err *flow__cold_input_open(struct node *n, const struct bucket *b,
                                             struct str name, bool at_once,
                                             struct flow_object *ret);

#endif
