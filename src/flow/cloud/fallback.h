/* flow/cloud/fallback.h (inside flow): a read of cached slices continues from the cloud if
 * too few of them are available. Threads: as flow/own/reader.h. */
#ifndef ORLOP_FLOW_CLOUD_FALLBACK_H
#define ORLOP_FLOW_CLOUD_FALLBACK_H

#include "flow/flow.h"

/* Sets o->reader for the sliced version that o->meta describes, in any bucket. A cloud is read only
 * on condition that it still has this version. */
MUST_CHECK struct err *flow__sliced_version_open(struct node *n, const struct bucket *b,
                                                 struct str name, struct flow_object *o);

#endif
