/* cluster/date.h: keeps this process's date (os/date.h) in agreement with the voters' clocks. */
#ifndef ORLOP_CLUSTER_DATE_H
#define ORLOP_CLUSTER_DATE_H

#include "cluster/control.h"
#include "os/clock.h"

/* Once in a process, after cluster_open() and before the cluster port serves. */
MUST_CHECK struct err *cluster_date_start(struct cluster *c);
/* Before cluster_stop(). It is fine without a start. */
void cluster_date_stop(void);

/* A logical clock that leads the date by more than this was moved by a wrong clock. */
#define CLUSTER_LEAD_NS (60 * NS_PER_SEC)
/* A document {"time": NS}. Within seconds, the cluster's logical clock is at least that. */
#define CLUSTER_FLOOR_DOC "clock/floor"
/* A standalone node has no ceiling, so its logical clock resumes at its store's last timestamp. */
void cluster_time_resume(struct cluster *c, uint64_t stamp);

struct cluster_date_status {
        int64_t skew_ns; /* by how much this machine's clock is ahead of the date */
        bool wrong;      /* that is more than clocks may differ */
        bool guessed;    /* no majority has agreed on a date since the start */
        int64_t jump_ns; /* the jump of the only voter's clock that is not trusted yet, or 0 */
        int64_t hold_ns; /* at that voter: the uptime until it is */
};
/* Any thread. */
struct cluster_date_status cluster_date_status(void);

/* At the primary: deletes the join tokens that expired before this date. */
MUST_CHECK struct err *cluster_join_tokens_sweep(struct cluster *c, int64_t before_ns);

#endif
