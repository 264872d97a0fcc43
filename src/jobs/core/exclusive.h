/* jobs/core/exclusive.h (inside jobs): lets a job of the class JOB_MOVES_ALONE start on this node
 * although jobs of the class JOB_WALKS are running. Threads: any that may block. */
#ifndef ORLOP_JOBS_CORE_EXCLUSIVE_H
#define ORLOP_JOBS_CORE_EXCLUSIVE_H

#include "jobs/core/jobs.h"
#include "os/backoff.h"
#include "os/thread.h"

/* The state of the automatic starts of such a job. */
struct job_retry {
        struct mutex starting; /* RANK_ANY: held while a thread decides on a start */
        struct mutex lock;     /* RANK_LEAF: guards the members below */
        struct backoff backoff;
        int64_t not_before_ns; /* clock_mono */
        char error[256];       /* of the last run; empty if that has not failed */
        bool lacks_space;
        uint64_t least_avail; /* the least free space since the run has failed */
        int64_t space_limit;  /* space.out_of_space at that time */
};
/* This node's. */
struct job_retry *jobs__retry(struct jobs *js);

/* Refuses new walks on behalf of `kind`, and asks the running walks to pause. Walks that cannot
 * resume are aborted with `why`. Returns whether all walks have paused or ended. */
bool jobs__hold_walks(struct jobs *js, const struct job_kind *kind, const char *why);
/* Admits walks again, except while the exclusive job runs. */
void jobs__release_walks(struct jobs *js);
/* For a part between two attempts: whether it must wait for an exclusive job. */
bool job__pauses(struct job *j);
/* Whether a job of this kind runs here. ret_id gets its ID. */
bool jobs__runs_here(struct jobs *js, const struct job_kind *kind, char ret_id[static 40]);
/* As jobs_abort() of one job, which another run will replace. */
void jobs__supersede(struct jobs *js, const char *id, const char *why);
/* Whether a client has stopped the job. A shutdown and jobs__supersede() do not count. */
bool job__was_stopped(struct job *j);

#endif
