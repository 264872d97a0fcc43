/* api/buckets/job_rights.h (inside api): a job belongs to the user who started it, and stops when they lose a
 * permission that it required. It also stops when a bucket's property `access` refuses its changes.
 *
 * The request that starts a job stores who asked and what they were allowed, as the document "job-rights/<id>"
 * (docs/design/access.md). Once a second, a task of the primary asks those questions again. */
#ifndef ORLOP_API_BUCKETS_JOB_RIGHTS_H
#define ORLOP_API_BUCKETS_JOB_RIGHTS_H

#include "api/request/request.h"
#include "jobs/core/jobs.h"

/* Starts the task a->job_rights. */
MUST_CHECK struct err *job_rights_start(struct api *a);
/* Makes the task judge the jobs at once. */
void job_rights_wake(struct api *a);
/* Stores the document of the job that this request has started. A failure is logged, because the job runs already. Workers. */
void job_rights_record(struct api_req *r, const char *id);
/* Whether the requester started this job. A key or session with fewer permissions than its user owns the jobs that were
 * started with the same limit and role. It owns the user's other jobs while they run, if it could have started them. Workers. */
bool job_rights_is_own(struct api_req *r, const struct job_snap *job);
/* Sets q->id to the IDs of the requester's own jobs that match q. An administrator's query stays as it is.
 * FORBIDDEN: there are none. Workers. */
MUST_CHECK struct err *job_rights_narrow(struct api_req *r, struct job_query *q);

#endif
