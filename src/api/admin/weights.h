/* api/admin/weights.h (inside api): requests that change the weights of targets and disks. Threads: workers. */
#ifndef ORLOP_API_ADMIN_WEIGHTS_H
#define ORLOP_API_ADMIN_WEIGHTS_H

#include "api/request/request.h"

/* PUT /v1/cluster "set-placement-weights": {weights: {ID: "N"}, uuid, version}. Responds with the ID of the rebalance, if any. */
MUST_CHECK struct err *api__weights_set(struct api_req *r);
/* PUT /v1/cluster "weigh-by-size": measures all disks and targets. Responds in the same way. */
MUST_CHECK struct err *api__weigh_by_size(struct api_req *r);
/* POST /v1/orlop "weigh-disks": measures the disks of this node. Responds with their total size. */
MUST_CHECK struct err *api__weigh_disks(struct api_req *r);

#endif
