/* flow/replica/failing.h: noticing a target that sends heartbeats but fails writes.
 * Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_FAILING_H
#define ORLOP_FLOW_REPLICA_FAILING_H

#include "flow/flow.h"

/* Takes the result of a write to another target, and returns it as flow__peer_err() does. A target
 * with a bad link (link.h) is reported to the primary. */
MUST_CHECK struct err *flow__write_result(struct node *n, struct err *e, const char *target);
/* The same for a step of a write whose success does not show yet that the target can commit. */
MUST_CHECK static inline struct err *flow__write_step(struct node *n, struct err *e, const char *target)
{
        return e != NULL ? flow__write_result(n, e, target) : NULL;
}
/* Whether this node has lately reported the target, which is still in service. */
bool flow_cannot_write_to(struct node *n, const char *target);

#endif
