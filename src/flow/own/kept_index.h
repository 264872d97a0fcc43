/* flow/own/kept_index.h (inside flow): where the index of an object that is an archive is
 * kept on disk, so that it goes with the object. What is in it: shard/cache.c. */
#ifndef ORLOP_FLOW_OWN_KEPT_INDEX_H
#define ORLOP_FLOW_OWN_KEPT_INDEX_H

#include "flow/flow.h"

#define FLOW_SHARD_BID                                                                             \
        UINT64_C(                                                                                  \
                0x7fffffffffffff01) /* the bucket of kept indexes: no cluster gets to this number */

/* The key of an object's index; its text is in `text`. */
struct obj_key flow__index_key(const struct bucket *b, struct str name, char text[static 33]);
/* Removes the kept index of an object that is gone, if it had one. What this misses
 * flow_shard_sweep() finds. */
void flow__index_forget(struct node *n, const struct bucket *b, struct str name);

#endif
