/* api/s3/cached.h (inside api): reads that an event loop answers (docs/design/network.md).
 *
 * The loop runs the same code as a worker, from the signature to the headers. Code on that path which would block returns
 * api__needs_worker() on a loop. After any error the loop forgets the request, and a worker starts it again. */
#ifndef ORLOP_API_S3_CACHED_H
#define ORLOP_API_S3_CACHED_H

#include "api/s3/request.h"

/* Whether the head of a request allows an attempt. */
bool s3_cached_wants(const struct http_req *rq);
/* If the parsed request reads an object that this node owns and can send without waiting, sets q->opened. */
bool s3_cached_open(struct s3_req *q);
/* Undoes an attempt that did not answer: the response, the object, the grant and the snapshot. */
void s3_cached_forget(struct s3_req *q);

#endif
