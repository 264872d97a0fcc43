/* jobs/kinds/empty_objects.h (inside jobs): the removal of empty objects by cleanup-store
 * (`ais storage cleanup --rm-zero-size`). A cloud bucket loses only its cached copies. */
#ifndef ORLOP_JOBS_KINDS_EMPTY_OBJECTS_H
#define ORLOP_JOBS_KINDS_EMPTY_OBJECTS_H

#include "jobs/core/plan.h"

/* Starts a cleanup that also removes the empty objects of the named buckets, or of all. */
MUST_CHECK struct err *job__start_removing_empty(struct jobs *js, const struct job_start_args *a,
                                                 char ret_id[static 40]);
/* If the plan asks for it, removes those that were not used within space.dont_cleanup_time. */
MUST_CHECK struct err *job__remove_empty(struct job *j, const struct job_plan *p);

#endif
