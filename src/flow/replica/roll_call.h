/* flow/replica/roll_call.h: which targets respond, and which of them have lost a disk.
 *
 * The result does not depend on the bucket. Code that visits many buckets keeps one roll call for all of
 * them, so that it does not call every target for every bucket. Threads: one worker at a time. */
#ifndef ORLOP_FLOW_REPLICA_ROLL_CALL_H
#define ORLOP_FLOW_REPLICA_ROLL_CALL_H

#include "flow/flow.h"

struct replica_report;
/* All zero: nobody has been asked yet. */
struct roll_call {
        struct replica_report *reports; /* of the targets that responded; this node's is first */
        unsigned targets;
        bool doubtful; /* one of them is */
        int64_t expires_ns;
};
/* Asks all targets, unless the result is less than a second old. Every call with one roll call must pass
 * the same snapshot. `b` is any replicated bucket. */
MUST_CHECK struct err *flow__roll_call(struct node *n, const struct snapshot *s, const struct bucket *b,
                                       struct roll_call *roll);
/* Frees the result. */
void flow_roll_call_fini(struct roll_call *roll);
#define AUTO_ROLL_CALL __attribute__((cleanup(flow_roll_call_fini)))

#endif
