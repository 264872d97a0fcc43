/* jobs/core/name_docs.h (inside jobs/core): a list of names that is too long for the job's document,
 * as documents "job-names/<id>/<number>". Any target can then take over any name. Workers. */
#ifndef ORLOP_JOBS_CORE_NAME_DOCS_H
#define ORLOP_JOBS_CORE_NAME_DOCS_H

#include "jobs/core/plan.h"

/* Whether the cluster metadata has room for the plan's names. */
bool jobs__names_fit(struct jobs *js, const struct job_plan *p);
/* Stores them, after the job's document. */
MUST_CHECK struct err *jobs__names_store(struct jobs *js, const struct job_plan *p);
/* Sets p->names if they are stored and not loaded yet. UNAVAILABLE: some have not arrived. */
MUST_CHECK struct err *jobs__names_load(struct jobs *js, struct job_plan *p);
/* Removes the lists of jobs that have ended. At the primary. */
MUST_CHECK struct err *jobs__names_trim(struct jobs *js);

#endif
