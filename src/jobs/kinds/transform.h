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
        uint64_t etl;      /* etl_origin.etl of its results */
        struct transform_report *report;
};
/* Whether the job writes to its destination, or is a dry run that looks at it. */
static inline bool transform_has_destination(const struct job_plan *p)
{
        return !p->copy.dry_run || (p->copy.transform.compares && p->to_bid != 0);
}
/* Whether the job's prefix and patterns select a source of this name. */
bool transform_selects(const struct job_plan *p, struct str name);
/* Whether only the job's patterns keep it from selecting this name. */
bool transform_excludes(const struct job_plan *p, struct str name);
/* Waits until the ETLs are ready here, and sets as many threads in the walk as keep their workers busy. */
MUST_CHECK struct err *transform_begin(struct transform *t, struct job *j, const struct job_plan *p,
                                       struct job_walk *walk);
/* Stores the result of an object, unless it is up to date or dropped, and counts it. `to` is null without a destination.
 * INVALID: the failure is this object's. */
MUST_CHECK struct err *transform_object(const struct transform *t, const struct bucket *from,
                                        struct str name, const struct bucket *to,
                                        struct str to_name);
/* Adds an object to the job's list of failures. */
MUST_CHECK struct err *transform_failed(const struct transform *t, struct str name,
                                        const struct err *e);
/* Whether a source still has this version, has no result under this job's name for it, and makes the
 * transformer fail. Nothing is stored or counted. */
MUST_CHECK struct err *transform_fails_unchanged(const struct transform *t,
                                                 const struct bucket *from, struct str name,
                                                 uint64_t version, const struct bucket *to,
                                                 bool *ret);

#endif
