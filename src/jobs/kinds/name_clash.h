/* jobs/kinds/name_clash.h (inside jobs): finds sources that new extensions give the same name, such as a.png and a.jpg
 * with png=jpg. Each target decides from the source alone, so the outcome does not depend on the order of the work.
 * Threads: those of a job. */
#ifndef ORLOP_JOBS_KINDS_NAME_CLASH_H
#define ORLOP_JOBS_KINDS_NAME_CLASH_H

#include "jobs/core/job.h"
#include "jobs/core/plan.h"

/* INVALID if another object that the job selects gets the same name as this one. */
MUST_CHECK struct err *job__check_name_clash(struct job *j, const struct job_plan *p,
                                             const struct bucket *from, struct str name);

#endif
