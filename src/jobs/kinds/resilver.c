/* jobs/kinds/resilver.c: resilver: moves every object of this node to the mountpath where it
 * belongs. The store does the work, and remembers that a resilver is due (store/resilver.h).
 *
 * A change of mountpaths starts a resilver in place of one that runs. If that is not possible, or
 * the run ends early, look() starts the next one. Only a finished pass or an operator's stop ends
 * this. The job's document lets the primary refuse conflicting jobs; the part runs without one. */
#define LOG_FOLDER "jobs"
#include "jobs/kinds/resilver.h"

#include "base/log.h"
#include "jobs/core/docs.h"
#include "jobs/core/exclusive.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "jobs/core/shorten.h"
#include "jobs/kinds/kinds.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/random.h"
#include "store/resilver.h"

#define ID_LEN 10
#define STOP_WAIT_NS (10 * NS_PER_SEC)
#define RETRY_FIRST_NS NS_PER_SEC
#define RETRY_MAX_NS (600 * NS_PER_SEC) /* each run reads all records again */
#define MORE_SPACE_MAX ((uint64_t)1 << 30) /* so much free space more, or 1% of the disks, is worth a run */

/* ---- failed runs ---- */

static void forget_failure(struct job_retry *r)
{
        LOCK_SCOPE(&r->lock);
        r->backoff.failures = 0;
        r->error[0] = '\0';
}

static void note_failure(struct jobs *js, const struct err *e)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(js)->cluster);
        struct job_retry *r = jobs__retry(js);
        struct store_usage usage;

        store_usage(jobs__node(js)->store, &usage);
        LOCK_SCOPE(&r->lock);
        job__shorten_error(r->error, sizeof(r->error), e);
        r->backoff.first_ns = RETRY_FIRST_NS;
        r->backoff.max_ns = RETRY_MAX_NS;
        r->not_before_ns = clock_mono_ns() + backoff_next(&r->backoff);
        r->lacks_space = err_code(e) == ERR_NO_SPACE;
        r->least_avail = usage.avail;
        r->space_limit = config_int(snap->config, "space.out_of_space");
}

/* RESILVER_WAITS if the last run does not delay the next one. */
static enum resilver_state state_after_run(struct jobs *js, const struct snapshot *snap,
                                           char ret_error[static 256])
{
        struct job_retry *r = jobs__retry(js);
        struct store_usage usage;

        store_usage(jobs__node(js)->store, &usage);
        LOCK_SCOPE(&r->lock);
        memcpy(ret_error, r->error, sizeof(r->error));
        if (r->error[0] == '\0')
                return RESILVER_WAITS;
        r->least_avail = MIN(r->least_avail, usage.avail);
        bool has_more = usage.avail - r->least_avail >=
                                MIN((usage.used + usage.avail) / 100, MORE_SPACE_MAX) ||
                        config_int(snap->config, "space.out_of_space") > r->space_limit;
        if (r->lacks_space && !has_more)
                return RESILVER_LACKS_SPACE;
        return clock_mono_ns() < r->not_before_ns ? RESILVER_FAILED : RESILVER_WAITS;
}

enum resilver_state jobs_resilver_state(struct jobs *js, const struct snapshot *snap,
                                        char ret_error[static 256])
{
        ret_error[0] = '\0';
        if (jobs__runs_here(js, jobs__kind(js, "resilver"), (char[40]){ "" }))
                return RESILVER_RUNS;
        if (store_resilver_due(jobs__node(js)->store) == 0)
                return RESILVER_NOT_DUE;
        if (!config_bool(snap->config, "resilver.enabled"))
                return RESILVER_DISABLED;
        return state_after_run(js, snap, ret_error);
}

/* ---- the work ---- */

static struct err *resilver(struct job *j, void *plan)
{
        struct store *s = job_node(j)->store;
        struct job_so_far so_far = { .job = j };

        (void)plan;
        struct err *e = store_resilver_due(s) == 0 ? store_resilver_request(s) : NULL;
        uint64_t request = store_resilver_due(s);
        if (e == NULL)
                e = store_resilver(s, job__so_far, &so_far);
        /* Another run could not move corrupt objects either. */
        bool is_over = job__was_stopped(j) || err_code(e) == ERR_CORRUPT;
        if (e == NULL || is_over)
                forget_failure(jobs__retry(job__jobs(j)));
        else if (!job__aborted(j))
                note_failure(job__jobs(j), e);
        return is_over ? err_first(e, store_resilver_dismiss(s, request)) : e;
}

/* ---- automatic starts ---- */

static struct err *plan_for(struct jobs *js, const struct snapshot *snap, const char *why,
                            struct job_plan **ret)
{
        struct job_plan *p;

        TRY(job__plan_new(jobs__kind(js, "resilver"), &p));
        random_id(p->id, ID_LEN);
        p->start_ns = date_now_ns();
        p->epoch = snap->placement.epoch;
        str_copy(p->node, sizeof(p->node), str_of(snap->target->id));
        str_copy(p->ctlmsg, sizeof(p->ctlmsg), str_of(why));
        *ret = p;
        return NULL;
}

static bool hold_walks(struct jobs *js)
{
        return jobs__hold_walks(js, jobs__kind(js, "resilver"),
                                "a resilver is due after a change of disks: start this job again "
                                "when the resilver has finished");
}

/* Starts the part if a resilver is due and may run now. Only then *ret_doc gets a plan. */
static struct err *start_locked(struct jobs *js, const struct snapshot *snap, const char *why,
                                struct job_doc *ret_doc)
{
        struct job_plan *part;

        if (jobs_resilver_state(js, snap, (char[256]){ "" }) != RESILVER_WAITS) {
                jobs__release_walks(js);
                return NULL;
        }
        if (!hold_walks(js))
                return NULL;
        AUTO_JOB_DOC struct job_doc doc = { .state = JOB_DOC_RUNNING };
        TRY(plan_for(js, snap, why, &doc.plan));
        TRY(plan_for(js, snap, why, &part));
        memcpy(part->id, doc.plan->id, sizeof(part->id));
        TRY(jobs__start_part(js, part, false));
        jobs__release_walks(js);
        *ret_doc = doc;
        doc.plan = NULL;
        return NULL;
}

static void publish(struct jobs *js, const struct snapshot *snap, const struct job_doc *d)
{
        if (d->plan != NULL && jobs__has_peers(js) && !job__plan_is_stranded(d->plan, snap))
                log_err(LOG_WARN, LOG_FOLDER, jobs__doc_put(js, d), "resilver[%s]", d->plan->id);
}

/* A run that began with other mountpaths proves nothing. */
static void supersede_locked(struct jobs *js)
{
        struct job_snap ended;
        char id[40];

        if (!jobs__runs_here(js, jobs__kind(js, "resilver"), id))
                return;
        jobs__supersede(js, id, "the mountpaths have changed");
        /* After a timeout, look() starts the next run. */
        err_free(jobs_wait(js, id, clock_mono_ns() + STOP_WAIT_NS, &ended));
}

struct err *jobs_resilver_of_change(struct jobs *js, const char *why)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(js)->cluster);
        AUTO_JOB_DOC struct job_doc doc = { .plan = NULL };
        struct job_retry *r = jobs__retry(js);

        if (jobs__node(js)->store == NULL)
                return NULL;
        mutex_lock(&r->starting);
        struct err *e = store_resilver_request(jobs__node(js)->store);
        if (config_bool(snap->config, "resilver.enabled"))
                supersede_locked(js);
        forget_failure(r);
        e = err_first(e, start_locked(js, snap, why, &doc));
        mutex_unlock(&r->starting);
        publish(js, snap, &doc);
        return e;
}

static struct err *look(struct jobs *js, const struct snapshot *snap)
{
        AUTO_JOB_DOC struct job_doc doc = { .plan = NULL };
        struct job_retry *r = jobs__retry(js);
        struct err *e = jobs_check_disks(js, snap);

        if (!mutex_trylock(&r->starting))
                return e;
        /* An error would pause this task, and with it the checks of the disks. */
        struct err *refused = start_locked(js, snap, "a change of disks", &doc);
        mutex_unlock(&r->starting);
        log_err(LOG_DEBUG, LOG_FOLDER, refused, "the resilver that is due");
        publish(js, snap, &doc);
        return e;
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
        .part = resilver, .start = start, .takes.node = true, .look = look, .look_every_ns = NS_PER_SEC
};
