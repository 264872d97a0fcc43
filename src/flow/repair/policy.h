/* flow/repair/policy.h: when a repair begins, and what limits or blocks it. Threads: workers. */
#ifndef ORLOP_FLOW_REPAIR_POLICY_H
#define ORLOP_FLOW_REPAIR_POLICY_H

#include "flow/flow.h"

/* In how many nanoseconds the copies of a target that is down are replaced, or 0 if nothing is delayed
 * (`redundancy.repair_delay`). */
int64_t flow_repair_begins_in(struct node *n, const struct snapshot *s, const struct bucket *b);
/* The label of a failure domain that has several targets, all of which are down, or null. */
const char *flow_domain_down(const struct snapshot *s);
/* Whether this target takes only the repairs of last copies: such a domain is down, and a disk has reached `space.lowwm`. */
bool flow_repair_is_limited(struct node *n, const struct snapshot *s);
/* A bucket with objects that this target's last pass of the current rebalance could not put in place, or null. */
const struct bucket *flow_repair_stuck_in(struct node *n, const struct snapshot *s);
/* Whether this target has lost a disk, and replicated buckets are not restored on it yet. */
bool flow_awaits_replicas(struct node *n, const struct snapshot *s);

#endif
