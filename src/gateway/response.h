/* gateway/response.h (inside gateway): makes a client's response from a node's. Threads: workers. */
#ifndef ORLOP_GATEWAY_RESPONSE_H
#define ORLOP_GATEWAY_RESPONSE_H

#include "gateway/call.h"

/* Copies the status, and the headers that are meant for the client. */
void gateway__pass_head(struct gateway_req *r, const struct gateway_call *c);
/* Passes the whole response on as it arrives. It takes *c. */
MUST_CHECK struct err *gateway__pass_response(struct gateway_req *r, struct gateway_call **c);
/* Forwards the request without using the cache, and passes the response on. */
MUST_CHECK struct err *gateway__pass_through(struct gateway_req *r);

/* Takes e. If the data has failed after a good first response, but before the client got a byte, it
 * passes the request through instead. */
MUST_CHECK struct err *gateway__start_over_if(struct gateway_req *r, struct err *e);

#endif
