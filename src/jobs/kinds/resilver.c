/* jobs/kinds/resilver.c: resilver: moves every object of this node to the mountpath where it belongs. The store does the work
 * and is asked to stop between steps.
 *
 * A change of mountpaths starts one by itself, on the node that has them, in place of one that runs. Its document is the
 * leader's, so that a restart goes on with it; without a leader the part runs all the same. */
#define LOG_FOLDER "jobs"
#include "jobs/kinds/kinds.h"

#include <stdio.h>

#include "base/log.h"
#include "jobs/core/docs.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/random.h"

#define ID_LEN 10
#define STOP_WAIT_NS (10 * NS_PER_SEC)

static struct err *resilver(struct job *j, void *plan)
{
        struct job_so_far so_far = { .job = j };

        (void)plan;
        return store_resilver(job_node(j)->store, job__so_far, &so_far);
}

/* What was begun for other mountpaths is not worth to be finished. */
static struct err *stop_running(struct jobs *js, const struct snapshot *snap)
{
        struct job_query q = { .kind = STR("resilver"), .only_running = true };
        AUTO_ARENA struct arena a;
        struct job_snap *snaps, ended;
        unsigned n;

        arena_init(&a, 16 * 1024, 0);
        TRY(jobs_query(js, &q, &a, &snaps, &n));
        for (unsigned i = 0; i < n; i++) {
                struct job_doc d = { .state = JOB_DOC_ENDED, .changed_ns = date_now_ns() };
                struct job_query one = { .id = str_of(snaps[i].id) };

                TRY(jobs_abort(js, &one, "the mountpaths have changed"));
                TRY(jobs_wait(js, snaps[i].id, clock_mono_ns() + STOP_WAIT_NS, &ended));
                if (!jobs__has_peers(js) || job__plan_new(jobs__kind(js, "resilver"), &d.plan))
                        continue;
                str_copy(d.plan->id, sizeof(d.plan->id), str_of(snaps[i].id));
                str_copy(d.plan->node, sizeof(d.plan->node), str_of(snap->target->id));
                snprintf(d.abort_err, sizeof(d.abort_err), "%s", ended.abort_err);
                log_err(LOG_WARN, LOG_FOLDER, jobs__doc_put(js, &d), "resilver[%s]", snaps[i].id);
                job__doc_fini(&d);
        }
        return NULL;
}

struct err *jobs_resilver_of_change(struct jobs *js, const char *why)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(js)->cluster);
        struct job_doc d = { .state = JOB_DOC_RUNNING };
        struct job_plan *p;

        if (!jobs__node(js)->store || !config_bool(snap->config, "resilver.enabled"))
                return NULL;
        TRY(stop_running(js, snap));
        TRY(job__plan_new(jobs__kind(js, "resilver"), &p));
        random_id(p->id, ID_LEN);
        p->start_ns = date_now_ns();
        p->epoch = snap->placement.epoch;
        str_copy(p->node, sizeof(p->node), str_of(snap->target->id));
        snprintf(p->ctlmsg, sizeof(p->ctlmsg), "%s", why);
        d.plan = p;
        if (jobs__has_peers(js))
                log_err(LOG_WARN, LOG_FOLDER, jobs__doc_put(js, &d), "resilver[%s]", p->id);
        return jobs__start_part(js, p, false);
}

/* By name it works on one target, which must be named. */
static struct err *start(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        if (a->node.n == 0)
                return err_new(ERR_UNSUPPORTED, "cannot run resilver on all targets in the cluster "
                                                "- operation not supported");
        return jobs__start_plain(js, a, ret_id);
}

const struct job_work job_work_resilver = {
        .part = resilver, .start = start, .takes.node = true, .look = jobs_check_disks, .look_every_ns = NS_PER_SEC
};
