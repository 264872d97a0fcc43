/* flow/object/condition.h: a change that takes effect only if the object is still the one that the caller examined. Workers. */
#ifndef ORLOP_FLOW_OBJECT_CONDITION_H
#define ORLOP_FLOW_OBJECT_CONDITION_H

#include "flow/flow.h"

/* As flow_head_anywhere(). In a cloud bucket it describes the cloud's object, because a cached copy may be stale. */
MUST_CHECK struct err *flow_head_for_change(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct obj_meta *ret);
/* As flow_fetch(), for a write that builds on the object's data: a stale cached copy is replaced. */
MUST_CHECK struct err *flow_fetch_for_change(struct node *n, const struct bucket *b, struct str name);
/* Whether the cluster's records are the bucket's objects, and not a cache of them. Only then do their stamps order its writes. */
bool flow_is_authoritative(const struct bucket *b);
/* The condition that the object is still m, whose texts it borrows. In a cloud bucket, COND_CKSUM carries the cloud's ETag. */
struct obj_cond flow_unchanged(const struct bucket *b, const struct obj_meta *m);
/* The same, or COND_ABSENT if m is null. In a cloud bucket it is COND_NONE, for writes that must succeed in every cloud. */
struct obj_cond flow_unchanged_unless_cloud(const struct bucket *b, const struct obj_meta *m);
/* As flow_rename(), on a condition for each name: COND_NONE, flow_unchanged(), or COND_ABSENT for the new name.
 * PRECONDITION. With a condition, *ret_stamp becomes the new object's; ret_stamp may be null. */
MUST_CHECK struct err *flow_rename_if(struct node *n, const struct bucket *b, struct str from, const struct obj_cond *from_is,
                                      struct str to, const struct obj_cond *to_is, struct stamp *ret_stamp);

#endif
