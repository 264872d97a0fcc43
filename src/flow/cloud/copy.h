/* flow/cloud/copy.h (inside flow): the cached copy of a cloud's object, with any redundancy
 * (docs/design/clouds.md). Nothing here changes the cloud. Errors are bare. Threads: workers. */
#ifndef ORLOP_FLOW_CLOUD_COPY_H
#define ORLOP_FLOW_CLOUD_COPY_H

#include "flow/own/protocol.h"

/* Set in the bucket ID of a lock that serializes the fetches and cloud changes of a name. It is
 * taken before the name's write lock, so that a repair never waits for a cloud. */
#define BID_CLOUD (UINT64_C(1) << 58)

/* Whether a cached record describes this object of the cloud. */
bool flow__is_copy_of(const struct obj_meta *here, const struct backend_object *there);
/* Describes the copy at its owner, after a takeover. The cloud is not asked. */
MUST_CHECK struct err *flow__cache_head(struct node *n, const struct bucket *b, struct str name,
                                        struct arena *a, struct obj_meta *ret);
/* Stores a copy, as flow_protocol.commit. The caller has held the BID_CLOUD lock since it saw the
 * object in the cloud. `seen_in` is the snapshot_owners_epoch() of that moment, or 0 if unknown. */
MUST_CHECK struct err *flow__cache_commit(struct node *n, const struct bucket *b, struct str name,
                                          uint64_t seen_in, struct flow_write *w);
/* Removes the copy if it meets the condition. NOT_FOUND, PRECONDITION. */
MUST_CHECK struct err *flow__cache_remove(struct node *n, const struct bucket *b, struct str name,
                                          const struct obj_cond *cond);
/* Makes sure that no present copy is served again, not even one on a target that is down. */
MUST_CHECK struct err *flow__cache_invalidate(struct node *n, const struct bucket *b,
                                              struct str name);
/* Fetches the data of this target's damaged copy again. If the cloud has another object by now,
 * the owner removes the copy, and the result is CORRUPT. */
MUST_CHECK struct err *flow__cache_refetch(struct node *n, const struct snapshot *s,
                                           const struct bucket *b, struct str name);

#endif
