/* flow/site/checkpoint.h: detects a site that runs on an old copy of its disks.
 *
 * About once a minute, the source records a time as `announced`, the replica records it as
 * `checkpoint`, and the source records it as `confirmed`. All three only grow, so confirmed <=
 * checkpoint <= announced holds unless a site was rolled back.
 *
 * A replica can also lose what it has received since the last checkpoint, but not without a
 * restart. So it records its nodes' starts with each checkpoint. Threads: any that may block. */
#ifndef ORLOP_FLOW_SITE_CHECKPOINT_H
#define ORLOP_FLOW_SITE_CHECKPOINT_H

#include "flow/site/link.h"

/* Both take the histories of a source and of its replica. */
static inline bool site_source_is_old(const json_t *source, const json_t *replica)
{
        return site_number(source, "announced") < site_number(replica, "checkpoint");
}
static inline bool site_replica_is_old(const json_t *source, const json_t *replica)
{
        return site_number(replica, "checkpoint") < site_number(source, "confirmed");
}

/* Whether a promoted replica has everything that its source counts as sent. */
static inline bool site_replica_is_complete(const json_t *source, const json_t *replica)
{
        return !site_replica_is_old(source, replica) && !site_flag(replica, "restarted");
}

/* The error that tells the operator of an old source what to do. */
MUST_CHECK struct err *flow__old_source_error(void);
/* Starts a comparison if the replica is old or has restarted, and makes a new checkpoint if the
 * last is older than max_age_ns. INVALID: this source is old. */
MUST_CHECK struct err *flow__site_checkpoint(const struct site_link *l, int64_t max_age_ns);

#endif
