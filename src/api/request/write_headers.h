/* api/request/write_headers.h (inside api): headers that Orlop does not implement, and that a write must not ignore.
 *
 * Both APIs ignore unknown headers. These are the exceptions: ignoring one would store wrong data, or break a condition
 * or a protection. Any thread. Errors: NOT_IMPLEMENTED, with a text that names the header. */
#ifndef ORLOP_API_REQUEST_WRITE_HEADERS_H
#define ORLOP_API_REQUEST_WRITE_HEADERS_H

#include "net/http.h"

enum { OBEYS_IF_MATCH = 1, OBEYS_IF_NONE_MATCH = 2, OBEYS_ETAGS = 3 };

/* Refuses a request whose data is in the client's memory instead of its body. */
MUST_CHECK struct err *api__refuse_rdma(const struct http_head *h);
/* Refuses a Content-Range that says that the body is only a piece of the object. */
MUST_CHECK struct err *api__refuse_partial_put(const struct http_head *h);
/* Whether it has If-Match or If-None-Match, even an empty one. */
bool api__is_conditional(const struct http_head *h);
/* Refuses the conditions of HTTP that the operation does not obey. */
MUST_CHECK struct err *api__refuse_conditions(const struct http_head *h, unsigned obeyed);
/* Refuses, in a native write, the headers of S3 that change what a write does. */
MUST_CHECK struct err *api__refuse_s3_headers(const struct http_head *h);

#endif
