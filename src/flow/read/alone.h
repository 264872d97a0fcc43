/* flow/read/alone.h: a holder that answers a read without its owner (docs/design/redundancy.md#reads-at-any-holder).
 *
 * Only the current version of an object that exists is answered in this way. Threads: workers, unless noted. */
#ifndef ORLOP_FLOW_READ_ALONE_H
#define ORLOP_FLOW_READ_ALONE_H

#include "flow/flow.h"

/* Whether the holders of this bucket answer reads. Loops may call it. */
bool flow_holders_answer(const struct snapshot *s, const struct bucket *b);
/* As flow_cached_now() at any holder. Loops may call it. */
struct content *flow_cached_alone(struct node *n, const struct snapshot *s, const struct bucket *b,
                                  struct str name);
/* As flow_head() at any holder. It may ask one or two other holders. False: the owner has to answer. */
bool flow_head_alone(struct node *n, const struct bucket *b, struct str name, struct arena *a,
                     struct obj_meta *ret);

/* ---- inside flow ---- */

/* Opens this node's record and data in the same way. Null: the owner has to answer. */
struct content *flow__open_alone(struct node *n, const struct bucket *b, struct str name);
/* Whether every confirmed change of the name has reached this node, up to the epoch of the snapshot. */
bool flow__has_all_changes(struct node *n, const struct snapshot *s, const struct bucket *b,
                           uint64_t digest);

#endif
