/* flow/object/append.h: appends that do not overwrite a concurrent write. Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_APPEND_H
#define ORLOP_FLOW_OBJECT_APPEND_H

#include "flow/flow.h"

#define FLOW_APPEND_BASE_MAX 32

/* Names the current data of the object. Call it before flow_append_begin(). */
MUST_CHECK struct err *flow_append_base(struct node *n, const struct bucket *b, struct str name,
                                        char ret[static FLOW_APPEND_BASE_MAX]);
/* As flow_append_flush(). An empty `base` sets no condition.
 * PRECONDITION: the object no longer has that data, and the append was discarded. */
MUST_CHECK struct err *flow_append_flush_onto(struct node *n, const struct bucket *b,
                                              struct str name, struct str handle, struct str base,
                                              enum cksum_type expect_type, struct str expect);

#endif
