/* jobs/kinds/stale_results.h (inside jobs): finds and deletes the results of earlier ETL jobs that a job into an empty
 * destination would not write (docs/design/jobs.md).
 *
 * A result is stale if its source is gone, or has a result of another name now. Only its origin can prove that, so an
 * object that a client has written, changed or copied is never stale.
 * Threads: those of a job. */
#ifndef ORLOP_JOBS_KINDS_STALE_RESULTS_H
#define ORLOP_JOBS_KINDS_STALE_RESULTS_H

#include "etl/result.h"
#include "jobs/core/kind.h"
#include "jobs/kinds/transform.h"

/* Adds to the origin of a new result what a later job needs to find its ETL and its source. */
void stale_mark(const struct transform *t, struct str source, struct str result,
                struct etl_origin *o);
#define STALE_OWNED UINT64_C(1) /* this bit of etl_origin.etl: one of the ETLs has an owner */
/* Whether a result was written by ETLs with the names and owners of this job's. Earlier releases recorded neither, and
 * had no owners: their results must have this job's definitions and options. */
bool stale_is_by(const struct transform *t, const struct etl_origin *o);
/* Whether the result of this name and origin is stale. False if this job does not select its source. */
MUST_CHECK struct err *stale_check(const struct transform *t, const struct bucket *from,
                                   struct str name, const struct etl_origin *o, bool *ret);
/* Counts a stale result, and deletes it if the job was asked to and its ETL wrote it. */
MUST_CHECK struct err *stale_found(const struct transform *t, const struct bucket *to,
                                   struct str name, const struct etl_origin *o);
/* Deletes a result at any target, if it still has this origin. A dry run only lists it. */
MUST_CHECK struct err *stale_delete(const struct transform *t, const struct bucket *to,
                                    struct str name, const struct etl_origin *o);
/* Calls stale_found() for this target's stale results, except those whose names belong to other sources now. */
MUST_CHECK struct err *stale_sweep(struct transform *t);
/* The call by which stale_delete() reaches a result's owner. */
extern const struct job_route stale_routes[];

#endif
