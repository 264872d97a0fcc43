/* gateway/forward.h (inside gateway): gets the cluster's response to a client's request, from
 * whichever node can give it. Threads: workers. */
#ifndef ORLOP_GATEWAY_FORWARD_H
#define ORLOP_GATEWAY_FORWARD_H

#include "gateway/call.h"

/* Sends the request with these further header lines. A response of any status is a success.
 * UNAVAILABLE, CANCELLED, and the errors of reading the client's body. */
MUST_CHECK struct err *gateway__forward(struct gateway_req *r, struct str lines,
                                        struct gateway_call **ret);
/* Repeats a read that has succeeded before, for more of its bytes. It waits out a failover or a rate
 * limit. A response with an error status is UNAVAILABLE. */
MUST_CHECK struct err *gateway__forward_again(struct gateway_req *r, struct str lines,
                                              struct gateway_call **ret);

#endif
