/* jobs/core/refresh.h (inside jobs): resumes jobs that have no document (JOB_ASKED). Their client
 * polls for the result, so the node that gets the request restarts the parts. Workers. */
#ifndef ORLOP_JOBS_CORE_REFRESH_H
#define ORLOP_JOBS_CORE_REFRESH_H

#include "jobs/core/kind.h"

/* Starts the parts that are missing or were run under other targets. Call it before collecting the
 * results, and pass *ret_epoch to jobs__is_fresh() afterwards. */
MUST_CHECK struct err *jobs__refresh(struct jobs *js, struct str id, uint64_t *ret_epoch);
/* Whether the collected results are those of the current targets. */
bool jobs__is_fresh(struct jobs *js, uint64_t epoch);

#endif
