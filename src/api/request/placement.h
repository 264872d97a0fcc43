/* api/request/placement.h (inside api): tells a gateway without secrets where a bucket's objects are
 * (docs/format/gateway.md). Threads: any. */
#ifndef ORLOP_API_REQUEST_PLACEMENT_H
#define ORLOP_API_REQUEST_PLACEMENT_H

#include "api/request/request.h"

/* Whether the request says that it comes through such a gateway. Any client can say that. */
bool api__is_forwarded(const struct http_req *rq);
/* At the end of a request. If it was permitted to use an object, it adds what its gateway lacks. */
void api__tell_placement(const struct api_req *r);

#endif
