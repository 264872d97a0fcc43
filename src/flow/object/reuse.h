/* flow/object/reuse.h: copies and renames that reuse the files which the holders have already. Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_REUSE_H
#define ORLOP_FLOW_OBJECT_REUSE_H

#include "flow/own/origin.h"

/* Smaller data is copied, which takes fewer syncs and calls. */
#define REUSE_MIN ((uint64_t)8 << 20)

/* Describes an open object in `memory`, which borrows the key. Null: a copy into `to` cannot reuse its files. */
const struct flow_origin *flow_origin_of(const struct bucket *from, struct str key,
                                         const struct flow_object *o, const struct bucket *to,
                                         struct flow_origin *memory);
/* At the owner: commits a version that has the files of `origin`, which may be null. If *ret_done is false, nothing has
 * happened, and the caller writes the bytes. */
MUST_CHECK struct err *flow_put_reusing(struct node *n, const struct bucket *b, struct str name,
                                        const struct flow_put_options *o,
                                        const struct flow_origin *origin, struct arena *a,
                                        struct obj_meta *ret_meta, bool *ret_done);
/* Says that the bytes of a put are those of `origin`, which other holders may have. Borrowed until the end; null is fine. */
void flow_put_set_origin(struct flow_put *p, const struct flow_origin *origin);

#endif
