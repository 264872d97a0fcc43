/* api/buckets/etl_jobs.h (inside api): the counts and failures of a job that applies ETLs (docs/train/etl.md).
 * Threads: workers. */
#ifndef ORLOP_API_BUCKETS_ETL_JOBS_H
#define ORLOP_API_BUCKETS_ETL_JOBS_H

#include "api/route.h"

/* Whether the request is GET /v1/etl/_job/ID, which checks its own permissions. */
bool api__etl_asks_for_job(const struct api_req *r);
/* Responds to that request, for anyone who may list and read the job's source. */
MUST_CHECK struct err *api__etl_job(struct api_req *r);
/* Writes the members "obj_errors", with one page of the failures, and "job". It writes nothing, and *ret_known is
 * false, if no target has a report of this job. */
MUST_CHECK struct err *api__etl_job_write(struct api_req *r, struct str job, struct json_w *w,
                                          bool *ret_known);

#endif
