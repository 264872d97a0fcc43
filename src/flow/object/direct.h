/* flow/object/direct.h: changes of this target's store that need no worker, or that no client can see. */
#ifndef ORLOP_FLOW_OBJECT_DIRECT_H
#define ORLOP_FLOW_OBJECT_DIRECT_H

#include "flow/flow.h"

/* As store_put_small_async(), between flow_enter_now() and flow_leave(). False: nothing was taken, and the write
 * requires flow_put_begin(). Loops. */
bool flow_put_small_now(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name, struct str data,
                        const struct put_attrs *attrs, store_put_done_fn *done, void *arg) MUST_CHECK;
/* Deletes this target's part of every bucket, when it leaves the cluster. Workers. */
MUST_CHECK struct err *flow_drop_all_data(struct node *n, const struct snapshot *s);

#endif
