/* flow/repair/peers.h (inside flow): what a pass asks the other targets about their own state (docs/format/replica.md).
 *
 * The responses decide only when something is repaired. A target that does not respond holds nothing up.
 * Threads: workers. */
#ifndef ORLOP_FLOW_REPAIR_PEERS_H
#define ORLOP_FLOW_REPAIR_PEERS_H

#include "flow/repair/step.h"
#include "net/rpc.h"

/* Waits until the other targets have repaired their last copies in this epoch too, at most until the deadline
 * (clock_mono). CANCELLED and CONFLICT are as in flow_rebalance_pass(). */
MUST_CHECK struct err *flow__await_last_copies(const struct repair_step *step, int64_t deadline);

/* Sets *ret to null, unless a failure domain is down. The caller free()s it. */
MUST_CHECK struct err *flow__space_limit_new(const struct snapshot *s, struct space_limit **ret);
/* Whether the target takes only last copies now (flow_repair_is_limited). Its response is cached for a second. */
bool flow__is_at_limit(const struct repair_step *step, const char *target);

extern const struct rpc_route flow__repair_routes[];

#endif
