/* flow/object/append.h (inside flow): the steps of an append that links the object's files, for extension.c.
 * Threads: workers at the object's owner. */
#ifndef ORLOP_FLOW_OBJECT_APPEND_H
#define ORLOP_FLOW_OBJECT_APPEND_H

#include "flow/object/upload_records.h"

/* Begins an append whose first piece is the files of `old`. UNSUPPORTED: they cannot be linked.
 * Like the body of a PUT, it is exempt from the quota for unfinished uploads.
 * The caller closes *ret_upload, also after an error, and first removes it if `uploads` is set. */
MUST_CHECK struct err *flow__append_link(struct node *n, const struct bucket *b, struct str name,
                                         const struct flow_object *old,
                                         struct upload_record *ret_upload, struct flow_append *ret);
/* Makes the files of its pieces the object. The upload stays. UNSUPPORTED: nothing was done. */
MUST_CHECK struct err *flow__append_commit(struct node *n, const struct bucket *b, struct str name,
                                           struct str handle, const struct flow_put_options *o,
                                           struct arena *a, struct obj_meta *ret);

#endif
