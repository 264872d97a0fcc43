/* jobs/kinds/read_batch.h (inside jobs): reads small objects of the cluster's own buckets with one call to each target. */
#ifndef ORLOP_JOBS_KINDS_READ_BATCH_H
#define ORLOP_JOBS_KINDS_READ_BATCH_H

#include "jobs/kinds/read_ahead.h"

/* Gets an object with all of its bytes, or with NOT_FOUND. It may take o->err. */
typedef struct err *job_read_fn(void *arg, struct str name, struct job_ahead_object *o);
/* Passes the first *ret_done objects to fn, in order, and fails only if fn does. The caller opens the others singly:
 * the rest of the list, once a batch has a large object or fails. A remote bucket's objects would be cached. */
MUST_CHECK struct err *job__read_batches(struct node *n, const struct bucket *b,
                                         const struct str *names, unsigned count, job_read_fn *fn,
                                         void *arg, unsigned *ret_done);

#endif
