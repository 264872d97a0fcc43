/* flow/object/upload.h (inside flow): a multipart upload, whether it is replicated or stored on this target alone.
 * Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_UPLOAD_H
#define ORLOP_FLOW_OBJECT_UPLOAD_H

#include "flow/object/upload_list.h"
#include "flow/object/upload_records.h"
#include "flow/write/writer.h"

struct upload {
        struct node *node;
        struct obj_key key; /* of the future object */
        struct str custom;  /* its pairs */
        bool replicated;
        struct upload_record record; /* if it is replicated; else: */
        struct str id;               /* the store's */
};
static inline void flow__upload_forget(struct upload *u)
{
        flow__upload_close(&u->record);
}
#define AUTO_FOUND __attribute__((cleanup(flow__upload_forget)))
/* The store's ID of an upload whose parts are here. NOT_OWNER, and as flow_upload_missing(). */
MUST_CHECK struct err *flow__own_upload(struct node *n, struct str id, struct str *ret);
/* As flow_uploads_each(), for either kind. */
MUST_CHECK struct err *flow__unfinished_each(struct node *n, const struct bucket *b,
                                             enum upload_kind kind, enum upload_scope scope,
                                             upload_visit_fn *visit, void *arg);
/* Finds it. `exclusive` is as for flow__upload_open(). *ret must be forgotten in any case. UPLOAD_NOT_FOUND, NOT_OWNER. */
MUST_CHECK struct err *flow__upload_find(struct node *n, const struct bucket *b, struct str name, struct str id, bool exclusive,
                                         struct arena *a, struct upload *ret);
/* Describes it. The result borrows the name and the ID. Errors as above. */
MUST_CHECK struct err *flow__upload_info(struct node *n, const struct bucket *b, struct str name,
                                         struct str id, struct arena *a, struct upload_info *ret);
/* Lists its parts with their stored sizes. Only a replicated upload has `rows`. */
MUST_CHECK struct err *flow__upload_stored_parts(const struct upload *u, struct arena *a, struct upload_parts *ret);
/* Removes it with its parts. */
MUST_CHECK struct err *flow__upload_drop(const struct upload *u);
/* Gives `p` the writer for a part or piece of a replicated upload. `size` is as stored, or -1.
 * After an error the caller aborts `p`. */
MUST_CHECK struct err *flow__part_begin(const struct upload_record *u, const struct bucket *b, struct str name, unsigned number,
                                        int64_t size, const struct write_plan *plan, struct flow_part *p);

#endif
