/* flow/cloud/forward.h (inside flow): a write to a cloud bucket whose owner has changed while its
 * data arrived. Threads: workers. */
#ifndef ORLOP_FLOW_CLOUD_FORWARD_H
#define ORLOP_FLOW_CLOUD_FORWARD_H

#include "flow/own/ask.h"

/* Gives the new owner a verified write that has not reached the cloud. *meta has the checksum, and
 * gets the rest. It lacks the cloud's ETag if another write has replaced the object already.
 * The only possible condition is COND_ABSENT. NOT_OWNER: nothing was stored. */
MUST_CHECK struct err *flow__cloud_forward(struct node *n, const struct bucket *b, struct str name,
                                           struct flow_put_options o,
                                           const struct flow_source *data, struct arena *a,
                                           struct obj_meta *meta);

#endif
