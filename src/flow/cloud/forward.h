/* flow/cloud/forward.h (inside flow): a write to a cloud bucket whose owner has changed while its
 * data arrived. Threads: workers. */
#ifndef ORLOP_FLOW_CLOUD_FORWARD_H
#define ORLOP_FLOW_CLOUD_FORWARD_H

#include "flow/object/commit.h"

/* Gives the new owner a verified write that has not reached the cloud. v->meta gets the cloud's
 * ETag, unless another write has replaced the object already. NOT_OWNER in other buckets. */
MUST_CHECK struct err *flow__cloud_forward(struct node *n, const struct bucket *b, struct str name,
                                           struct flow_version *v, struct arena *a);

#endif
