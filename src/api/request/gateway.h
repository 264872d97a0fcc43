/* api/request/gateway.h (inside api): what is different about requests at a gateway, and about those that come from one.
 * Threads: workers. */
#ifndef ORLOP_API_REQUEST_GATEWAY_H
#define ORLOP_API_REQUEST_GATEWAY_H

#include "api/request/request.h"

/* At a gateway, it waits until the cluster metadata is current, so that the request is judged as any node would judge it.
 * A client on loopback gets the address of the gateway's host.
 * It precedes the request's snapshot. Elsewhere it does nothing. UNAVAILABLE. */
MUST_CHECK struct err *api__gateway_admit(struct api *a, struct http_req *rq);
/* Whether the request is one that this node, being a gateway, passes to a proxy. */
bool api__gateway_passes(const struct api_req *r, struct str resource);
/* FORBIDDEN if the request comes from a gateway, and administers the cluster. After its message has been read. */
MUST_CHECK struct err *api__check_from_gateway(const struct api_req *r, struct str resource);

#define GATEWAY_BATCH_CALL "/cluster/gateway/batch"
/* At a gateway: counts a batch for a target's job, and replaces `id` by that job's, which clients can
 * wait for. A batch does not fail for that, so `id` stays if the target does not respond. */
void api__gateway_batch_job(const struct api_req *r, uint64_t objects, uint64_t bytes,
                            char id[static 40]);

#endif
