/* flow/replica/ranges.h (inside flow): reads ranges of a version from whichever other target has them.
 *
 * The target that is asked neither repairs nor asks a third one, so damaged copies never wait for each other.
 * Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_RANGES_H
#define ORLOP_FLOW_REPLICA_RANGES_H

#include "flow/replica/calls.h"
#include "net/rpc.h"

/* See chunk_hooks.fetch. */
MUST_CHECK struct err *flow__fetch_range(void *node, const struct obj_key *key,
                                         const struct obj_meta *m, uint64_t offset, void *p,
                                         size_t n);
extern const struct rpc_route flow__range_routes[];

#endif
