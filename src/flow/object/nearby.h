/* flow/object/nearby.h (inside flow): reading an object at a node that is not its owner, without passing the data
 * through the owner. The owner only says which revision is current. Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_NEARBY_H
#define ORLOP_FLOW_OBJECT_NEARBY_H

#include "flow/flow.h"

/* Opens the stored bytes of a large object if this target has its current copy or one of its slices, and
 * those of a warm object (heat.h). False: none of that applies, or something failed, which a request to the owner will report. */
bool flow__open_nearby(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct flow_object *ret);
/* Opens the stored bytes of an object at any target, which caches what it does not store. False: as above. */
bool flow__open_hot(struct node *n, const struct bucket *b, struct str name, bool unaliased, struct arena *a, struct flow_object *ret);
/* If `o` is read from slices and is warm, makes it use the cache. It must not be decrypted yet. */
void flow__cache_if_warm(struct node *n, const struct bucket *b, struct str name, struct flow_object *o);
/* Opens the version that the owner has just named, from this node's disk or from its slices. */
bool flow__open_described(struct node *n, const struct bucket *b, struct str name, const struct obj_meta *current,
                          struct flow_object *ret);
/* The same with the cache, and also if only other targets have a copy. */
bool flow__open_described_hot(struct node *n, const struct bucket *b, struct str name, const struct obj_meta *current,
                              struct flow_object *ret);
/* Opens the stored bytes of any object, on whichever target has the version that the owner names.
 * NOT_OWNER: try again. */
MUST_CHECK struct err *flow__open_away(struct node *n, const struct bucket *b, struct str name, struct arena *a,
                                       struct flow_object *ret);
/* A full node may be unable to repair a file in the middle of a response. So it verifies up to 16 MiB now, while
 * the read can still go to another copy. */
MUST_CHECK struct err *flow__verify_if_full(struct node *n, struct content *c);

#endif
