/* jobs/kinds/mirror.c: make-n-copies: has every object of a bucket have as many copies on different mountpaths as the bucket
 * wants, and no more. Writes have theirs from the start (store/mirror/mirror.c); this is for what was there before. Each target
 * does it for all that lies on its own mountpaths. A target that has missed the job starts its own. */
#include "jobs/core/job.h"
#include "jobs/core/launch.h"

#include <stdio.h>

#include "base/log.h"
#include "flow/bucket_changes.h"
#include "jobs/core/docs.h"
#include "jobs/kinds/kinds.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/random.h"
#include "store/only_copy.h"
#include "store/resilver.h"
#include "store/slices.h"
#include "store/unmirrored.h"

#define ID_LEN 10
#define LOOK_NS (2 * NS_PER_SEC)
#define REST_MIN_NS (5 * NS_PER_SEC) /* after a lack of space */
#define REST_FACTOR 9                /* each pass reads the bucket's records again */

/* A pass makes as many copies as the disks in service allow. The error must not end the other targets' parts. */
static struct err *note_shortage(struct job *j, uint64_t bid)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        struct store *store = job_node(j)->store;
        const struct bucket *b;
        char uri[192], path[STORE_PATH_MAX];

        TRY(job__bucket(j, bid, &snap, &b));
        long long wanted = b->props.mirror.enabled ? b->props.mirror.copies : 1;
        if (wanted <= 1 || store_mirror_copies(store, bid) >= wanted)
                return NULL;
        bck_text(&b->bck, uri);
        if (store_away(store, path))
                job_note_error(j, err_new(ERR_UNAVAILABLE, "the mirror of %s is incomplete while mountpath %s is out of service. "
                                          "That disk " MAY_HAVE_ONLY_COPY ": bring it back, or replace it and lose them", uri, path));
        else
                job_note_error(j, err_new(ERR_UNAVAILABLE, "the mirror of %s is incomplete, because the node has too few disks "
                                          "for mirror.copies=%lld: attach a disk, or lower that number", uri, wanted));
        return NULL;
}

static struct err *mirror(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        struct job_so_far so_far = { .job = j };

        while (flow_buckets_are_late(job_node(j))) /* the store may not have the new number yet */
                if (!job__sleep(j, 100 * NS_PER_MS))
                        return err_static(ERR_CANCELLED);
        err_free(store_note_unmirrored(job_node(j)->store)); /* look() tries again */
        for (;; so_far = (struct job_so_far){ .job = j }) {
                int64_t began = clock_mono_ns();
                struct err *e = store_mirror(job_node(j)->store, p->bid, job__so_far, &so_far);
                if (e == NULL && store_mirror_is_due(job_node(j)->store, p->bid)) /* the disks changed during the pass */
                        continue;
                if (err_code(e) != ERR_NO_SPACE)
                        return e != NULL ? e : note_shortage(j, p->bid);
                log_err(LOG_INFO, "jobs", e, "the mirror job of %s waits for space", p->bck.name);
                if (!job__sleep(j, MAX(REST_MIN_NS, REST_FACTOR * (clock_mono_ns() - began))))
                        return err_static(ERR_CANCELLED);
        }
}

static struct err *plan_for(struct jobs *js, const struct bucket *b, unsigned copies, struct job_plan **ret)
{
        TRY(job__plan_new(jobs__kind(js, "make-n-copies"), ret));
        (*ret)->bck = b->bck;
        (*ret)->bid = b->bid;
        snprintf((*ret)->ctlmsg, sizeof((*ret)->ctlmsg), "copies:%u", copies);
        return NULL;
}

struct err *job_start_mirror(struct jobs *js, const struct bucket *b, unsigned copies, char ret_id[static 40])
{
        struct job_plan *p;

        TRY(plan_for(js, b, copies, &p));
        return jobs__launch(js, p, ret_id);
}

static struct err *find_running(void *arg, struct job_doc *d)
{
        *(bool *)arg |= d->plan->kind->work->part == mirror;
        return NULL;
}

/* A job that was stopped or has failed is not repeated. Health reports its bucket until somebody starts the job again. */
static struct err *start_if_missed(struct jobs *js, const struct snapshot *snap, const struct bucket *b)
{
        const struct job_query q = { .kind = STR("make-n-copies"), .bck = b->bck };
        AUTO_ARENA struct arena a;
        struct job_snap *newest;
        struct job_plan *p;
        bool running = false;
        unsigned n;

        arena_init(&a, 4096, 0);
        TRY(jobs_query(js, &q, &a, &newest, &n));
        if (jobs__has_peers(js))
                TRY(jobs__doc_each(js, false, find_running, &running));
        if (running || (n > 0 && (newest->end_ns == 0 || newest->aborted)))
                return NULL;
        TRY(plan_for(js, b, (unsigned)b->props.mirror.copies, &p));
        random_id(p->id, ID_LEN);
        p->start_ns = date_now_ns();
        str_copy(p->node, sizeof(p->node), str_of(snap->target->id));
        return jobs__start_part(js, p, false);
}

/* The start was refused, or this target was down when the bucket's setting changed. */
static struct err *start_all_missed(struct jobs *js, const struct snapshot *snap)
{
        if (store_resilver_due(jobs__node(js)->store) != 0) /* the resilver makes the copies */
                return NULL;
        for (size_t i = 0; i < snap->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(snap, i);

                if (b->props.mirror.enabled && !bck_is_removed(&b->bck) &&
                    store_mirror_is_due(jobs__node(js)->store, b->bid))
                        TRY(start_if_missed(js, snap, b));
        }
        return NULL;
}

static struct err *look(struct jobs *js, const struct snapshot *snap)
{
        struct err *e = start_all_missed(js, snap);

        return err_first(e, store_note_unmirrored(jobs__node(js)->store));
}

static struct err *start(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        const struct bucket *b = a->bucket;

        return job_start_mirror(js, b, b->props.mirror.enabled ? (unsigned)b->props.mirror.copies : 1, ret_id);
}

const struct job_work job_work_mirror = { .part = mirror, .start = start, .look = look, .look_every_ns = LOOK_NS };
