/* api/buckets/job_rights.h (inside api): stops a job when the user who started it loses a permission that it required.
 *
 * The request that starts a job stores who asked and what they were allowed, as the document "job-rights/<id>"
 * (docs/design/access.md). Once a second, a task of the primary asks those questions again. */
#ifndef ORLOP_API_BUCKETS_JOB_RIGHTS_H
#define ORLOP_API_BUCKETS_JOB_RIGHTS_H

#include "api/request/request.h"

/* Starts the task a->job_rights. */
MUST_CHECK struct err *job_rights_start(struct api *a);
/* Stores the document of the job that this request has started. A failure is logged, because the job runs already. Workers. */
void job_rights_record(struct api_req *r, const char *id);

#endif
