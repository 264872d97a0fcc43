/* jobs/core/outcome.h (inside jobs): corrects the targets' reports of a job by the job's document.
 *
 * Clients take a job for done when all reports say so. But a target that has failed gives no report, and only the
 * document knows that its part is missing. Any thread. */
#ifndef ORLOP_JOBS_CORE_OUTCOME_H
#define ORLOP_JOBS_CORE_OUTCOME_H

#include "jobs/core/jobs.h"

/* `all` has the responses of the n targets of `snap` to the query. If a job's reports look more complete or more
 * successful than its document, they get the document's state. */
MUST_CHECK struct err *jobs__add_outcomes(struct jobs *js, const struct snapshot *snap, const struct job_query *q,
                                          struct job_target_snaps *all, unsigned n);

#endif
