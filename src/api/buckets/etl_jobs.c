/* api/buckets/etl_jobs.c: see etl_jobs.h. The failures are listed target by target, in the order of their IDs. The value
 * of "next", and of the parameter "after", is TARGET:POSITION. */
#include "api/buckets/etl_jobs.h"

#include <stdlib.h>

#include "api/request/access.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/state.h"
#include "jobs/kinds/kinds.h"

#define PAGE_BYTES ((size_t)2 << 20) /* of all targets together */

bool api__etl_asks_for_job(const struct api_req *r)
{
        return r->rq->method == HTTP_GET && r->nitems == 3 && str_eq(r->items[0], STR("etl")) &&
               str_eq(r->items[1], STR("_job"));
}

static int by_target(const void *a, const void *b)
{
        return strcmp(((const struct job_report *)a)->target,
                      ((const struct job_report *)b)->target);
}

/* *ret is an object with each target's report, or null if it has none. */
static struct err *gather(struct api_req *r, struct str job, json_t **ret)
{
        struct str after = api_param(r, "after");
        struct job_etl_page page = { .bytes = PAGE_BYTES / MAX(r->snap->target_count, 1u) };
        struct job_report *list;
        unsigned n;
        const char *colon = after.n > 0 ? memrchr(after.p, ':', after.n) : NULL;
        if (after.n > 0 &&
            (colon == NULL ||
             !str_u64(str_skip(after, (size_t)(colon - after.p) + 1), &page.position)))
                return err_new(ERR_INVALID, "after: expecting the \"next\" of an earlier response");
        if (colon != NULL)
                page.target = (struct str){ after.p, (size_t)(colon - after.p) };
        TRY(job_etl_job_reports(r->api->jobs, job, &page, r->arena, &list, &n));
        qsort(list, n, sizeof(*list), by_target);
        *ret = json_object();
        for (unsigned i = 0; i < n; i++) {
                AUTO_JSON json_t *doc = NULL;
                TRY(json_parse(list[i].json, SIZE_MAX, &doc));
                json_t *report = json_object_get(doc, "report");
                if (json_object_set(*ret, list[i].target, report != NULL ? report : json_null()) !=
                    0)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

static const json_t *any_report(json_t *reports)
{
        const char *target;
        json_t *report;
        json_object_foreach (reports, target, report)
                if (json_is_object(report))
                        return report;
        return NULL;
}

static void write_failures(struct api_req *r, json_t *reports, struct json_w *w)
{
        const char *target;
        json_t *report, *one, *next = NULL;
        size_t i;
        jw_array(w, "obj_errors");
        json_object_foreach (reports, target, report) {
                json_array_foreach (json_object_get(report, "failures"), i, one)
                        jw_json(w, NULL, one);
                next = json_object_get(report, "next");
                if (next != NULL)
                        break;
        }
        if (next != NULL && !api__etl_asks_for_job(r)) { /* AIStore's clients show only this list */
                jw_object(w, NULL);
                jw_cstr(w, "obj_name", "");
                jw_cstr(w, "msg",
                        "more objects have failed: \"orlop etl failures JOB\" lists all of them");
                jw_int(w, "ecode", 500);
                jw_object_end(w);
        }
        jw_array_end(w);
        if (next != NULL)
                jw_strf(w, "next", "%s:%lld", target, (long long)json_integer_value(next));
}

/* Those of the same page as write_failures(). */
static void write_changes(json_t *reports, struct json_w *w)
{
        const char *target;
        json_t *report, *one;
        size_t i;
        jw_array(w, "changes");
        json_object_foreach (reports, target, report) {
                json_array_foreach (json_object_get(report, "changes"), i, one)
                        jw_json(w, NULL, one);
                if (json_object_get(report, "next") != NULL)
                        break;
        }
        jw_array_end(w);
}

static void write_summary(json_t *reports, struct json_w *w)
{
        static const char *const counts[] = { "transformed", "unchanged",   "dropped",
                                              "skipped",     "failed",      "stale",
                                              "deleted",     "stale_other", "excluded" };
        const char *target;
        json_t *report;
        bool running = false, aborted = false, resumed = false;
        jw_object(w, "job");
        for (size_t i = 0; i < ARRAY_LEN(counts); i++) {
                int64_t sum = 0;
                json_object_foreach (reports, target, report)
                        sum += json_integer_value(json_object_get(report, counts[i]));
                jw_int(w, counts[i], sum);
        }
        jw_array(w, "targets_without_report");
        json_object_foreach (reports, target, report) {
                running = running || json_is_true(json_object_get(report, "running"));
                aborted = aborted || json_is_true(json_object_get(report, "aborted"));
                resumed = resumed || json_is_true(json_object_get(report, "resumed"));
                if (!json_is_object(report))
                        jw_cstr(w, NULL, target);
        }
        jw_array_end(w);
        jw_bool(w, "running", running);
        jw_bool(w, "aborted", aborted);
        jw_bool(w, "resumed", resumed);
        jw_object_end(w);
}

struct err *api__etl_job_write(struct api_req *r, struct str job, struct json_w *w, bool *ret_known)
{
        AUTO_JSON json_t *reports = NULL;
        struct bck source;
        TRY(gather(r, job, &reports));
        const json_t *one = any_report(reports);
        *ret_known = one != NULL;
        if (one == NULL)
                return NULL;
        TRY(uname_parse(json_str(json_object_get(one, "source")), &source, NULL));
        if (api__etl_asks_for_job(r) || !api_may(r, NULL, STR_NONE, ACCESS_ADMIN))
                TRY(api_permit_prefix(r, &source, json_str(json_object_get(one, "prefix")),
                                      ACCESS_GET | ACCESS_LIST));
        write_failures(r, reports, w);
        write_changes(reports, w);
        write_summary(reports, w);
        return NULL;
}

struct err *api__etl_job(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        bool known;
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        TRY(api__etl_job_write(r, r->items[2], &w, &known));
        jw_object_end(&w);
        if (known)
                return api_reply_json(r, &b);
        return err_new(ERR_JOB_NOT_FOUND,
                       "no target has a report of ETL job \"" STR_FMT
                       "\"; targets forget them when they restart, and have none during an upgrade",
                       STR_ARG(r->items[2]));
}
