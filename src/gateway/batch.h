/* gateway/batch.h (inside gateway): a get-batch request at a gateway with a cache. Threads: workers. */
#ifndef ORLOP_GATEWAY_BATCH_H
#define ORLOP_GATEWAY_BATCH_H

#include "gateway/request.h"

/* Makes the response, with cached items as far as the node confirms their versions. */
MUST_CHECK struct err *gateway__batch(struct gateway_req *r);

#endif
