/* api/buckets/download.c: /v1/download: objects from links: starting, reports, stopping and
 * forgetting. Each target tells of its part; here they become one.
 *
 * Bodies are flat, also those of GET and DELETE: {"id", "regex", "only_active_tasks"}. */
#include "api/buckets/job_rights.h"
#include "api/buckets/jobs.h"
#include "api/request/access.h"
#include "api/request/bucket_find.h"
#include "api/request/message.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/route.h"
#include "base/regex.h"
#include "meta/hub.h"

static struct err *read_body(struct api_req *r, json_t **ret)
{
        struct str body;
        TRY(http_req_read_all(r->rq, CONTROL_BODY_MAX, &body));
        if (str_trim(body).n == 0)
                return err_new(ERR_MALFORMED, "failed to unmarshal the download request: EOF (the body is empty)");
        TRY(api_reserve(r, api__json_cost(body)));
        TRY_WRAP(json_parse_file(body, CONTROL_BODY_MAX, ret),
                 "failed to unmarshal the download request");
        return NULL;
}

/* ---- start ---- */

/* Links to the hub are read through its buckets, which a job cannot add by itself. A link to a kernel is
 * downloaded directly unless hf://kernels exists. */
static struct err *add_hub_buckets(struct api_req *r)
{
        for (enum hub_type type = HUB_MODELS; type <= HUB_DATASETS; type++) {
                struct bck b = hub_bck(type);
                if (api__cloud_reaches(r, &b) && snapshot_bucket(r->snap, &b) == NULL)
                        TRY(api__cloud_adopt(r, &b));
        }
        return NULL;
}

static struct err *post_download(struct api_req *r)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        AUTO_JSON json_t *request = NULL;
        AUTO_BUF struct buf b = BUF_INIT;
        const struct bucket *to;
        struct json_w w;
        char id[40], about[DOWNLOAD_ABOUT_MAX];
        TRY(read_body(r, &request));
        bool from_cloud;
        TRY(job_download_check(request, &r->bck, &from_cloud, about));
        api__resolve_alias(r, &r->bck);
        const struct bucket *known = snapshot_bucket(r->snap, &r->bck);
        if (from_cloud && (known == NULL || known->props.backend_bck.name[0] == '\0'))
                TRY(api__check_remote(r, "download from a backend"));
        TRY(api_permit(r, &r->bck, ACCESS_PUT));
        TRY(etl_permit(r->node->etl, json_str(json_object_get(request, "etl_name")), STR_NONE));
        TRY(api__destination(r, &r->bck, &snap, &to));
        TRY(api_check_access(r, to, ACCESS_PUT));
        TRY(add_hub_buckets(r));
        TRY(job_start_download(r->api->jobs, to, request, about, id));
        job_rights_record(r, id);
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_cstr(&w, "id", id);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

/* ---- reports ---- */

static struct err *not_found(struct str id)
{
        return err_new(ERR_JOB_NOT_FOUND, "download job \"" STR_FMT "\" does not exist", STR_ARG(id));
}

static bool has_ended(const json_t *report)
{
        return !str_starts(json_str(json_object_get(report, "finished_time")), STR("0001-"));
}

/* Adds the report of one more target: sums; over when all are, aborted when one is. */
static void add_report(json_t *sum, json_t *one)
{
        static const char *const counts[] = { "finished_cnt", "scheduled_cnt", "skipped_cnt", "error_cnt", "total" };
        static const char *const lists[] = { "current_tasks", "finished_tasks", "download_errors" };
        for (size_t i = 0; i < ARRAY_LEN(counts); i++)
                json_object_set_new(sum, counts[i], json_integer(json_integer_value(json_object_get(sum, counts[i])) + json_integer_value(json_object_get(one, counts[i]))));
        for (size_t i = 0; i < ARRAY_LEN(lists); i++)
                if (json_object_get(one, lists[i]) && json_object_get(sum, lists[i]))
                        json_array_extend(json_object_get(sum, lists[i]), json_object_get(one, lists[i]));
                else if (json_object_get(one, lists[i]))
                        json_object_set(sum, lists[i], json_object_get(one, lists[i]));
        json_object_set_new(sum, "all_dispatched", json_boolean(json_is_true(json_object_get(sum, "all_dispatched")) && json_is_true(json_object_get(one, "all_dispatched"))));
        json_object_set_new(sum, "aborted", json_boolean(json_is_true(json_object_get(sum, "aborted")) || json_is_true(json_object_get(one, "aborted"))));
        struct str a = json_str(json_object_get(sum, "finished_time")), b = json_str(json_object_get(one, "finished_time"));
        if (has_ended(sum) && (!has_ended(one) || str_cmp(b, a) > 0))
                json_object_set(sum, "finished_time", json_object_get(one, "finished_time"));
}

/* {id: report} of one download, or (empty id) of all. */
static struct err *gather(struct api_req *r, struct str id, json_t **ret)
{
        struct job_report *reports;
        unsigned n;
        TRY(job_download_reports(r->api->jobs, id, r->arena, &reports, &n));
        return job_reports_join(reports, n, add_report, ret);
}

static struct err *list(struct api_req *r, struct str pattern, bool only_active)
{
        AUTO_JSON json_t *all = NULL;
        AUTO_REGEX struct regex *re = NULL;
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        const char *id;
        json_t *one;
        TRY_WRAP(regex_new(pattern, &re), "regex");
        TRY(gather(r, STR(""), &all));
        api__json(r, &w, &b);
        jw_array(&w, NULL);
        json_object_foreach(all, id, one) {
                bool yes = false;
                if (!only_active || !has_ended(one))
                        TRY(regex_find(re, json_str(json_object_get(one, "description")), &yes));
                if (yes)
                        jw_json(&w, NULL, one);
        }
        jw_array_end(&w);
        return api_reply_json(r, &b);
}

struct question {
        struct str id, regex;
        bool only_active;
};

static struct err *read_question(struct api_req *r, json_t **doc, struct question *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct question, "id", JSON_F_STR, id),
                JSON_FIELD(struct question, "regex", JSON_F_STR, regex),
                JSON_FIELD(struct question, "only_active_tasks", JSON_F_BOOL, only_active),
        };
        *ret = (struct question){ .id = STR("") };
        TRY(read_body(r, doc));
        TRY(json_decode(*doc, fields, ARRAY_LEN(fields), false, "download request", ret));
        return ret->id.n > 0 && ret->regex.n > 0 ? err_new(ERR_INVALID, "download: an id and a regex: expecting one of them") : NULL;
}

static struct err *get_download(struct api_req *r)
{
        AUTO_JSON json_t *doc = NULL, *all = NULL;
        AUTO_BUF struct buf b = BUF_INIT;
        struct question q;
        struct json_w w;
        TRY(read_question(r, &doc, &q));
        if (q.id.n == 0)
                return list(r, q.regex, q.only_active);
        TRY(gather(r, q.id, &all));
        json_t *one = json_object_iter_value(json_object_iter(all));
        if (!one)
                return not_found(q.id);
        if (q.only_active) {
                json_object_del(one, "finished_tasks");
                json_object_del(one, "download_errors");
        }
        api__json(r, &w, &b);
        jw_json(&w, NULL, one);
        return api_reply_json(r, &b);
}

/* ---- end ---- */

static struct err *delete_download(struct api_req *r)
{
        AUTO_JSON json_t *doc = NULL, *all = NULL;
        struct question q;
        TRY(read_question(r, &doc, &q));
        if (q.id.n == 0)
                return err_new(ERR_INVALID, "download job ID is missing");
        bool stop = r->nitems == 2 && str_eq(r->items[1], STR("abort"));
        if (!stop && (r->nitems != 2 || !str_eq(r->items[1], STR("remove"))))
                return err_new(ERR_INVALID, "invalid path: expecting /v1/download/abort or /v1/download/remove");
        TRY(gather(r, q.id, &all));
        const json_t *one = json_object_iter_value(json_object_iter(all));
        if (!one)
                return not_found(q.id);
        if (stop)
                TRY(jobs_stop(r->api->jobs, &(struct job_query){ .id = q.id, .kind = STR("download") }, "user abort"));
        else if (!has_ended(one))
                return err_new(ERR_INVALID, "download job " STR_FMT " is still running: abort it first", STR_ARG(q.id));
        else
                TRY(job_download_forget(r->api->jobs, q.id));
        api_reply_empty(r, 200);
        return NULL;
}

const struct api_route api_routes_download[] = {
        { HTTP_GET, "download", NULL, NEED_NONE, 0, get_download, DOES_NO_DATA },
        { HTTP_POST, "download", NULL, NEED_PRIMARY, 0, post_download, DOES_WRITE },
        { HTTP_DELETE, "download", NULL, NEED_PRIMARY, 0, delete_download, DOES_NO_DATA },
        { .fn = NULL },
};
