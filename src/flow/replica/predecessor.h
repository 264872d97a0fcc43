/* flow/replica/predecessor.h (inside flow): the redundancy that a bucket had before it became replicated. It stands in
 * for an object's old owner until all holders have the object. coded/convert.h describes the calls. */
#ifndef ORLOP_FLOW_REPLICA_PREDECESSOR_H
#define ORLOP_FLOW_REPLICA_PREDECESSOR_H

#include "flow/replica/walk.h"
#include "flow/work.h"

struct flow_predecessor {
        struct err *(*restore)(struct node *n, const struct snapshot *s, const struct bucket *b,
                               struct str name, const char *unheard, struct revision here,
                               struct stamp newest, bool *ret_restored);
        struct err *(*restore_data)(struct node *n, const struct snapshot *s,
                                    const struct bucket *b, struct str name,
                                    const struct obj_meta *head);
        struct err *(*walk)(struct node *n, const struct snapshot *s, const struct bucket *b,
                            walk_batch_fn *fn, void *arg);
};

#endif
