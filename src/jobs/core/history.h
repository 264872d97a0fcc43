/* jobs/core/history.h: the parts of finished jobs that their targets no longer report.
 *
 * A target remembers its parts only until it restarts. The document of a finished job therefore keeps each target's counts.
 * Workers. */
#ifndef ORLOP_JOBS_CORE_HISTORY_H
#define ORLOP_JOBS_CORE_HISTORY_H

#include "jobs/core/jobs.h"

/* Completes a result of jobs_query_all() for this query with the parts that only documents know. A target that is down or
 * has left gets an entry too. The new arrays are in the arena. */
MUST_CHECK struct err *jobs_add_history(struct jobs *js, const struct job_query *q, struct arena *a,
                                        struct job_target_snaps **all, unsigned *n);

struct job_plan;
/* On a node without a cluster port, runs the job's only part, and then stores its document. A job_fn. */
MUST_CHECK struct err *job__run_and_remember(struct job *j, void *plan);
/* Starts a job at such a node. Takes the plan, also on error. */
MUST_CHECK struct err *jobs__start_alone(struct jobs *js, struct job_plan *plan);

#endif
