/* flow/own/held.h: memory that this node holds for a client of another node (net/budget.h). Threads: workers. */
#ifndef ORLOP_FLOW_OWN_HELD_H
#define ORLOP_FLOW_OWN_HELD_H

#include "flow/flow.h"
#include "net/rpc.h"

/* Reserves what a response keeps for as long as its reader is slow. It counts for the client that the caller has named. */
MUST_CHECK struct err *flow_hold_for_peer(struct node *n, struct rpc_req *rq, struct str client,
                                          size_t bytes);
/* Reserves a long list before it is read, at `cost` bytes for each of its own. */
MUST_CHECK struct err *flow_reserve_list(struct node *n, struct rpc_req *rq, unsigned cost);

#endif
