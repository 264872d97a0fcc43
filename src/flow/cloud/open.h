/* flow/cloud/open.h (inside flow): what flow_open() does when the cache of a cloud misses. Threads: workers. */
#ifndef ORLOP_FLOW_CLOUD_OPEN_H
#define ORLOP_FLOW_CLOUD_OPEN_H

#include "flow/flow.h"

/* Takes `miss`, the failure to open a stored copy, and returns it unless a cloud can serve the read.
 * If *ret has no reader afterwards, the object is cached now. */
MUST_CHECK struct err *flow__cloud_open(struct node *n, const struct bucket *b, struct str name,
                                        const struct flow_open_options *o, struct err *miss,
                                        struct arena *a, struct flow_object *ret);
/* Opens the cloud's object, and caches nothing. */
MUST_CHECK struct err *flow__open_uncached(struct node *n, const struct bucket *b, struct str name,
                                           struct arena *a, struct flow_object *ret);
/* Takes `e`, the result of an attempt to cache the object. If the cache is full, it opens the cloud's object. */
MUST_CHECK struct err *flow__bypass_full_cache(struct node *n, const struct bucket *b,
                                               struct str name, struct err *e, struct arena *a,
                                               struct flow_object *ret);
/* Whether the cloud can respond after `e`: the object is not cached, or the disk of its copy is away. */
bool flow__cloud_stands_in(struct node *n, const struct bucket *b, const struct err *e);

#endif
