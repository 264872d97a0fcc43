/* jobs/kinds/etl.c: etl-inline: an ETL runs on every target as long as this job does.
 *
 * The part of a target is the life of its transformer there. One that cannot start ends the job, and so all others. Its record
 * in the cluster's state says what to run, and, once the job has been stopped, that it is not to run: a node that only
 * restarts goes on with it. */
#include <stdio.h>

#include "jobs/core/ask.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "jobs/kinds/kinds.h"
#include "jobs/kinds/transform_report.h"
#include "os/clock.h"

#define KNOWN_NS (10 * NS_PER_SEC) /* until the record is here at the latest */

struct args {
        struct str name;
};

/* The job may be here before the record is. */
static struct err *find_record(struct job *j, struct str name, struct arena *a, struct etl_record *ret)
{
        for (int64_t until = clock_mono_ns() + KNOWN_NS;;) {
                struct err *e = etl_record_get(job_node(j)->etl, name, a, ret);

                if (!e && str_eq(ret->job, str_of(job__id(j))))
                        return NULL;
                if (clock_mono_ns() > until)
                        return e ? e : err_new(ERR_CANCELLED, "another job runs this ETL");
                err_free(e);
                if (!job__sleep(j, 50 * NS_PER_MS))
                        return job__cancelled();
        }
}

static struct err *note_stop(struct job *j, struct str name)
{
        AUTO_ARENA struct arena a;
        struct etl_record r;
        struct err *e;

        arena_init(&a, 1024, 0);
        e = etl_record_get(job_node(j)->etl, name, &a, &r);
        if (err_code(e) == ERR_JOB_NOT_FOUND) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        if (r.stopped || !str_eq(r.job, str_of(job__id(j))))
                return NULL;
        r.stopped = true;
        return etl_record_put(job_node(j)->etl, &r);
}

static struct err *run(struct job *j, void *plan)
{
        static const struct json_field fields[] = { JSON_FIELD(struct args, "name", JSON_F_STR, name) };
        AUTO_JSON json_t *doc = NULL;
        AUTO_ARENA struct arena a;
        struct args args = { STR_NONE };
        struct etl_record r;
        struct err *e;

        arena_init(&a, 1024, 0);
        TRY(job__plan_args(plan, fields, ARRAY_LEN(fields), &args, &doc));
        TRY(find_record(j, args.name, &a, &r));
        {
                JOB_ONLY_SCOPE(j);
                e = etl_run(job_node(j)->etl, &r);
        }
        if (job__goes_on_later(j))
                return e;
        return err_first(e, note_stop(j, args.name));
}

struct err *job_start_etl(struct jobs *js, const struct etl_record *r)
{
        struct job_plan *p;
        struct str args;
        struct err *e;

        TRY(job__plan_new(jobs__kind(js, "etl-inline"), &p));
        str_copy(p->id, sizeof(p->id), r->job);
        args = str_printf(&p->arena, "{\"name\":\"" STR_FMT "\"}", STR_ARG(r->name));
        e = job__plan_text(p, args, &p->args);
        if (e) {
                job__plan_free(p);
                return e;
        }
        snprintf(p->ctlmsg, sizeof(p->ctlmsg), "ETL " STR_FMT, STR_ARG(r->name));
        return jobs__launch(js, p, (char[40]){ "" });
}

/* Without other nodes there are no documents of jobs: what ran before a restart begins here. */
static struct err *look(struct jobs *js, const struct snapshot *snap)
{
        AUTO_ARENA struct arena a;
        struct etl_record *list;
        unsigned n;

        (void)snap;
        arena_init(&a, 4096, 0);
        if (jobs__has_peers(js))
                return NULL;
        TRY(etl_record_list(jobs__node(js)->etl, &a, &list, &n));
        for (unsigned i = 0; i < n; i++)
                if (!list[i].stopped && !jobs__knows(js, list[i].job.p))
                        TRY(job_start_etl(js, &list[i]));
        return NULL;
}

/* ---- questions ---- */

struct question {
        struct str name, job;
        bool log, errors, report;
        struct str target; /* with `report`: struct job_etl_page */
        uint64_t position, bytes;
};

static struct err *write_report(struct jobs *js, const struct question *q, struct json_w *w)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(js)->cluster);
        int order = snap->target != NULL ? str_cmp(str_of(snap->target->id), q->target) : 1;

        if (order < 0)
                return transform_report_write(js, q->job, UINT64_MAX, 0, w);
        return transform_report_write(js, q->job, order == 0 ? q->position : 0, (size_t)q->bytes, w);
}

/* See docs/format/etl.md. */
static struct err *tell(struct jobs *js, struct str message, struct buf *out)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct question, "name", JSON_F_STR, name),
                JSON_FIELD(struct question, "job", JSON_F_STR, job),
                JSON_FIELD(struct question, "errors", JSON_F_BOOL, errors),
                JSON_FIELD(struct question, "log", JSON_F_BOOL, log),
                JSON_FIELD(struct question, "report", JSON_F_BOOL, report),
                JSON_FIELD(struct question, "target", JSON_F_STR, target),
                JSON_FIELD(struct question, "position", JSON_F_U64S, position),
                JSON_FIELD(struct question, "bytes", JSON_F_U64S, bytes),
        };
        AUTO_JSON json_t *doc = NULL;
        struct question q = { .name = STR_NONE };
        struct json_w w;
        char job[40];

        TRY(json_parse(message, message.n, &doc));
        TRY(json_decode(doc, fields, ARRAY_LEN(fields), false, "question", &q));
        str_copy(job, sizeof(job), q.job);
        jw_init(&w, out, false);
        jw_object(&w, NULL);
        if (q.report)
                TRY(write_report(js, &q, &w));
        else
                etl_tell(jobs__node(js)->etl, q.name, q.errors ? job : NULL, q.log, &w);
        jw_object_end(&w);
        return buf_err(out);
}

struct err *job_etl_reports(struct jobs *js, struct str name, const char *job, bool log, struct arena *a, struct job_report **ret,
                            unsigned *ret_n)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;

        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_str(&w, "name", name);
        jw_cstr(&w, "job", job);
        jw_bool(&w, "errors", job != NULL);
        jw_bool(&w, "log", log);
        jw_object_end(&w);
        TRY(buf_err(&b));
        return jobs__reports(js, "/jobs/etl", buf_str(&b), a, ret, ret_n);
}

struct err *job_etl_job_reports(struct jobs *js, struct str job, const struct job_etl_page *page, struct arena *a,
                                struct job_report **ret, unsigned *ret_n)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;

        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_str(&w, "job", job);
        jw_bool(&w, "report", true);
        jw_str(&w, "target", page->target);
        jw_u64s(&w, "position", page->position);
        jw_u64s(&w, "bytes", page->bytes);
        jw_object_end(&w);
        TRY(buf_err(&b));
        return jobs__reports(js, "/jobs/etl", buf_str(&b), a, ret, ret_n);
}

static const struct job_route routes[] = { { .path = "/jobs/etl", .answer = tell }, { .path = NULL } };
const struct job_work job_work_etl = {
        .part = run, .id_prefix = "etl-", .routes = routes, .look = look, .look_every_ns = 2 * NS_PER_SEC
};
