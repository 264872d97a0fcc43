/* jobs/kinds/ec.c: ec-encode: a rebalance pass of one erasure-coded bucket, which repairs what is missing.
 *
 * It also starts when ec.enabled changes, and then ends when the bucket has its new redundancy. Beside it, the leader
 * begins the conversions that had to wait, and ends those of the old erasure coding (cluster/coding.h). */
#include "jobs/kinds/kinds.h"

#include <stdio.h>

#include "cluster/buckets.h"
#include "cluster/coding.h"
#include "flow/own/owner.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "os/clock.h"

#define WORKERS 16u
#define PATIENCE_NS (120 * NS_PER_SEC) /* for targets that are down */
#define PAUSE_NS NS_PER_SEC
#define PROPS_WAIT_NS (20 * NS_PER_SEC)
#define LOOK_NS (100 * NS_PER_MS)

static bool go_on(void *arg, const struct flow_moved *so_far)
{
        return job__so_far(arg, so_far->objects, so_far->bytes);
}

static struct err *sweep(struct job *j, uint64_t bid, uint64_t *ret_left)
{
        struct job_so_far p = { .job = j };
        struct flow_moved done;
        const struct snapshot *snap;
        const struct bucket *b;

        TRY(job__bucket_kept(j, bid, &snap, &b));
        AUTO_ROLL_CALL struct roll_call roll = { 0 };
        struct err *e = flow_code_bucket(job_node(j), snap, b, &roll, WORKERS, go_on, &p, &done);
        cluster_unpin(snap);
        TRY(e);
        (void)go_on(&p, &done);
        *ret_left = done.left;
        return NULL;
}

/* The job is started just before the bucket's properties are set. */
static struct err *await_props(struct job *j, uint64_t bid)
{
        int64_t deadline = clock_mono_ns() + PROPS_WAIT_NS;

        for (;;) {
                const struct snapshot *snap;
                const struct bucket *b;

                TRY(job__bucket_kept(j, bid, &snap, &b));
                bool coded = b->props.ec.enabled;
                cluster_unpin(snap);
                if (coded)
                        return NULL;
                if (clock_mono_ns() >= deadline)
                        return err_new(ERR_INVALID, "the bucket has not become erasure-coded");
                if (!job__sleep(j, LOOK_NS))
                        return job__cancelled();
        }
}

static struct err *encode(struct job *j, const struct job_plan *p)
{
        int64_t deadline = clock_mono_ns() + PATIENCE_NS;

        for (;;) {
                uint64_t left = 0;
                struct err *e = sweep(j, p->bid, &left);
                enum err_code code = err_code(e);

                if (code == ERR_NONE && left == 0)
                        return NULL;
                /* A target that is down or slow, or another set of them: what is done stays done. */
                if (code != ERR_NONE && code != ERR_UNAVAILABLE && code != ERR_CONFLICT)
                        return e;
                if (clock_mono_ns() >= deadline)
                        return err_first(e, err_new(ERR_UNAVAILABLE, "%llu objects lack slices", (unsigned long long)left));
                err_free(e);
                if (!job__sleep(j, PAUSE_NS))
                        return job__cancelled();
        }
}

static bool ends_coding(const struct job_plan *p)
{
        return p->args.n > 0; /* {"off":true} */
}

/* Whether this target has yet to finish the rebalance that follows a change of the bucket's redundancy. */
static bool awaits_rebalance(struct job *j, uint64_t bid)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);
        const struct bucket *b = snapshot_bucket_by_id(snap, bid);
        return b != NULL && snap->target != NULL && snapshot_bucket_is_converting(snap, b) && snapshot_is_pending(snap, str_of(snap->target->id));
}

/* Waits until the bucket no longer waits for its conversion (cluster/coding.h). */
static struct err *await_conversion(struct job *j, uint64_t bid)
{
        for (int64_t deadline = clock_mono_ns() + PATIENCE_NS;;) {
                AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);
                const struct bucket *b = snapshot_bucket_by_id(snap, bid);

                if (b == NULL || !bucket_awaits_conversion(b))
                        return NULL;
                if (!snapshot_misses_target(snap))
                        deadline = clock_mono_ns() + PATIENCE_NS;
                if (clock_mono_ns() >= deadline)
                        return err_new(ERR_UNAVAILABLE, "a target is down: the bucket is converted when it returns or is declared lost");
                if (!job__sleep(j, LOOK_NS))
                        return job__cancelled();
        }
}

/* The new redundancy counts only when the rebalance has reported it. The rebalance also repeats what this pass leaves. */
static struct err *convert(struct job *j, uint64_t bid)
{
        uint64_t left;
        struct err *e = sweep(j, bid, &left);
        if (err_code(e) != ERR_UNAVAILABLE && err_code(e) != ERR_CONFLICT)
                TRY(e);
        err_free(e);
        while (awaits_rebalance(j, bid))
                if (!job__sleep(j, LOOK_NS))
                        return job__cancelled();
        return NULL;
}

static struct err *ec_encode(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        if (!ends_coding(p))
                TRY(await_props(j, p->bid));
        TRY(await_conversion(j, p->bid));
        if (awaits_rebalance(j, p->bid))
                return convert(j, p->bid);
        return ends_coding(p) ? NULL : encode(j, p);
}

static struct err *plan_for(struct jobs *js, const struct bucket *b, struct job_plan **ret)
{
        TRY(job__plan_new(jobs__kind(js, "ec-encode"), ret));
        (*ret)->bck = b->bck;
        (*ret)->bid = b->bid;
        return NULL;
}

struct err *job_start_ec_off(struct jobs *js, const struct bucket *b, char ret_id[static 40])
{
        struct job_plan *p;

        TRY(plan_for(js, b, &p));
        snprintf(p->ctlmsg, sizeof(p->ctlmsg), "switched off");
        struct err *e = job__plan_text(p, STR("{\"off\":true}"), &p->args);
        if (e) {
                job__plan_free(p);
                return e;
        }
        return jobs__launch(js, p, ret_id);
}

static struct err *follow(struct jobs *js, const struct snapshot *snap)
{
        return snapshot_bucket_with_coding(snap, 0) != NULL ? cluster_buckets_convert(jobs__node(js)->cluster) : NULL;
}

struct err *job_start_ec_encode(struct jobs *js, const struct bucket *b, char ret_id[static 40])
{
        struct job_plan *p;

        if (!b->props.ec.enabled)
                return err_new(ERR_INVALID, "ec-encode: the bucket is not erasure-coded");
        TRY(plan_for(js, b, &p));
        snprintf(p->ctlmsg, sizeof(p->ctlmsg), "data-slices:%lld, parity-slices:%lld", (long long)b->props.ec.data_slices,
                 (long long)b->props.ec.parity_slices);
        return jobs__launch(js, p, ret_id);
}

static struct err *start(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        return job_start_ec_encode(js, a->bucket, ret_id);
}

const struct job_work job_work_ec_encode = { .part = ec_encode, .start = start, .follow = follow };
