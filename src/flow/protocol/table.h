/* flow/protocol/table.h (inside flow): the choice of a bucket's protocol (own/protocol.h). Threads: workers. */
#ifndef ORLOP_FLOW_PROTOCOL_TABLE_H
#define ORLOP_FLOW_PROTOCOL_TABLE_H

#include "flow/own/protocol.h"

/* The row of a bucket of this snapshot. Loops may call it. The sub-modules below use flow_work.protocol_of. */
const struct flow_protocol *flow__protocol(const struct snapshot *s, const struct bucket *b);
/* The same for counting: a single target that is left may still have records whose data is in slices. */
const struct flow_protocol *flow__counting_protocol(const struct snapshot *s,
                                                    const struct bucket *b);
/* Starts the protocols' background work, and sets their members of flow_work. */
MUST_CHECK struct err *flow__protocols_start(struct node *n);
/* Stops that work. It need not have been started. */
void flow__protocols_stop(struct node *n);
/* Adds their calls to a server. */
MUST_CHECK struct err *flow__protocols_routes(struct node *n, struct rpc_server *s);

/* Replaces damaged data on this target: a copy or a slice. */
MUST_CHECK struct err *flow__protocol_repair(struct node *n, const struct snapshot *s,
                                             const struct obj_key *key);

#endif
