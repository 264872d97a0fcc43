/* jobs/kinds/ec.c: ec-encode: every object of an erasure-coded bucket has its slices, each target seeing to the keys that it owns.
 *
 * It begins when a bucket becomes erasure-coded, and by hand: then it finds what is missing. After the loss or the coming of a
 * target the rebalance does the same for all buckets. The leader also starts it for a bucket that no complete job has covered
 * since erasure coding was enabled, or since an upgrade (cluster/coding.h).
 *
 * In a replicated bucket the job is a rebalance pass of that bucket, and it ends when the bucket has its new redundancy. The leader
 * also begins and ends the conversion of buckets that have the erasure coding of earlier releases (docs/design/erasure-coding.md).
 *
 * It also ends that coding in a bucket whose erasure coding was switched off. Until then writes and deletes go on with slices, so that it
 * may be switched on again at any moment. Every owner first gets what only slices have, then reads all that it owns, and what proves bad is
 * made anew from slices: so none of them was the last good one when the leader lets them all go at once. */
#define LOG_FOLDER "jobs"
#include "jobs/kinds/kinds.h"

#include <stdio.h>

#include "base/log.h"
#include "cluster/buckets.h"
#include "cluster/coding.h"
#include "flow/own/owner.h"
#include "jobs/core/docs.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "jobs/kinds/scrub.h"
#include "os/clock.h"

#define WORKERS 16u
#define PATIENCE_NS (120 * NS_PER_SEC) /* for targets that are down */
#define PAUSE_NS NS_PER_SEC
#define PROPS_WAIT_NS (20 * NS_PER_SEC)
#define LOOK_NS (100 * NS_PER_MS)
#define AGAIN_NS (600 * NS_PER_SEC) /* after a job that could not end the coding */
#define RETRY_NS (60 * NS_PER_SEC)  /* after a job that could not encode the bucket */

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

static bool is_replicated(struct job *j, uint64_t bid)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);
        const struct bucket *b = snapshot_bucket_by_id(snap, bid);
        return b != NULL && b->props.redundancy > 1;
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
        if (is_replicated(j, p->bid)) {
                if (awaits_rebalance(j, p->bid))
                        return convert(j, p->bid);
                return ends_coding(p) ? NULL : encode(j, p);
        }
        TRY(encode(j, p));
        if (ends_coding(p))
                TRY(job__scrub_bucket(j, p->bid));
        if (jobs__has_peers(job__jobs(j)))
                return NULL;
        return (ends_coding(p) ? cluster_bucket_uncode : cluster_bucket_encoded)(job_node(j)->cluster, p->bid);
}

static struct err *plan_for(struct jobs *js, const struct bucket *b, struct job_plan **ret)
{
        TRY(job__plan_new(jobs__kind(js, "ec-encode"), ret));
        (*ret)->bck = b->bck;
        (*ret)->bid = b->bid;
        return NULL;
}

/* ---- jobs that the leader starts ---- */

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

struct search {
        const struct job_kind *kind;
        uint64_t bid; /* 0: any job of the kind */
        bool off, found;
};

static struct err *note_running(void *arg, struct job_doc *d)
{
        struct search *s = arg;

        s->found = s->found ||
                   (d->plan->kind == s->kind && (s->bid == 0 || (d->plan->bid == s->bid && ends_coding(d->plan) == s->off)));
        return NULL;
}

/* The conversion waits for running jobs, so that one rebalance converts as many buckets as possible. */
static struct err *is_conversion_due(struct jobs *js, const struct snapshot *snap, bool *ret)
{
        struct search running = { .kind = jobs__kind(js, "ec-encode") };
        bool ready = false;
        const struct bucket *b;
        for (size_t i = 0; !ready && (b = snapshot_bucket_with_coding(snap, i)) != NULL; i++)
                ready = snapshot_may_convert(snap, b);
        if (ready)
                TRY(jobs__doc_each(js, false, note_running, &running));
        *ret = ready && !running.found;
        return NULL;
}

/* At the leader: starts it for each bucket that waits for it. */
static struct err *follow(struct jobs *js, const struct snapshot *snap)
{
        struct cluster *c = jobs__node(js)->cluster;
        char id[40];
        bool due;
        TRY(is_conversion_due(js, snap, &due));
        if (due)
                return cluster_buckets_convert(c);
        const struct bucket *b;
        for (size_t i = 0; (b = snapshot_bucket_with_coding(snap, i)) != NULL; i++) {
                struct search s = { jobs__kind(js, "ec-encode"), b->bid, !b->props.ec.enabled, false };

                if (b->coding.id != 0 && !bucket_is_coded(b) && snap->earlier_count == 0) /* it is converted */
                        TRY(cluster_bucket_uncode(c, b->bid));
                if (!bucket_is_coded(b))
                        continue;
                if (!s.off && (snap->earlier_count > 0 || bck_is_removed(&b->bck) || !snapshot_needs_encode(snap, b->bid)))
                        continue;
                TRY(jobs__doc_each(js, false, note_running, &s));
                if (s.found)
                        continue;
                struct err *e = s.off ? job_start_ec_off(js, b, id) : job_start_ec_encode(js, b, id);
                if (s.off || err_code(e) != ERR_CONFLICT)
                        TRY(e);
                err_free(e); /* a rebalance or resilver is running: the next look starts it */
        }
        return NULL;
}

/* All targets have finished their parts. */
static struct err *end(struct jobs *js, const struct job_plan *p)
{
        struct cluster *c = jobs__node(js)->cluster;

        return ends_coding(p) ? cluster_bucket_uncode(c, p->bid) : cluster_bucket_encoded(c, p->bid);
}

static int64_t stopped(const struct job_plan *p)
{
        return ends_coding(p) ? AGAIN_NS : RETRY_NS;
}

/* ---- the start ---- */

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

const struct job_work job_work_ec_encode = {
        .part = ec_encode, .start = start, .follow = follow, .end = end, .stopped = stopped
};
