/* api/request/body.h (inside api): contents and messages on their way from the client. */
#ifndef ORLOP_API_REQUEST_BODY_H
#define ORLOP_API_REQUEST_BODY_H

#include "api/request/request.h"
#include "base/stream.h"

/* Hands the request's body to take(), piece by piece, until its end or an error. Blocks for the
 * client. */
MUST_CHECK struct err *api__body_each(struct api_req *r,
                                      sink_fn *take,
                                      void *arg);
/* As a handler's last act: hands the request's body to take() as it comes, without holding a worker
 * while the client is slow; then, or when that failed (e, taken), end() does the rest of the
 * handler's work, and returns its outcome. */
MUST_CHECK struct err *
api__body_take(struct api_req *r, sink_fn *take,
               struct err *(*end)(struct api_req *r, void *arg, struct err *e), void *arg);
/* Takes the body after that call. Its argument is the request. A page calls it for its own requests. */
extern const struct http_sink api__body_sink;
/* A message that may come slowly is received before a worker is taken, if there is memory for it:
 * else OVERLOAD. Contents are left alone. */
MUST_CHECK struct err *api__hot_message(struct api *a, struct http_req *rq);
/* Whether an upload gets one of so many places. An eighth more exist for addresses that hold few, so that one address
 * cannot lock the others out. */
bool api__has_place(struct api_req *r, unsigned taken, unsigned places);

#endif
