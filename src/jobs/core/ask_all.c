/* jobs/core/ask_all.c: questions about the jobs of all nodes, and asking jobs to end everywhere.
 *
 * Snapshots are gathered from all targets at each question: a start answers when all have begun, so whoever has its
 * answer finds the job, at any node. A target that does not respond is asked again until it does, or is out of the map.
 * Jobs as wholes are read from their documents, after catching up with the leader. */
#define LOG_FOLDER "jobs"
#include "jobs/core/ask.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "jobs/core/core.h"
#include "jobs/core/docs.h"
#include "jobs/core/outcome.h"
#include "jobs/core/snap_json.h"
#include "os/clock.h"
#include "os/date.h"

#define ASK_TIMEOUT_NS (4 * NS_PER_SEC)
#define PATIENCE_NS (8 * NS_PER_SEC) /* longer than a target takes to leave the map */
#define PAUSE_NS (300 * NS_PER_MS)
#define SYNC_TIMEOUT_NS (3 * NS_PER_SEC)
#define ANSWER_MAX ((size_t)64 << 20)

struct question {
        const struct job_query *q;
        const char *why; /* of an abort */
};

static void write_question(void *arg, const struct cluster_node *target, struct buf *b)
{
        const struct question *q = arg;
        struct json_w w;

        (void)target;
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        jobs__query_write(&w, q->q);
        if (q->why)
                jw_cstr(&w, "why", q->why);
        jw_object_end(&w);
}

/* One who has not answered, but may yet; or null. */
static struct job_answer *silent(struct job_answer *a, unsigned n)
{
        for (unsigned i = 0; i < n; i++)
                if (a[i].err && (!a[i].answered || err_code(a[i].err) == ERR_STARTING))
                        return &a[i];
        return NULL;
}

static bool is_in_map(struct jobs *js, const char *target)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(js->node->cluster);

        return snapshot_node(snap, str_of(target)) != NULL;
}

struct err *jobs__ask_all(struct jobs *js, const struct job_ask *ask,
                          const struct snapshot **ret_snap, struct job_answer **ret,
                          unsigned *ret_n)
{
        int64_t until = clock_mono_ns() + PATIENCE_NS;

        for (;;) {
                const struct snapshot *snap = cluster_pin(js->node->cluster);
                struct job_answer *a = NULL;
                unsigned n = 0;
                struct err *e = jobs__ask(js, snap, ask, &a, &n);
                struct job_answer *who = e ? NULL : silent(a, n);

                if (!e && !who) {
                        *ret_snap = snap;
                        *ret = a;
                        *ret_n = n;
                        return NULL;
                }
                if (who && clock_mono_ns() > until && is_in_map(js, who->target->id)) {
                        e = who->answered ? err_recode(who->err, ERR_UNAVAILABLE, "target %s is not ready", who->target->id) : who->err;
                        who->err = NULL;
                }
                jobs__answers_free(a, n);
                cluster_unpin(snap);
                TRY(e);
                clock_sleep_ns(PAUSE_NS);
        }
}

/* ---- snapshots ---- */

static struct err *read_snaps(const struct job_table *t, const struct job_answer *a,
                              struct arena *arena, struct job_target_snaps *ret)
{
        AUTO_JSON json_t *doc = NULL;
        const json_t *list;
        size_t n;

        TRY(json_parse(buf_str(&a->body), ANSWER_MAX, &doc));
        list = json_object_get(doc, "snaps");
        n = json_array_size(list);
        str_copy(ret->target, sizeof(ret->target), str_of(a->target->id));
        ret->snaps = arena_alloc(arena, n * sizeof(*ret->snaps));
        if (!ret->snaps)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < n; i++) {
                struct err *e = jobs__snap_read(t, json_array_get(list, i), &ret->snaps[ret->n]);

                if (e)
                        log_err(LOG_DEBUG, LOG_FOLDER, e, "target %s", a->target->id); /* a kind of a newer version */
                else
                        ret->n++;
        }
        return NULL;
}

static struct err *query_here(struct jobs *js, const struct job_query *q, struct arena *a,
                              struct job_target_snaps **ret,
                              unsigned *ret_n)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(js->node->cluster);
        struct job_target_snaps *one = arena_new(a, struct job_target_snaps);

        if (!one)
                return err_static(ERR_NO_MEMORY);
        if (snap->target)
                str_copy(one->target, sizeof(one->target), str_of(snap->target->id));
        TRY(jobs_query(js, q, a, &one->snaps, &one->n));
        *ret = one;
        *ret_n = 1;
        return NULL;
}

/* Whether a job looks finished by the reports of only some targets, and this node does not have its document yet. */
static bool needs_document(struct jobs *js, const struct job_query *q,
                           const struct job_target_snaps *all, unsigned n)
{
        const struct job_snap *part = NULL;
        unsigned parts = 0;

        for (unsigned i = 0; i < n && q->id.n > 0; i++) {
                if (all[i].n == 0)
                        continue;
                part = &all[i].snaps[0];
                parts++;
                if (!part->idle)
                        return false;
        }
        return part && parts < n && part->kind->change == JOB_CHANGE_AGAIN &&
               part->kind->trait != JOB_ASKED && !jobs__doc_exists(js, part->id);
}

struct err *jobs_query_all(struct jobs *js, const struct job_query *q, struct arena *a, struct job_target_snaps **ret,
                           unsigned *ret_n)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        struct question question = { .q = q };
        const struct job_ask ask = { .path = "/jobs/query",
                                     .write = write_question,
                                     .arg = &question,
                                     .timeout_ns = ASK_TIMEOUT_NS };
        struct job_target_snaps *all;
        struct job_answer *answers;
        struct err *e = NULL;
        unsigned n;

        if (!js->peers)
                return query_here(js, q, a, ret, ret_n);
        TRY(jobs__ask_all(js, &ask, &snap, &answers, &n));
        all = arena_zalloc(a, (n + 1) * sizeof(*all));
        if (!all)
                e = err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < n && !e; i++) {
                e = answers[i].err;
                answers[i].err = NULL;
                if (!e)
                        e = read_snaps(js->kinds, &answers[i], a, &all[i]);
        }
        jobs__answers_free(answers, n);
        TRY(e);
        if (needs_document(js, q, all, n))
                TRY(cluster_sync(js->node->cluster, clock_mono_ns() + SYNC_TIMEOUT_NS));
        TRY(jobs__add_outcomes(js, snap, q, all, n));
        *ret = all;
        *ret_n = n;
        return NULL;
}

/* ---- jobs as wholes ---- */

struct statuses {
        const struct snapshot *snap;
        const struct job_query *q;
        const struct job_kind *kind;
        struct arena *arena;
        struct job_snap *all;
        unsigned n, room;
};

static struct err *add_status(void *arg, struct job_doc *d)
{
        struct statuses *st = arg;
        struct job_snap s;

        job__doc_snap(d, &s);
        /* No target reports a stranded job, so only its document can explain the ID. */
        bool has_status = s.kind->trait == JOB_NOTIFIES ||
                          (st->q->id.n > 0 && job__plan_is_stranded(d->plan, st->snap));
        if (!has_status || !jobs__matches(&s, st->q, st->kind))
                return NULL;
        if (st->n == st->room) {
                unsigned room = st->room ? 2 * st->room : 16;
                struct job_snap *more = arena_alloc(st->arena, room * sizeof(*more));

                if (!more)
                        return err_static(ERR_NO_MEMORY);
                if (st->n > 0)
                        memcpy(more, st->all, st->n * sizeof(*more));
                st->all = more;
                st->room = room;
        }
        st->all[st->n++] = s;
        return NULL;
}

static int newest_first(const void *a, const void *b)
{
        const struct job_snap *x = a, *y = b;

        return (x->start_ns < y->start_ns) - (x->start_ns > y->start_ns);
}

static struct err *add_remembered(void *arg, struct job_doc *d)
{
        const struct statuses *st = arg;

        for (unsigned i = 0; i < st->n; i++)
                if (strcmp(st->all[i].id, d->plan->id) == 0)
                        return NULL;
        return add_status(arg, d);
}

/* The jobs in memory, and those from before the node's start. */
static struct err *status_here(struct jobs *js, struct statuses *st, struct job_snap **ret, unsigned *ret_n)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(js->node->cluster);

        st->snap = snap;
        TRY(jobs_query(js, st->q, st->arena, &st->all, &st->room));
        for (unsigned i = 0; i < st->room; i++)
                if (st->all[i].kind->trait == JOB_NOTIFIES)
                        st->all[st->n++] = st->all[i];
        unsigned in_memory = st->n;
        bool is_found = in_memory > 0 && st->q->id.n > 0 && str_find(st->q->id, ',') < 0;
        if (!st->q->only_running && !is_found)
                TRY(jobs__doc_each(js, true, add_remembered, st));
        if (st->n > in_memory)
                qsort(st->all + in_memory, st->n - in_memory, sizeof(*st->all), newest_first);
        *ret = st->all;
        *ret_n = st->n;
        return NULL;
}

struct err *jobs_status(struct jobs *js, const struct job_query *q, struct arena *a, struct job_snap **ret,
                        unsigned *ret_n)
{
        struct statuses st = { .q = q, .kind = job_kind_find(js->kinds, q->kind), .arena = a };
        struct err *behind;

        if (!js->peers)
                return status_here(js, &st, ret, ret_n);
        behind = cluster_sync(js->node->cluster, clock_mono_ns() + SYNC_TIMEOUT_NS);
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(js->node->cluster);
        st.snap = snap;
        struct err *e = jobs__doc_each(js, true, add_status, &st);
        if (e || (behind && st.n == 0)) /* not known here, but perhaps to the leader */
                return err_first(e, behind);
        err_free(behind);
        if (st.n > 0)
                qsort(st.all, st.n, sizeof(*st.all), newest_first);
        *ret = st.all;
        *ret_n = st.n;
        return NULL;
}

/* ---- the end of jobs ---- */

struct stopping {
        struct jobs *js;
        const struct job_query *q;
        const struct job_kind *kind;
        const char *why;
};

static struct err *stop_one(void *arg, struct job_doc *d)
{
        struct stopping *st = arg;
        struct job_snap s;

        job__doc_snap(d, &s);
        if (d->state != JOB_DOC_RUNNING || !jobs__matches(&s, st->q, st->kind))
                return NULL;
        d->state = JOB_DOC_STOPPING;
        d->changed_ns = date_now_ns();
        snprintf(d->abort_err, sizeof(d->abort_err), "%s[%s] aborted: %s", s.kind->name, s.id, st->why);
        return jobs__doc_put(st->js, d);
}

struct err *jobs_stop(struct jobs *js, const struct job_query *q, const char *why)
{
        struct stopping st = { js, q, job_kind_find(js->kinds, q->kind), why };
        struct question question = { .q = q, .why = why };
        struct job_ask ask = { .path = "/jobs/abort", .write = write_question, .arg = &question,
                               .timeout_ns = ASK_TIMEOUT_NS };
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        struct job_answer *answers;
        unsigned n;

        if (!js->peers)
                return jobs_abort(js, q, why);
        if (!cluster_is_leader(js->node->cluster) && (!st.kind || st.kind->trait != JOB_DEMAND || st.kind->change != JOB_CHANGE_NOTHING))
                return err_static(ERR_NOT_PRIMARY);
        TRY(jobs__doc_each(js, false, stop_one, &st));
        snap = cluster_pin(js->node->cluster);
        TRY(jobs__ask(js, snap, &ask, &answers, &n)); /* who does not respond finds it in the document */
        jobs__answers_free(answers, n);
        return NULL;
}
