/* flow/object/change.h (inside flow): a delete as a step of another operation. Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_CHANGE_H
#define ORLOP_FLOW_OBJECT_CHANGE_H

#include "flow/flow.h"

/* As flow_delete_if(), but its errors do not name the object. `cond` may be null. */
MUST_CHECK struct err *flow__delete_owned(struct node *n, const struct bucket *b, struct str name,
                                          const struct obj_cond *cond);

#endif
