/* jobs/core/supervisor.h (inside jobs/core): the jobs of a cluster: the thread that looks after
 * jobs with documents, and what it shares with those who answer other nodes. */
#ifndef ORLOP_JOBS_CORE_SUPERVISOR_H
#define ORLOP_JOBS_CORE_SUPERVISOR_H

#include "jobs/core/core.h"
#include "jobs/core/steps.h"
#include "net/rpc.h"
#include "os/background.h"

#define JOB_ROUTES_MAX 32
struct peers {
        struct jobs *js;
        struct rpc_client *rpc;
        atomic_bool ready; /* parts may run here */
        struct task task;  /* from jobs_begin() on */
        struct mutex lock; /* rank LEAF */
        struct list ends; /* lock: of told_end: parts that ended, as this node was told while it leads */
        unsigned nends;   /* lock */
        struct rpc_route routes[JOB_ROUTES_MAX + 1]; /* immutable once served */
        unsigned nroutes;
};
#define JOB_ENDS_MAX 65536
struct told_end {
        struct list link;
        char job[40];
        struct job_part_end end;
};

/* Makes the thread look at the state now. Any thread; null is fine. */
static inline void jobs__peers_wake(struct peers *p)
{
        if (p)
                task_wake(&p->task);
}
/* Ends the thread; null is fine. */
void jobs__peers_stop(struct peers *p);
/* Frees it; null is fine. */
void jobs__peers_free(struct peers *p);

/* Tells the leader how a part ended. UNAVAILABLE. */
MUST_CHECK struct err *jobs__tell_done(struct jobs *js, const struct snapshot *snap, const char *id,
                                       const struct job_part_end *end);
/* Keeps such an end, at the leader. */
MUST_CHECK struct err *jobs__keep_end(struct peers *p, struct str job,
                                      const struct job_part_end *end);
/* Adds the routes of the core and of all kinds (answer.c). */
MUST_CHECK struct err *jobs__routes(struct jobs *js, struct rpc_server *s);

#endif
