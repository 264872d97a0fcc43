/* flow/replica/routes.h (inside flow): the routes that serve replica/calls.h, with the node as their
 * context. */
#ifndef ORLOP_FLOW_REPLICA_ROUTES_H
#define ORLOP_FLOW_REPLICA_ROUTES_H

#include "cluster/control.h"
#include "flow/flow.h"
#include "net/rpc.h"

/* Waits a moment for the epoch that a call names. Until it is here, an older owner could still write here. */
MUST_CHECK struct err *flow__await_epoch(struct node *n, uint64_t epoch);
/* Finds a replicated bucket under exactly that epoch. The caller unpins *ret_snapshot, also after an error. */
MUST_CHECK struct err *flow__enter_bucket(struct node *n, uint64_t epoch, uint64_t bid, const struct snapshot **ret_snapshot,
                                          const struct bucket **ret);

extern const struct rpc_route flow__replica_routes[];

#endif
