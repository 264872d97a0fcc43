/* jobs/core/reports.c: kinds whose clients want to know more than a snapshot says (sorts, downloads): each target tells of its parts as JSON, and the node that
 * is asked gathers that. */
#include "jobs/core/ask.h"

#include "jobs/core/docs.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "os/clock.h"

#define ASK_TIMEOUT_NS (10 * NS_PER_SEC)

/* ---- here ---- */

struct telling {
        const struct job_reporter *r;
        struct json_w w;
        bool whole;
        const struct job_doc *doc; /* its plan is null if there is none */
};

static struct err *tell(void *arg, const struct job_snap *snap, void *result)
{
        struct telling *t = arg;
        struct job_snap s = *snap;
        if (t->doc->plan && !s.aborted && t->doc->state == JOB_DOC_RUNNING) /* it may have to take over another part */
                s.end_ns = 0;
        if (t->doc->plan && !s.aborted && t->doc->abort_err[0] != '\0') {
                s.aborted = true;
                memcpy(s.abort_err, t->doc->abort_err, sizeof(s.abort_err));
        }
        if (!result || !*t->r->forgotten(result))
                t->r->write(&t->w, &s, result, t->whole);
        return NULL;
}

static struct err *forget(void *arg, const struct job_snap *snap, void *result)
{
        const struct telling *t = arg;
        if (result && snap->end_ns != 0)
                *t->r->forgotten(result) = true;
        return NULL;
}

struct err *jobs__report_here(struct jobs *js, const struct job_reporter *r, struct str message, struct buf *out)
{
        struct str rest = message, id = str_cut(&rest, '\0');
        struct job_query q = { .kind = str_of(r->kind), .id = id };
        struct telling t = { .r = r, .whole = id.n > 0 };
        AUTO_ARENA struct arena a;
        struct job_snap *snaps;
        unsigned n;
        arena_init(&a, 16 * 1024, 0);
        TRY(jobs_query(js, &q, &a, &snaps, &n));
        jw_init(&t.w, out, false);
        jw_array(&t.w, NULL);
        for (unsigned i = 0; i < n; i++) { /* one may be gone meanwhile */
                AUTO_JOB_DOC struct job_doc d = { .plan = NULL };
                if (jobs__has_peers(js))
                        err_free(jobs__doc_get(js, snaps[i].id, &d));
                t.doc = &d;
                err_free(jobs__with_result(js, r->kind, str_of(snaps[i].id), id.n < message.n ? forget : tell, &t));
        }
        jw_array_end(&t.w);
        return buf_err(out);
}

/* ---- of all targets ---- */

static void write_message(void *arg, const struct cluster_node *target, struct buf *b)
{
        (void)target;
        buf_adds(b, *(const struct str *)arg);
}

static struct err *alone(struct jobs *js, const char *path, struct str message, struct arena *a,
                         struct job_report **ret)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(js)->cluster);
        AUTO_BUF struct buf b = BUF_INIT;
        struct job_report *one = arena_new(a, struct job_report);
        TRY(jobs__answer_here(js, path, message, &b));
        if (!one)
                return err_static(ERR_NO_MEMORY);
        str_copy(one->target, sizeof(one->target), str_of(snap->target->id));
        one->json = str_arena(a, buf_str(&b));
        *ret = one;
        return one->json.p ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *jobs__reports(struct jobs *js, const char *path, struct str message, struct arena *a,
                          struct job_report **ret, unsigned *ret_n)
{
        struct job_ask ask = { .path = path, .write = write_message, .arg = &message, .timeout_ns = ASK_TIMEOUT_NS };
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        struct job_answer *answers;
        struct err *e = NULL;
        unsigned n;
        *ret_n = 1;
        if (!jobs__has_peers(js))
                return alone(js, path, message, a, ret);
        TRY(jobs__ask_all(js, &ask, &snap, &answers, &n));
        struct job_report *list = arena_alloc(a, (n + 1) * sizeof(*list));
        for (unsigned i = 0; i < n && list && !e; i++) {
                e = answers[i].err;
                answers[i].err = NULL;
                str_copy(list[i].target, sizeof(list[i].target), str_of(answers[i].target->id));
                list[i].json = str_arena(a, buf_str(&answers[i].body));
                if (!e && !list[i].json.p)
                        e = err_static(ERR_NO_MEMORY);
        }
        jobs__answers_free(answers, n);
        TRY(e);
        *ret = list;
        *ret_n = n;
        return list ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *jobs__reports_forget(struct jobs *js, const char *path, struct str id)
{
        AUTO_BUF struct buf message = BUF_INIT;
        AUTO_ARENA struct arena a;
        struct job_report *reports;
        unsigned n;
        arena_init(&a, 4096, 0);
        buf_adds(&message, id);
        buf_addc(&message, '\0');
        TRY(buf_err(&message));
        return jobs__reports(js, path, buf_str(&message), &a, &reports, &n);
}

struct err *job_reports_join(const struct job_report *list, unsigned n, void (*add)(json_t *sum, json_t *one), json_t **ret)
{
        AUTO_JSON json_t *all = json_object();
        json_t *one;
        size_t k;
        if (!all)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < n; i++) {
                AUTO_JSON json_t *doc = NULL;
                TRY(json_parse(list[i].json, SIZE_MAX, &doc));
                json_array_foreach(doc, k, one) {
                        const char *id = json_string_value(json_object_get(one, "id"));
                        json_t *sum = id ? json_object_get(all, id) : NULL;
                        if (sum)
                                add(sum, one);
                        else if (id)
                                json_object_set(all, id, one);
                }
        }
        *ret = json_incref(all);
        return NULL;
}
