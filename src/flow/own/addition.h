/* flow/own/addition.h (inside flow): data that consists of a stored version and some added bytes. A target that has the
 * version links its files, and needs only those bytes. Threads: workers. */
#ifndef ORLOP_FLOW_OWN_ADDITION_H
#define ORLOP_FLOW_OWN_ADDITION_H

#include "flow/own/origin.h"
#include "flow/own/source.h"
#include "store/extend.h"

struct flow_addition {
        struct flow_origin origin; /* the version */
        struct store_extension data;
};
/* The source that reads all of the new data. It borrows its argument. */
struct flow_source flow__addition_source(struct flow_addition *x);
/* Begins a put with the new data, from this target's current files of the origin. x->data.old is not used.
 * PRECONDITION: a later write has replaced the origin. UNSUPPORTED: the data must be written as an ordinary put. */
MUST_CHECK struct err *flow__addition_link(struct node *n, const struct flow_addition *x,
                                           struct put **ret);

#endif
