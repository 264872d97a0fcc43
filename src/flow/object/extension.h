/* flow/object/extension.h: a write in one request that begins with the data of the object that it replaces.
 * The holders link the files of a large object, as for an append. Other data is copied.
 * Threads: workers at the object's owner. */
#ifndef ORLOP_FLOW_OBJECT_EXTENSION_H
#define ORLOP_FLOW_OBJECT_EXTENSION_H

#include "base/stream.h"
#include "flow/flow.h"

struct flow_extension;
/* As flow_put_begin(). The size includes `old`, which is null if the write begins with nothing. The condition must name
 * `old`. The name and the condition are borrowed until the end. `see` may be null, and gets the old data. */
MUST_CHECK struct err *flow_extension_begin(struct node *n, const struct bucket *b, struct str name,
                                            const struct flow_put_options *o,
                                            const struct flow_object *old, sink_fn *see, void *arg,
                                            struct flow_extension **ret);
/* Adds new data. After an error, abort. */
MUST_CHECK struct err *flow_extension_write(struct flow_extension *x, const void *p, size_t n);
/* Commits it with these packed pairs, and ends it whatever the outcome. The result's strings are in the arena. */
MUST_CHECK struct err *flow_extension_commit(struct flow_extension *x, struct str custom,
                                             struct arena *a, struct obj_meta *ret);
/* Drops it. Null is fine. */
void flow_extension_abort(struct flow_extension *x);

#endif
