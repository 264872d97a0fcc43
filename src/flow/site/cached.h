/* flow/site/cached.h (inside flow): a cluster can read the destination of its own replication as a
 * cloud bucket. That cache must not outlive an upload. Threads: any that may block. */
#ifndef ORLOP_FLOW_SITE_CACHED_H
#define ORLOP_FLOW_SITE_CACHED_H

#include "flow/site/link.h"
#include "net/rpc_fields.h"

/* Evicts a name from each S3 bucket of this cluster that has the destination's name. Call it after
 * the destination has changed, and before the name leaves the backlog. */
MUST_CHECK struct err *flow__site_evict(const struct site_link *l, struct str name);
/* POST /data/replication/evict, at the name's owner. */
MUST_CHECK struct err *flow__evict_serve(struct rpc_req *rq);
extern const struct rpc_spec flow__site_evict_spec;

#endif
