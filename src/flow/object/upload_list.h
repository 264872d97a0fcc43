/* flow/object/upload_list.h: walks over the unfinished multipart uploads of a bucket.
 *
 * Their number has no limit, so a walk has one page of them in memory. They come in no order.
 * Threads: workers. Errors: the visitor's, and those of flow_list(). */
#ifndef ORLOP_FLOW_OBJECT_UPLOAD_LIST_H
#define ORLOP_FLOW_OBJECT_UPLOAD_LIST_H

#include "flow/flow.h"
#include "store/upload/list.h"

enum upload_scope {
        UPLOADS_LOCAL,      /* those of this target that are not replicated */
        UPLOADS_OWNED,      /* the local ones, and the replicated ones that this target owns */
        UPLOADS_REPLICATED, /* those of all targets, at any node */
};

/* NOT_OWNER: the scope requires a target, and this node is none. */
MUST_CHECK struct err *flow_uploads_each(struct node *n, const struct bucket *b,
                                         enum upload_scope scope, upload_visit_fn *visit,
                                         void *arg);
/* The same for the appends that have not been flushed. flow_upload_parts() and flow_upload_abort() accept their IDs. */
MUST_CHECK struct err *flow_appends_each(struct node *n, const struct bucket *b,
                                         enum upload_scope scope, upload_visit_fn *visit,
                                         void *arg);

#endif
