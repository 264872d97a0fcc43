/* jobs/core/disks.h (inside jobs): keeps a job from reporting success without the objects of a disk
 * that is out of service. Listings leave out a disk that was disabled before it was emptied.
 * Threads: those of a job. */
#ifndef ORLOP_JOBS_CORE_DISKS_H
#define ORLOP_JOBS_CORE_DISKS_H

#include "jobs/core/kind.h"

/* CONFLICT if a disk of this node is out of service and may hold objects. */
MUST_CHECK struct err *job__check_disks(struct node *n);
/* Whether one disk can hold the only copy of an object of this bucket, which may be null. */
bool job__has_one_copy(const struct snapshot *s, const struct bucket *b);
/* Calls the kind's function, and notes an error if it may have missed objects of its source. */
MUST_CHECK struct err *job__run_with_disks(struct job *j, void *plan);

#endif
