/* flow/replica/extend.h (inside flow): a holder stages an append from its own copy and the added bytes
 * (docs/format/replica.md#large-objects). It requires feature level 11. Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_EXTEND_H
#define ORLOP_FLOW_REPLICA_EXTEND_H

#include "flow/own/addition.h"

/* Appends the target of the call. Its body is the new data after the first `keep` bytes, without the zeros. */
void flow__extend_target(struct buf *target, const struct flow_addition *x, uint64_t keep,
                         uint64_t ticket);
extern const struct rpc_route flow__extend_routes[];

#endif
