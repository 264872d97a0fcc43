/* jobs/kinds/mirror.c: make-n-copies: has every object of a bucket have as many copies on different mountpaths as the bucket
 * wants, and no more. Writes have theirs from the start (store/mirror/mirror.c); this is for what was there before. Each target
 * does it for all that lies on its own mountpaths. */
#include "jobs/core/job.h"
#include "jobs/core/launch.h"

#include <stdio.h>

#include "flow/bucket_changes.h"
#include "jobs/kinds/kinds.h"
#include "os/clock.h"

static struct err *mirror(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        struct job_so_far so_far = { .job = j };

        while (flow_buckets_are_late(job_node(j))) { /* the store may not have the new number yet */
                if (!job__so_far(&so_far, 0, 0))
                        return err_static(ERR_CANCELLED);
                clock_sleep_ns(100 * NS_PER_MS);
        }
        return store_mirror(job_node(j)->store, p->bid, job__so_far, &so_far);
}

struct err *job_start_mirror(struct jobs *js, const struct bucket *b, unsigned copies, char ret_id[static 40])
{
        struct job_plan *p;

        TRY(job__plan_new(jobs__kind(js, "make-n-copies"), &p));
        p->bck = b->bck;
        p->bid = b->bid;
        snprintf(p->ctlmsg, sizeof(p->ctlmsg), "copies:%u", copies);
        return jobs__launch(js, p, ret_id);
}

static struct err *refuse(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        (void)js;
        (void)ret_id;
        return err_new(ERR_NOT_IMPLEMENTED, "xaction \"%s\" is not implemented", a->kind->name);
}

const struct job_work job_work_mirror = { .part = mirror, .start = refuse };
