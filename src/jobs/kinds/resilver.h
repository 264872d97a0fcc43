/* jobs/kinds/resilver.h: what the health report says of this node's resilver. Threads: workers. */
#ifndef ORLOP_JOBS_KINDS_RESILVER_H
#define ORLOP_JOBS_KINDS_RESILVER_H

#include "jobs/core/jobs.h"

enum resilver_state {
        RESILVER_NOT_DUE,
        RESILVER_RUNS,
        RESILVER_WAITS,       /* for jobs to pause or end */
        RESILVER_DISABLED,    /* by resilver.enabled */
        RESILVER_LACKS_SPACE, /* the next run waits for more space */
        RESILVER_FAILED,      /* the next run follows after a pause */
};
/* ret_error gets the error of the last run, or "". */
enum resilver_state jobs_resilver_state(struct jobs *js, const struct snapshot *snap,
                                        char ret_error[static 256]);

#endif
