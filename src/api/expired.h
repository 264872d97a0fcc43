/* api/expired.h: the primary's task that deletes expired join tokens, revocations and access keys
 * from the cluster metadata. */
#ifndef ORLOP_API_EXPIRED_H
#define ORLOP_API_EXPIRED_H

#include "cluster/control.h"
#include "os/background.h"

/* All zero at first. It ends with task_stop(). */
struct expired_sweep {
        struct task task;
        struct cluster *cluster;
        int64_t swept_ns; /* the task's: the date of the last sweep */
};
/* Starts the task. */
MUST_CHECK struct err *expired_sweep_start(struct expired_sweep *s, struct cluster *c);

#endif
