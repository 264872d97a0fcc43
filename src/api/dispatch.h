/* api/dispatch.h (inside api): the members of the http_app that work with the whole of a request;
 * see net/server.h. */
#ifndef ORLOP_API_DISPATCH_H
#define ORLOP_API_DISPATCH_H

#include "api/request/request.h"

/* On a worker: the whole way of a request. */
void api__core_handle(void *ctx, struct http_req *rq, struct http_resp *rs);
/* Any thread: the wire's form for what the server itself refuses. */
void api__core_refuse(void *ctx, struct http_req *rq, struct http_resp *rs, enum err_code code, const char *why);
/* Runs a request that is ready (internal and caller set) from its target to its answer; on error rs
 * is not an answer yet. */
MUST_CHECK struct err *api__dispatch(struct api_req *r);

#endif
