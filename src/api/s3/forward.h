/* api/s3/forward.h (inside api): uploads whose body is still to come, and which may have to go to a new owner.
 * Like s3_take_body(), the functions that take a body are the last act of their caller. Threads: workers. */
#ifndef ORLOP_API_S3_FORWARD_H
#define ORLOP_API_S3_FORWARD_H

#include "api/s3/request.h"
#include "net/rpc.h"

/* Routes a request whose body has arrived. */
typedef struct err *s3_route_fn(struct s3_req *q);

/* Receives a short body into memory, and then routes the request again. */
MUST_CHECK struct err *s3_gather_body(struct s3_req *q, s3_route_fn *route);
/* The same for a body of any size, at its owner. Without space for a copy, the handler takes the body directly. */
MUST_CHECK struct err *s3_hold_body(struct s3_req *q, s3_route_fn *route);
/* Sends the body to a call that rpc_begin() has begun, as it arrives. If the peer is known not to have stored it, the
 * request is routed again with a copy of the body. Takes the call. */
MUST_CHECK struct err *s3_forward_body(struct s3_req *q, const struct rpc_peer *peer,
                                       struct http_reply *call, s3_route_fn *route);
/* Makes a body that this node has received readable from its start, under these rules. */
void s3_rewind_body(struct s3_req *q, const struct s3_body_rules *rules);
/* Takes e, the error of a write whose peer may have received all of it. */
MUST_CHECK struct err *s3_unknown_outcome(struct err *e, const struct rpc_peer *peer);

#endif
