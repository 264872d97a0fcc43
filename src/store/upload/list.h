/* store/upload/list.h: the unfinished multipart uploads and appends on this node's disks. Threads: workers. */
#ifndef ORLOP_STORE_UPLOAD_LIST_H
#define ORLOP_STORE_UPLOAD_LIST_H

#include "store/store.h"

/* Borrows one upload. No lock or scan is held, so it may abort the upload. An error ends the walk. */
typedef struct err *upload_visit_fn(void *arg, const struct upload_info *u);

/* Describes one upload. The result borrows the name and the ID, and its metadata is in the arena. UPLOAD_NOT_FOUND. */
MUST_CHECK struct err *store_upload_info(struct store *s, const struct obj_key *key, struct str id,
                                         struct arena *a, struct upload_info *ret);
/* Visits the uploads of a bucket in no order, with one page of them in memory. */
MUST_CHECK struct err *store_uploads_each(struct store *s, uint64_t bid, upload_visit_fn *visit,
                                          void *arg);
/* The same for appends. `created_ns` is the time of the last piece. */
MUST_CHECK struct err *store_appends_each(struct store *s, uint64_t bid, upload_visit_fn *visit,
                                          void *arg);
/* Describes the data of an append as one part. NOT_FOUND. */
MUST_CHECK struct err *store_append_info(struct store *s, const struct obj_key *key, struct str id,
                                         struct upload_part *ret);

#endif
