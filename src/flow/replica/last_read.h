/* flow/replica/last_read.h: when an object was last read at its other holders. Threads: workers.
 *
 * A holder that answers a read (read/alone.h) stores the access time only in its own record. The owner
 * must therefore ask the holders before it evicts the object. */
#ifndef ORLOP_FLOW_REPLICA_LAST_READ_H
#define ORLOP_FLOW_REPLICA_LAST_READ_H

#include "flow/flow.h"
#include "net/rpc.h"

/* Raises *read_ns to the latest time at which another holder may have served the object. Fails if
 * a holder does not respond. */
MUST_CHECK struct err *flow_last_read_at_holders(struct node *n, const struct bucket *b,
                                                 struct str name, int64_t *read_ns);

/* ---- inside flow ---- */

/* The route that a holder answers with. */
MUST_CHECK struct err *flow__last_read_serve(struct rpc_req *rq);

#endif
