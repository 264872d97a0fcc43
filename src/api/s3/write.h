/* api/s3/write.h (inside api): what puts and copies have in common. Workers. */
#ifndef ORLOP_API_S3_WRITE_H
#define ORLOP_API_S3_WRITE_H

#include "api/s3/request.h"

/* Refuses the headers that this operation neither obeys nor may ignore (request/write_headers.h). Any thread. */
MUST_CHECK struct err *s3_check_write_headers(struct s3_req *q);
/* What If-Match and If-None-Match ask of a write. PreconditionFailed, NoSuchKey. */
MUST_CHECK struct err *s3_write_condition(struct s3_req *q, struct obj_cond *ret);
/* Judges COND_ABSENT, which s3_write_condition() leaves to the commit, ahead of long work. PreconditionFailed. */
MUST_CHECK struct err *s3_check_absent(struct s3_req *q, const struct obj_cond *cond);
/* Takes the result of a write. Its condition also fails after a change of tags or ACL, which keeps the ETag: that is 409, not 412. */
MUST_CHECK struct err *s3_write_conflict(struct s3_req *q, struct err *e);
/* Takes bytes of a content: a sink_fn over a struct flow_put. */
struct err *s3_put_write(void *put, const void *p, size_t n);
/* Takes the outcome of a commit, and returns that of the request. It cannot turn an error into success. */
typedef struct err *s3_committed_fn(struct s3_req *q, struct err *e);
/* Stores the request's body as the object, on a condition. committed may be null. */
MUST_CHECK struct err *s3_put_if(struct s3_req *q, const struct obj_cond *cond, s3_committed_fn *committed);

#endif
