/* net/http_many.h: for a client that talks to many servers at once. Threads: any that may block. */
#ifndef ORLOP_NET_HTTP_MANY_H
#define ORLOP_NET_HTTP_MANY_H

#include "net/http_client.h"

/* Changes the number of idle connections that the client keeps, but never to less than its options say. */
void http_client_keep(struct http_client *c, unsigned idle);

/* The first half of http_client_send(), for a GET without a body. One thread can start requests to several servers,
 * which then work at the same time. *ret may only be awaited or closed. */
MUST_CHECK struct err *http_client_start(struct http_client *c,
                                         const struct http_client_request *rq,
                                         struct http_reply **ret);
/* The second half, with the same request. It takes over `started`, also on error. */
MUST_CHECK struct err *http_client_await(const struct http_client_request *rq,
                                         struct http_reply *started, struct http_reply **ret);

struct rpc_client;
struct rpc_peer;
struct rpc_request;
/* The same two halves of rpc_send(). */
MUST_CHECK struct err *rpc_start(struct rpc_client *c, const struct rpc_peer *peer,
                                 const struct rpc_request *rq, struct http_reply **ret);
/* See rpc_start(). */
MUST_CHECK struct err *rpc_await(struct rpc_client *c, const struct rpc_peer *peer,
                                 const struct rpc_request *rq, struct http_reply *started,
                                 struct http_reply **ret);

#endif
