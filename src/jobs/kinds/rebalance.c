/* jobs/kinds/rebalance.c: which rebalance there is: at the leader.
 *
 * A change of the set of targets makes a new epoch; the leader then writes the document of a rebalance "g<epoch *
 * 100>", unless rebalance.enabled is false, and every target finds it and starts its part (rebalance_part.c). A
 * newer epoch supersedes it. One that ended by itself while a target still holds something, since it was away for a
 * moment, is followed by another one. One that was stopped by hand, or skipped by a change of the targets, stays away
 * until the next epoch, or a start by hand, which has the numbers in between. One of a single bucket runs beside
 * the others. */
#include "jobs/kinds/rebalance.h"

#include <stdio.h>

#include "cluster/handover.h"
#include "flow/repair/policy.h"
#include "flow/site/losses.h"
#include "jobs/core/docs.h"
#include "jobs/core/launch.h"
#include "jobs/kinds/kinds.h"
#include "os/clock.h"
#include "os/date.h"
#include "store/names.h"
#include "store/slices.h"

#define RUNS_ALONE 50 /* rebalances of one epoch that begin without a person */
#define AGAIN_NS (5 * NS_PER_SEC)

static struct err *make_plan(struct jobs *js, const struct snapshot *snap, unsigned run, const char *why,
                             struct job_plan **ret)
{
        struct job_plan *p;

        TRY(job__plan_new(jobs__kind(js, "rebalance"), &p));
        job_rebalance_id(snap->placement.epoch, run, p->id);
        p->epoch = snap->placement.epoch;
        p->start_ns = date_now_ns();
        snprintf(p->ctlmsg, sizeof(p->ctlmsg), "epoch %llu, %s", (unsigned long long)p->epoch, why);
        *ret = p;
        return NULL;
}

/* The newest rebalance of all buckets under an epoch. */
struct last_run {
        uint64_t epoch;
        unsigned run;
        bool again; /* it has ended, by itself: well, or since a part of it failed */
        bool runs;
        int64_t changed_ns;
        int64_t well_start_ns; /* when the last one began that ended well; 0: none did */
};

static struct err *find_last(void *arg, struct job_doc *d)
{
        struct last_run *l = arg;
        uint64_t number;

        if (strcmp(d->plan->kind->name, "rebalance") != 0 || d->plan->bid != 0 || d->plan->epoch != l->epoch ||
            !str_u64(str_skip(str_of(d->plan->id), 1), &number))
                return NULL;
        if (d->state == JOB_DOC_ENDED && d->abort_err[0] == '\0' && d->err[0] == '\0')
                l->well_start_ns = MAX(l->well_start_ns, d->plan->start_ns);
        if (number % JOB_REBALANCES_PER_EPOCH < l->run)
                return NULL;
        l->run = (unsigned)(number % JOB_REBALANCES_PER_EPOCH);
        l->again = d->state == JOB_DOC_ENDED && (d->abort_err[0] == '\0' || d->err[0] != '\0');
        l->runs = d->state != JOB_DOC_ENDED;
        l->changed_ns = d->changed_ns;
        return NULL;
}

/* *ret_run: the number of the rebalance that is due under this epoch; JOB_REBALANCES_PER_EPOCH: none is. */
static struct err *due_run(struct jobs *js, const struct snapshot *snap, unsigned *ret_run)
{
        struct last_run last = { .epoch = snap->placement.epoch };
        char id[40];

        *ret_run = 0;
        if (!jobs__doc_exists(js, job_rebalance_id(snap->placement.epoch, 0, id)))
                return NULL;
        *ret_run = JOB_REBALANCES_PER_EPOCH;
        if (!snapshot_is_moving(snap))
                return NULL;
        TRY(jobs__doc_each(js, true, find_last, &last));
        if (last.again && last.run < RUNS_ALONE && !date_is_within(last.changed_ns, AGAIN_NS))
                *ret_run = last.run + 1;
        return NULL;
}

/* At the leader: starts the rebalance that the newest set of targets asks for, unless it was started
 * before, or is off. ret_id: its id, "" if there is none. */
static struct err *start_due(struct jobs *js, const struct snapshot *snap, char ret_id[static 40])
{
        struct job_doc d = { .state = JOB_DOC_RUNNING };
        unsigned run;
        char id[40];
        struct err *e = NULL;

        ret_id[0] = '\0';
        if (snap->earlier_count == 0 || snap->target_count == 0 ||
            (!config_bool(snap->config, "rebalance.enabled") && !snapshot_is_converting(snap)))
                return NULL;
        TRY(due_run(js, snap, &run));
        job_rebalance_id(snap->placement.epoch, 0, id);
        if (run < JOB_REBALANCES_PER_EPOCH) {
                TRY(make_plan(js, snap, run, run ? "a target was away" : "automatic", &d.plan));
                e = jobs__doc_put(js, &d);
                job__doc_fini(&d);
        }
        if (!e)
                memcpy(ret_id, id, sizeof(id));
        return e;
}

struct err *jobs_rebalance_skip(struct jobs *js, uint64_t next_epoch, bool off)
{
        AUTO_JOB_DOC struct job_doc d = { .state = JOB_DOC_ENDED, .changed_ns = date_now_ns() };
        char id[40];

        if (!jobs__has_peers(js))
                return NULL;
        job_rebalance_id(next_epoch, 0, id);
        if (off)
                return jobs__doc_remove(js, id);
        TRY(job__plan_new(jobs__kind(js, "rebalance"), &d.plan));
        memcpy(d.plan->id, id, sizeof(id));
        d.plan->epoch = next_epoch;
        d.plan->start_ns = d.changed_ns;
        snprintf(d.plan->ctlmsg, sizeof(d.plan->ctlmsg), "epoch %llu, skipped", (unsigned long long)next_epoch);
        snprintf(d.abort_err, sizeof(d.abort_err), "rebalance[%s] aborted: skipped on request", id);
        return jobs__doc_put(js, &d);
}

bool job_query_means_rebalance(const struct job_query *q)
{
        uint64_t number;

        if (q->kind.n > 0)
                return str_eq(q->kind, STR("rebalance"));
        return q->id.n > 1 && q->id.p[0] == 'g' && str_u64(str_skip(q->id, 1), &number);
}

struct err *jobs_rebalance_of_change(struct jobs *js, char ret_id[static 40])
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(js)->cluster);

        ret_id[0] = '\0';
        return jobs__has_peers(js) ? start_due(js, snap, ret_id) : NULL;
}

static struct err *start(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(js)->cluster);
        struct job_plan *p;
        unsigned run = 1;
        char id[40];

        if (a->name.n > 0 && !a->bucket)
                return err_new(ERR_INVALID, "rebalance: a prefix (\"" STR_FMT "\") without a bucket", STR_ARG(a->name));
        if (snap->target_count < 2 || !jobs__has_peers(js))
                return err_new(ERR_NOT_ENOUGH_TARGETS, "not enough targets: Smap v%llu, need 2, have %u",
                               (unsigned long long)snap->smap_version, snap->target_count);
        if (!config_bool(snap->config, "rebalance.enabled"))
                return err_new(ERR_INVALID, "rebalance is disabled (rebalance.enabled)");
        while (run < JOB_REBALANCES_PER_EPOCH && jobs__doc_exists(js, job_rebalance_id(snap->placement.epoch, run, id)))
                run++;
        if (run == JOB_REBALANCES_PER_EPOCH)
                return err_new(ERR_CONFLICT, "rebalance was started %u times for the same set of targets", run - 1);
        bool latest = a->flags & (JOB_FLAG_LATEST | JOB_FLAG_SYNC);
        TRY(make_plan(js, snap, run, "by hand", &p));
        p->copy.latest = latest;
        if (a->bucket) {
                struct err *e = job__plan_text(p, a->name, &p->under);

                if (e) {
                        job__plan_free(p);
                        return e;
                }
                p->bck = a->bucket->bck;
                p->bid = a->bucket->bid;
        }
        return jobs__launch(js, p, ret_id);
}

static struct err *follow(struct jobs *js, const struct snapshot *snap)
{
        char id[40];

        /* It would drain a node that is about to count as down, and so ignore the repair delay. */
        for (unsigned i = 0; i < snap->member_count; i++)
                if (member_is_stopping(&snap->members[i]))
                        return NULL;
        return start_due(js, snap, id);
}

static bool may_rebalance(struct jobs *js, const struct snapshot *snap)
{
        return jobs__node(js)->store && jobs__has_peers(js) && config_bool(snap->config, "rebalance.enabled");
}

static bool has_loss_to_repair(struct node *n, const struct snapshot *snap)
{
        return store_lacks(n->store).losses != 0 && flow_awaits_replicas(n, snap);
}

bool jobs_disks_await_rebalance(struct jobs *js, const struct snapshot *snap)
{
        struct node *n = jobs__node(js);

        return may_rebalance(js, snap) && (has_loss_to_repair(n, snap) || store_outdated_returns(n->store) > 0);
}

/* An outdated disk can return with objects of other targets, which accept them only in a new epoch. */
static struct err *announce_returns(struct node *n)
{
        uint64_t returns = store_outdated_returns(n->store);

        if (returns == 0)
                return NULL;
        TRY(cluster_renew_epoch(n->cluster));
        store_returns_announced(n->store, returns);
        return NULL;
}

/* At the target that has lost a disk: what lay there is made anew from other targets, and theirs
 * from what is left here. */
static struct err *look(struct jobs *js, const struct snapshot *snap)
{
        struct job_doc d = { .state = JOB_DOC_RUNNING };
        struct job_query q = { .kind = STR("rebalance"), .only_running = true };
        struct store *s = jobs__node(js)->store;
        AUTO_ARENA struct arena a;
        struct job_snap *snaps;
        struct last_run last = { .epoch = snap->placement.epoch };
        unsigned n, run = 1;
        char id[40];

        arena_init(&a, 16 * 1024, 0);
        if (!may_rebalance(js, snap))
                return NULL;
        TRY(announce_returns(jobs__node(js)));
        struct store_lack lack = store_lacks(s);
        if (!has_loss_to_repair(jobs__node(js), snap))
                return NULL;
        TRY(jobs__doc_each(js, true, find_last, &last));
        if (last.well_start_ns > lack.since_ns && store_losses(s) == 0) {
                TRY(flow_site_record_losses(jobs__node(js)));
                return store_losses_mended(s, lack.losses);
        }
        if (last.runs || snapshot_is_moving(snap)) /* the rebalance of this set of targets does it */
                return NULL;
        TRY(jobs_query(js, &q, &a, &snaps, &n));
        while (run < RUNS_ALONE &&
               jobs__doc_exists(js, job_rebalance_id(snap->placement.epoch, run, id)))
                run++;
        if (n > 0 || run == RUNS_ALONE)
                return NULL;
        TRY(make_plan(js, snap, run, "a disk was lost", &d.plan));
        struct err *e = jobs__doc_put(js, &d);
        job__doc_fini(&d);
        return e;
}

/* Every rebalance removes misplaced copies. */
const struct job_work job_work_rebalance = { .part = job__rebalance,
                                             .start = start,
                                             .takes.prefix = true,
                                             .takes.flags = JOB_FLAG_LATEST | JOB_FLAG_SYNC | JOB_FLAG_REMOVE_MISPLACED,
                                             .follow = follow,
                                             .look = look,
                                             .look_every_ns = AGAIN_NS };
