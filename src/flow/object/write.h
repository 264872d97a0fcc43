/* flow/object/write.h (inside flow): writing what lies here as an object of whoever owns its
 * key. */
#ifndef ORLOP_FLOW_OBJECT_WRITE_H
#define ORLOP_FLOW_OBJECT_WRITE_H

#include "base/stream.h"
#include "flow/own/cause.h"
#include "flow/own/source.h"

/* A write's condition, with the rule for work that this thread repeats. */
static inline struct obj_cond flow__write_cond(const struct bucket *b, struct obj_cond cond)
{
        if (cond.kind != COND_STAMP && !bck_is_system(&b->bck))
                cond.since = flow_cause().since;
        return cond;
}
/* An ordinary write of this key by its owner, be it this node or another. ret may be null. */
MUST_CHECK struct err *flow__write_anywhere(struct node *n, const struct bucket *b, struct str name,
                                            const struct flow_put_options *o,
                                            const struct flow_source *source, struct flow_written *ret);
/* The same by this node, which owns the key: NOT_OWNER. */
MUST_CHECK struct err *flow__write_here(struct node *n, const struct bucket *b, struct str name,
                                        const struct flow_put_options *o,
                                        const struct flow_source *source, struct flow_written *ret);
/* Makes a write, whose key may be that of an older version, keep the born, has_id, mtime_ns and version of `as`, which is
 * borrowed until the end. It gets no default retention. The commit can fail with PRECONDITION (put_attrs.born). */
void flow__put_date(struct flow_put *p, const struct obj_meta *as);
/* Sets the same in the attributes of a write. attrs->keep is the bucket's before the call. */
void flow__date_attrs(struct str key, const struct obj_meta *as, struct put_attrs *attrs);
/* Appends to `ret` the tags and the ACL among the pairs `old`. A write that merges pairs drops them, but an append
 * keeps them. */
void flow__add_tags_and_acl(struct str old, struct buf *ret);

#endif
