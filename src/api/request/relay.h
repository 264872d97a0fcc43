/* api/request/relay.h (inside api): requests of the native API that are relayed instead of redirected
 * (docs/format/gateway.md). A gateway relays all of them. A proxy does so for a client that cannot reach the targets.
 *
 * The node that relays has authorized the request. answer.c is the other end. Threads: workers, unless noted. */
#ifndef ORLOP_API_REQUEST_RELAY_H
#define ORLOP_API_REQUEST_RELAY_H

#include "api/request/request.h"

#define RELAY_MOUNT "/relay"

/* Whether this node relays the request. Loops too. */
enum api_relay api__relay_wanted(const struct snapshot *s, const struct http_req *rq);
/* Relays this request instead of redirecting it, because its target needs the client's token. */
void api__relay_with_token(struct api_req *r);
/* Has the object's owner, or the target that the request names, serve a request. `own` serves it if that is this node.
 * Otherwise `nearby` may serve it here, or returns NOT_OWNER. */
MUST_CHECK struct err *api__relay_object(struct api_req *r, api_handler_fn *own,
                                         api_handler_fn *nearby);
/* Has one target serve the request, as one for this raw path and query. */
MUST_CHECK struct err *api__relay_to(struct api_req *r, const struct cluster_node *target,
                                     struct str path);
/* At a gateway: has a proxy serve the request as if the client had sent it there. */
MUST_CHECK struct err *api__relay_proxy(struct api_req *r);

/* Whether a read of n bytes, which made `got` in all, ends a body of this length (-1: unknown). */
static inline bool api__ends_body(int64_t length, uint64_t got, size_t n)
{
        return length < 0 ? n == 0 : n > 0 && got == (uint64_t)length;
}

#endif
