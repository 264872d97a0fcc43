/* flow/object/append_list.h (inside flow): shows unflushed appends as uploads, which can be listed and aborted.
 *
 * The ID of such an append is "append-" and an ID in the form of an upload's (docs/format/uploads.md).
 * No part can be added under it, and it cannot be completed. Threads: workers. Errors: as in upload.h. */
#ifndef ORLOP_FLOW_OBJECT_APPEND_LIST_H
#define ORLOP_FLOW_OBJECT_APPEND_LIST_H

#include "flow/object/upload.h"

#define APPEND_ID_PREFIX "append-"

static inline bool flow__names_append(struct str id)
{
        return str_starts(id, STR(APPEND_ID_PREFIX));
}

/* The ID without that prefix. It tells which target has the upload or append. */
static inline struct str flow__plain_upload_id(struct str id)
{
        return flow__names_append(id) ? str_skip(id, strlen(APPEND_ID_PREFIX)) : id;
}

/* Succeeds if the append exists. */
MUST_CHECK struct err *flow__append_exists(struct node *n, const struct bucket *b, struct str name,
                                           struct str id, struct arena *a);
/* Lists its pieces with their stored sizes. An append in one file has one piece. */
MUST_CHECK struct err *flow__append_pieces(struct node *n, const struct bucket *b, struct str name,
                                           struct str id, struct arena *a, struct upload_part **ret,
                                           unsigned *ret_n);
/* Deletes its pieces. Its client's next request gets NOT_FOUND. */
MUST_CHECK struct err *flow__append_drop(struct node *n, const struct bucket *b, struct str name,
                                         struct str id);

#endif
