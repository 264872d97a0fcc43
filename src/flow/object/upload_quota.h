/* flow/object/upload_quota.h (inside flow): quotas for unfinished uploads and appends. Workers. */
#ifndef ORLOP_FLOW_OBJECT_UPLOAD_QUOTA_H
#define ORLOP_FLOW_OBJECT_UPLOAD_QUOTA_H

#include "flow/flow.h"
#include "net/rpc.h"

/* Counts a part or piece before it is kept. QUOTA. */
MUST_CHECK struct err *flow__upload_count(struct node *n, uint64_t bid, uint64_t size);

extern const struct rpc_route flow__upload_quota_routes[];

#endif
