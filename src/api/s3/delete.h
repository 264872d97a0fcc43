/* api/s3/delete.h (inside api): one delete of the S3 API. Threads: workers. */
#ifndef ORLOP_API_S3_DELETE_H
#define ORLOP_API_S3_DELETE_H

#include "api/s3/ask.h"

/* Deletes an object or a version that this node owns. A missing one is no error. */
MUST_CHECK struct err *s3_delete_here(struct s3_req *q, struct s3_deletion *d);
struct s3_delete_entry;
/* Whether a delete has no version and no condition. */
bool s3_delete_fits_page(const struct s3_deletion *d);
/* Makes at most FLOW_PAGE_MAX such deletes of different keys together. Those that it leaves out stay pending. */
void s3_delete_page(const struct s3_req *q, struct s3_delete_entry *const *entries, unsigned count);

#endif
