/* api/buckets/job_access.h (inside api): whether a request may start a job on the objects that its message selects.
 *
 * A policy may allow or deny a part of a bucket. A job is judged before it starts, for every name that it can touch: each
 * name of a list, or everything under a prefix or under the fixed start of a template. Workers. */
#ifndef ORLOP_API_BUCKETS_JOB_ACCESS_H
#define ORLOP_API_BUCKETS_JOB_ACCESS_H

#include "api/buckets/jobs.h"

struct selection;
/* The prefix by which a selection that was parsed from `text` is judged. INVALID_NAME. */
MUST_CHECK struct err *job_access_prefix_of(const struct selection *s, struct str text,
                                            struct str *ret);
/* These rights on the selected objects of the request's bucket. FORBIDDEN, or what is wrong with the selection. */
MUST_CHECK struct err *job_access_source(struct api_req *r, uint64_t bits);
/* The right to write their copies to this bucket, and to delete there if the options ask for that. FORBIDDEN. */
MUST_CHECK struct err *job_access_copies(struct api_req *r, const struct bck *to, const struct job_copy_options *o);

#endif
