/* flow/repair/single.h (inside flow): the rebalance of the buckets with one copy. Threads: workers. */
#ifndef ORLOP_FLOW_REPAIR_SINGLE_H
#define ORLOP_FLOW_REPAIR_SINGLE_H

#include "flow/repair/step.h"

/* Sends the objects that other targets own to them. It begins in the bucket of the step's position, behind the name
 * range.from, and ends with the last bucket. It notes no names that are left. CONFLICT: another epoch has begun. */
MUST_CHECK struct err *flow__single_step(struct repair_step *step);

#endif
