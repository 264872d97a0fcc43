/* flow/object/nearby.h: reading an object at a node that is not its owner, without passing the data
 * through the owner. The owner only says which revision is current. Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_NEARBY_H
#define ORLOP_FLOW_OBJECT_NEARBY_H

#include "flow/flow.h"

/* Opens the stored bytes of a large object if this target has its current copy or one of its slices.
 * False: it has neither, or something failed, which a request to the owner will report. */
bool flow_open_nearby(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct flow_object *ret);
/* Inside flow: opens the stored bytes of any object, on whichever target has the version that the owner names.
 * NOT_OWNER: try again. */
MUST_CHECK struct err *flow__open_away(struct node *n, const struct bucket *b, struct str name, struct arena *a,
                                       struct flow_object *ret);
/* A full node may be unable to repair a file in the middle of a response. So it verifies up to 16 MiB now, while
 * the read can still go to another copy. */
MUST_CHECK struct err *flow__verify_if_full(struct node *n, struct content *c);

#endif
