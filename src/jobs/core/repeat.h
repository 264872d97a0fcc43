/* jobs/core/repeat.h: keeps a job that repeats its work from undoing what clients have written meanwhile.
 * Threads: those of a job. */
#ifndef ORLOP_JOBS_CORE_REPEAT_H
#define ORLOP_JOBS_CORE_REPEAT_H

#include "jobs/core/job.h"
#include "jobs/core/plan.h"

/* Sets *ret if the job may have stored this object before a target failed or restarted, and the object was
 * written after the job's start. The job must then leave it as it is. */
MUST_CHECK struct err *job__must_not_repeat(struct job *j, const struct job_plan *plan, const struct bucket *b,
                                            struct str name, bool *ret);

#endif
