/* flow/replica/access_times.h (inside flow): gives an object's access time to all of its holders.
 *
 * Any holder may answer a read, a HEAD or a listing. So the first read of a day is reported to the
 * other holders, in the background (docs/design/store.md). */
#ifndef ORLOP_FLOW_REPLICA_ACCESS_TIMES_H
#define ORLOP_FLOW_REPLICA_ACCESS_TIMES_H

#include "flow/flow.h"
#include "net/rpc.h"

#define ACCESS_TIMES_PATH "/data/replica/reads"

/* One step of the task, on a target. `backlog` belongs to the task. It retains the reads that a
 * holder may have missed, until all targets are up and the rebalance is complete. */
MUST_CHECK struct err *flow__share_access_times(struct node *n, struct buf *backlog);
/* The route by which a holder receives a list of reads. */
MUST_CHECK struct err *flow__access_times_serve(struct rpc_req *rq);

#endif
