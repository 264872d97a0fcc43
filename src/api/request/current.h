/* api/request/current.h (inside api): keeps outdated cluster metadata from clients. Threads: workers. */
#ifndef ORLOP_API_REQUEST_CURRENT_H
#define ORLOP_API_REQUEST_CURRENT_H

#include "api/request/request.h"

/* Before a client's request is judged. UNAVAILABLE: this node or gateway has stopped applying changes. */
MUST_CHECK struct err *api__admit(struct api *a, struct http_req *rq);
/* Before a response that comes from the cluster metadata alone. Replaces r->snap. UNAVAILABLE. */
MUST_CHECK struct err *api__await_current(struct api_req *r);

#endif
