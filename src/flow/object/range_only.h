/* flow/object/range_only.h: reading a range without caching its object, such as the footer of a cloud's file. */
#ifndef ORLOP_FLOW_OBJECT_RANGE_ONLY_H
#define ORLOP_FLOW_OBJECT_RANGE_ONLY_H

#include "flow/flow.h"

/* Like flow_open() of the stored bytes at the owner, but a partial read of an uncached object fetches only its range.
 * A bucket with checksum.validate_cold_get still fetches the object, because a range cannot be verified. */
MUST_CHECK struct err *flow_open_range_only(struct node *n, const struct bucket *b, struct str name,
                                            const struct flow_fetch_options *how, struct arena *a,
                                            struct flow_object *ret);

#endif
