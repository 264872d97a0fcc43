/* flow/object/append_failed.h: discards an append whose request has failed. Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_APPEND_FAILED_H
#define ORLOP_FLOW_OBJECT_APPEND_FAILED_H

#include "flow/flow.h"

/* Returns e, the result of the piece `a`, which has ended. `handle` is that of the request.
 * An error discards the append if its client has no handle yet. So does a refusal by a quota,
 * because the pieces would count against that quota and AIStore's clients cannot abort an append. */
MUST_CHECK struct err *flow_append_failed(struct node *n, const struct bucket *b, struct str name,
                                          struct str handle, const struct flow_append *a,
                                          struct err *e);

#endif
