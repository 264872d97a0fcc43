/* jobs/core/part.c: starts this node's part of a job (launch.h). */
#include "jobs/core/launch.h"

#include <stdio.h>

#include "jobs/core/attempt.h"
#include "jobs/core/core.h"
#include "jobs/core/disks.h"
#include "jobs/core/docs.h"
#include "jobs/core/history.h"
#include "jobs/core/names.h"

struct job_reach job__plan_reach(const struct job_plan *p)
{
        struct job_reach reach = { .dry_run = p->copy.dry_run };

        snprintf(reach.reads, sizeof(reach.reads), STR_FMT, STR_ARG(job__names_prefix(p->names)));
        if (p->under.n > 0)
                snprintf(reach.writes, sizeof(reach.writes), STR_FMT, STR_ARG(p->under));
        return reach;
}

static struct err *start(struct jobs *js, struct job_plan *plan, bool again, job_fn *run_unfenced)
{
        AUTO_BUF struct buf message = BUF_INIT;
        bool fenced = js->peers && (job__change(plan) != JOB_CHANGE_NOTHING ||
                                    (plan->kind->work->stores && job__has_document(plan)));
        struct job_spec spec = { .kind = plan->kind->name,
                                 .bck = plan->bck,
                                 .src = plan->src,
                                 .dst = plan->dst,
                                 .id = plan->id,
                                 .user = str_of(plan->user),
                                 .narrowing = plan->narrowing,
                                 .reach = job__plan_reach(plan),
                                 .again = again,
                                 .epoch = plan->epoch,
                                 .workers = (uint64_t)MAX(plan->copy.limits.workers, 0),
                                 .held = job__names_bytes(plan->names),
                                 .run = fenced ? job__run_attempts : run_unfenced,
                                 .arg = plan,
                                 .free_arg = job__plan_free_arg };
        char id[40];
        struct err *e;

        memcpy(spec.ctlmsg, plan->ctlmsg, sizeof(spec.ctlmsg));
        if (fenced && !job__has_document(plan))
                job__message_write(&message, plan, NULL, NULL);
        spec.message = buf_str(&message);
        if (fenced) /* what clients write after the start has a later stamp */
                store_clock_observe(js->node->store, plan->since);
        if (plan->kind->work->part)
                return jobs_start(js, &spec, id);
        e = jobs__note_done(js, &spec, id);
        job__plan_free(plan);
        return e;
}

struct err *jobs__start_part(struct jobs *js, struct job_plan *plan, bool again)
{
        return start(js, plan, again, job__run_with_disks);
}

struct err *jobs__start_alone(struct jobs *js, struct job_plan *plan)
{
        return start(js, plan, false,
                     job__has_document(plan) ? job__run_and_remember : job__run_with_disks);
}
