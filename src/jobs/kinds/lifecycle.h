/* jobs/kinds/lifecycle.h: whether lifecycle rules are applied in time. Any thread. */
#ifndef ORLOP_JOBS_KINDS_LIFECYCLE_H
#define ORLOP_JOBS_KINDS_LIFECYCLE_H

#include "jobs/core/jobs.h"

/* The time since this target last applied the rules of all buckets without an error, at most since
 * its start. It is 0 while no bucket has rules. */
int64_t jobs_lifecycle_age_ns(void);
/* Whether that is more than a day. */
bool jobs_lifecycle_is_overdue(const struct node *n);

#endif
