/* flow/cloud/holders.h: the space that a replicated cache takes on targets other than an
 * object's owner. Only the owner caches and evicts an object, but any holder can be the one whose
 * disks are full. Threads: workers. */
#ifndef ORLOP_FLOW_CLOUD_HOLDERS_H
#define ORLOP_FLOW_CLOUD_HOLDERS_H

#include "flow/flow.h"
#include "net/rpc.h"

/* False if another target that would get a copy or slice of the object has no room in its cache. */
bool flow__holders_have_room(struct node *n, const struct bucket *b, struct str name,
                             uint64_t size);
/* Whether this target stores copies or slices of the bucket for other owners. */
bool flow_cache_holds_for_others(struct node *n, const struct bucket *b);
/* Has the owners evict such objects until *wanted bytes, or `inodes`, are freed here. Subtracts the freed amount.
 * `evicted` is called after each object, and returns whether to continue. */
MUST_CHECK struct err *flow_cache_evict_for_others(struct node *n, const struct bucket *b,
                                                   uint64_t *wanted, bool inodes,
                                                   bool (*evicted)(void *arg, uint64_t size),
                                                   void *arg);

extern const struct rpc_route flow__cache_routes[];

#endif
