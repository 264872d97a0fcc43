/* flow/replica/extend.h (inside flow): a holder stages an append from its own copy and the added bytes
 * (docs/format/replica.md#large-objects). Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_EXTEND_H
#define ORLOP_FLOW_REPLICA_EXTEND_H

#include "flow/own/addition.h"

extern const struct rpc_route flow__extend_routes[];

#endif
