/* api/s3/body.h (inside api): the body of a request, decoded and checked. Workers. */
#ifndef ORLOP_API_S3_BODY_H
#define ORLOP_API_S3_BODY_H

#include "api/s3/request.h"
#include "base/lend.h"
#include "base/stream.h"
#include "s3/seal.h"

#define S3_STEP ((size_t)256 * 1024) /* bytes that are handled at once */

/* Whether it brings a content, which may come slowly; a browser's form is read otherwise. */
bool s3_is_upload(const struct s3_req *q);
/* The next bytes of the content; *ret_n 0 at its end, when all that was promised about it was
 * true. */
MUST_CHECK struct err *s3_read(struct s3_req *q, void *p, size_t n, size_t *ret_n);
/* The whole body, in the arena; p is never null. MaxMessageLengthExceeded above max. */
MUST_CHECK struct err *s3_read_all(struct s3_req *q, size_t max, struct str *ret);
/* After the last byte (e null) or the first error: ends what the sink was for, and answers, or
 * returns an error. Takes e. */
typedef struct err *s3_taken_fn(struct s3_req *q, void *arg, struct err *e);
/* The last act of a handler: hands the content to take(), piece by piece on workers, as it comes;
 * then taken(), once. What it returns is the outcome, or that the rest is to come (r->take is set).
 * arg outlives the handler. */
MUST_CHECK struct err *s3_take_body(struct s3_req *q, sink_fn *take, s3_taken_fn *taken,
                                    void *arg);
/* Directly before s3_take_body(): calls http_req_borrow(), if the body needs no decoding. */
void s3_body_into(struct s3_req *q, lend_fn *lend, void *lender);

#endif
