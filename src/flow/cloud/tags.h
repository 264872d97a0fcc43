/* flow/cloud/tags.h: the tags of an object, wherever they are stored.
 *
 * An object of the cluster has them as a pair of its record. A cloud stores the tags of its own objects, and the cached
 * copy only has their number (BACKEND_PAIR_TAG_COUNT). A write to a cloud that has that pair, as an append does, keeps the
 * tags of the object that it replaces. Threads: workers. Errors: those of backend/backend.h. */
#ifndef ORLOP_FLOW_CLOUD_TAGS_H
#define ORLOP_FLOW_CLOUD_TAGS_H

#include "flow/flow.h"

/* The tags of the object with these pairs, as x-amz-tagging has them. A cloud is asked every time. */
MUST_CHECK struct err *flow_tags_of(struct node *n, const struct bucket *b, struct str name, struct str custom, struct arena *a,
                                    struct str *ret);
/* Replaces the number of tags among an object's pairs with the tags themselves, for a copy. *ret_withheld (may be null): the
 * cloud does not show them to this node. */
MUST_CHECK struct err *flow_resolve_tags(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct str *custom,
                                         bool *ret_withheld);
/* For an append or edit of the object with the pairs `old`: adds the pair that makes a cloud's object keep its tags. They may
 * have been set after the object was cached. Does nothing in other buckets. */
void flow_keep_cloud_tags(const struct bucket *b, struct str old, struct buf *pairs);
/* As flow_resolve_tags(), for an object that is about to be deleted: a cloud is asked even if the cached copy knows of no tags. */
MUST_CHECK struct err *flow__add_current_tags(struct node *n, const struct bucket *b, struct str name, struct arena *a,
                                              struct str *custom);

#endif
