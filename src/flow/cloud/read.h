/* flow/cloud/read.h (inside flow): the bytes of a cloud's object, from the first to the last.
 *
 * A small one is one stream. A large one comes by ranges that are asked for side by side, and handed out in order.
 * What breaks off is asked for again from there on, if it is still the same object: two versions never mix.
 * Threads: one worker reads; the ranges have workers of their own. */
#ifndef ORLOP_FLOW_CLOUD_READ_H
#define ORLOP_FLOW_CLOUD_READ_H

#include "flow/flow.h"

struct cloud_read;
/* Asks for the object. Bucket and name are borrowed until the end; o may be null. Errors of backend_get(). */
MUST_CHECK struct err *cloud_read_open(struct node *n, const struct bucket *b, struct str name, const struct flow_fetch_options *o,
                                       struct cloud_read **ret);
/* Requests a range as one stream, if the object still matches `of`, whose strings are borrowed too. Fails as backend_get_range() does. */
MUST_CHECK struct err *cloud_read_open_range(struct node *n, const struct bucket *b, struct str name, const struct backend_object *of,
                                             uint64_t offset, uint64_t length, struct cloud_read **ret);
/* What it is. */
const struct backend_object *cloud_read_object(const struct cloud_read *r);
/* The next bytes, borrowed until the next call; none: the end. UNAVAILABLE: the rest does not come. PRECONDITION: it
 * has changed there. */
MUST_CHECK struct err *cloud_read_next(struct cloud_read *r, struct str *ret);
/* Ends it. Null is fine. */
void cloud_read_close(struct cloud_read *r);

#endif
