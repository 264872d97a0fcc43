/* jobs/kinds/transform.h (inside jobs): what etl-bck and etl-listrange do with one object. copy.c walks the objects.
 * Threads: those of a job. */
#ifndef ORLOP_JOBS_KINDS_TRANSFORM_H
#define ORLOP_JOBS_KINDS_TRANSFORM_H

#include "etl/etl.h"
#include "jobs/core/walk.h"

struct transform_report;
/* One attempt of a target's part. Immutable once it has begun. */
struct transform {
        struct job *job;
        const struct job_plan *plan;
        struct etl_pace pace;
        uint64_t identity; /* of all that decides what a result is */
        struct transform_report *report;
};
/* Waits until the ETLs are ready here, and sets as many threads in the walk as keep their workers busy. */
MUST_CHECK struct err *transform_begin(struct transform *t, struct job *j, const struct job_plan *p,
                                       struct job_walk *walk);
/* Stores the result of an object, unless it is up to date or dropped, and counts it. `to` is null for a dry run.
 * INVALID: the failure is this object's. */
MUST_CHECK struct err *transform_object(const struct transform *t, const struct bucket *from,
                                        struct str name, const struct bucket *to,
                                        struct str to_name);
/* Adds an object to the job's list of failures. */
MUST_CHECK struct err *transform_failed(const struct transform *t, struct str name,
                                        const struct err *e);

#endif
