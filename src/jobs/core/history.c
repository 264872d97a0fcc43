/* jobs/core/history.c: see history.h. */
#include "jobs/core/history.h"

#include <stdlib.h>

#include "base/log.h"
#include "jobs/core/core.h"
#include "jobs/core/counts.h"
#include "jobs/core/disks.h"
#include "jobs/core/docs.h"
#include "jobs/core/shorten.h"
#include "jobs/core/stopped.h"
#include "os/date.h"

struct history {
        const struct job_query *q;
        const struct job_kind *kind;
        struct arena *arena;
        struct job_target_snaps *all;
        unsigned n;
        struct buf missing; /* of struct missing_part */
};

struct missing_part {
        unsigned target; /* an index into history.all */
        struct job_snap snap;
};

static struct err *find_or_add_target(struct history *h, const char *target, unsigned *ret)
{
        for (*ret = 0; *ret < h->n; ++*ret)
                if (strcmp(h->all[*ret].target, target) == 0)
                        return NULL;
        struct job_target_snaps *more = arena_zalloc(h->arena, (h->n + 1) * sizeof(*more));
        if (more == NULL)
                return err_static(ERR_NO_MEMORY);
        if (h->n > 0)
                memcpy(more, h->all, h->n * sizeof(*more));
        str_copy(more[h->n++].target, sizeof(more->target), str_of(target));
        h->all = more;
        return NULL;
}

static bool reports(const struct job_target_snaps *t, const char *id)
{
        for (unsigned i = 0; i < t->n; i++)
                if (strcmp(t->snaps[i].id, id) == 0)
                        return true;
        return false;
}

/* A running job has no part while its targets have only just restarted. It must not look unknown then. */
static void stand_in(struct history *h, const struct job_doc *d, struct missing_part *part)
{
        if (h->n == 0 || h->q->id.n == 0 || d->plan->node[0] != '\0' ||
            job__plan_moves_all(d->plan))
                return;
        for (unsigned i = 0; i < h->n; i++)
                if (reports(&h->all[i], d->plan->id))
                        return;
        part->target = 0;
        buf_add(&h->missing, part, sizeof(*part));
}

static struct err *find_missing(void *arg, struct job_doc *d)
{
        struct history *h = arg;
        struct missing_part part;
        const char *target;
        json_t *stored;

        job__doc_snap(d, &part.snap);
        if (!jobs__matches(&part.snap, h->q, h->kind))
                return NULL;
        if (d->state == JOB_DOC_RUNNING)
                stand_in(h, d, &part);
        json_object_foreach (d->counts, target, stored) {
                struct job_counts counts;

                TRY(find_or_add_target(h, target, &part.target));
                if (reports(&h->all[part.target], part.snap.id))
                        continue;
                TRY(job__counts_read(stored, &counts));
                job__counts_to_snap(&counts, &part.snap);
                buf_add(&h->missing, &part, sizeof(part));
        }
        return buf_err(&h->missing);
}

static int newest_first(const void *a, const void *b)
{
        const struct job_snap *x = a, *y = b;

        return (x->start_ns < y->start_ns) - (x->start_ns > y->start_ns);
}

/* The forgotten parts are older than those that the target reports, so they come last. */
static struct err *append_missing(struct history *h, unsigned target)
{
        const struct missing_part *parts = (const void *)h->missing.p;
        size_t count = h->missing.n / sizeof(*parts), own = 0;
        struct job_target_snaps *t = &h->all[target];

        for (size_t i = 0; i < count; i++)
                own += parts[i].target == target;
        if (own == 0)
                return NULL;
        struct job_snap *snaps = arena_alloc(h->arena, (t->n + own) * sizeof(*snaps));
        if (snaps == NULL)
                return err_static(ERR_NO_MEMORY);
        if (t->n > 0)
                memcpy(snaps, t->snaps, t->n * sizeof(*snaps));
        t->snaps = snaps;
        for (size_t i = 0; i < count; i++)
                if (parts[i].target == target)
                        snaps[t->n++] = parts[i].snap;
        qsort(snaps + t->n - own, own, sizeof(*snaps), newest_first);
        return NULL;
}

struct err *jobs_add_history(struct jobs *js, const struct job_query *q, struct arena *a,
                             struct job_target_snaps **all, unsigned *n)
{
        if (q->only_running && q->id.n == 0)
                return NULL;
        struct history h = { q, job_kind_find(js->kinds, q->kind), a, *all, *n, BUF_INIT };
        struct str id = str_find(q->id, ',') < 0 ? str_trim(q->id) : STR("");
        struct err *e = jobs__doc_each_with(js, id, true, find_missing, &h);

        for (unsigned i = 0; e == NULL && i < h.n; i++)
                e = append_missing(&h, i);
        buf_fini(&h.missing);
        *all = h.all;
        *n = h.n;
        return e;
}

/* ---- a single node ---- */

static struct err *remember(struct job *j, struct job_plan *plan, struct err *result)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(j->js->node->cluster);
        struct job_doc d = { .state = JOB_DOC_ENDED, .plan = plan, .changed_ns = date_now_ns() };
        struct job_snap s;

        mutex_lock(&j->js->lock);
        jobs__snap_locked(j, &s);
        mutex_unlock(&j->js->lock);
        memcpy(d.err, s.err, sizeof(d.err));
        memcpy(d.abort_err, s.abort_err, sizeof(d.abort_err));
        if (result != NULL && !s.aborted) {
                bool is_stopping = job__goes_on_later(j) || job__is_caused_by_stop(j, result);

                if (is_stopping)
                        str_copy(d.err, sizeof(d.err),
                                 STR("the node was stopped: start the job again"));
                else
                        job__shorten_error(d.err, sizeof(d.err), result);
                memcpy(d.abort_err, d.err, sizeof(d.abort_err));
        }
        const struct job_counts counts = job__counts_of_snap(&s);
        AUTO_JSON json_t *of_target =
                json_pack("{s:o}", snap->target->id, job__counts_json(&counts));
        if (of_target == NULL)
                return err_static(ERR_NO_MEMORY);
        d.counts = of_target;
        STOP_SHIELD();
        TRY(jobs__doc_put(j->js, &d));
        jobs__doc_trim(j->js);
        return NULL;
}

struct err *job__run_and_remember(struct job *j, void *plan)
{
        struct err *e = job__run_with_disks(j, plan);

        log_err(LOG_WARN, "jobs", remember(j, plan, e),
                "the result of job %s will be forgotten at the next restart", job__id(j));
        return e;
}
