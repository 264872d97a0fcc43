/* api/buckets/sort.c: /v1/sort: starting a sort of shards (dsort), reports about it, stopping and
 * forgetting it. */
#include "api/buckets/job_access.h"
#include "api/buckets/job_rights.h"
#include "api/buckets/jobs.h"
#include "api/request/access.h"
#include "api/request/ask.h"
#include "api/request/bucket_find.h"
#include "api/request/message.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/route.h"
#include "base/regex.h"
#include "meta/selection.h"

/* ---- start ---- */

#define MAP_MAX ((size_t)1 << 20)

/* The object's content, in the request's arena. */
static struct err *read_object(struct api_req *r, const struct bucket *b, struct str name, struct str *ret)
{
        struct flow_object o;
        struct err *e;
        size_t size;
        char *p;

        TRY(flow_open(r->node, b, name, NULL, r->arena, &o));
        size = (size_t)o.meta.size;
        p = size <= MAP_MAX ? arena_alloc(r->arena, size + 1) : NULL;
        e = p ? flow_object_read(&o, 0, p, size) : err_new(ERR_TOO_LARGE, "ekm_file: %zu bytes", size);
        flow_object_close(&o);
        TRY(e);
        *ret = (struct str){ p, size };
        return NULL;
}

/* The text of an external key map: an object of this cluster, named by its URL. Other places are
 * not asked: a request must not make the server call whom it likes. */
static struct err *read_map(struct api_req *r, struct str url, struct str *ret)
{
        ptrdiff_t at = str_find_str(url, STR("/v1/objects/"));
        const struct cluster_node *owner;
        struct api_ask one;
        const struct bucket *b;
        struct str path, name;
        struct bck bck;

        if (at < 0)
                return err_new(ERR_INVALID, "ekm_file: \"" STR_FMT "\" is not the URL of an object of this cluster",
                               STR_ARG(url));
        path = str_skip(url, (size_t)at + sizeof("/v1/objects/") - 1);
        TRY(str_percent_decode(r->arena, str_cut(&path, '?'), false, &name));
        TRY_WRAP(bck_make(str_cut(&name, '/'), STR(""), STR(""), &bck), "ekm_file");
        TRY_WRAP(api_find_bucket(r, &bck, &b), "ekm_file");
        TRY_WRAP(object_name_check(name), "ekm_file");
        TRY(api_permit_object(r, &b->bck, name, ACCESS_GET));
        owner = snapshot_owner_of(r->snap, snapshot_digest(b, name));
        if (!owner || api__is_own(r, owner)) {
                TRY_WRAP(read_object(r, b, name, ret), "ekm_file");
                return NULL;
        }
        one = (struct api_ask){ .node = owner };
        path = str_skip(url, (size_t)at); /* without its query, which could name another bucket */
        TRY_WRAP(api__ask(r, "GET", str_cut(&path, '?'), STR_NONE, &one, 1), "ekm_file");
        *ret = one.answer;
        return NULL;
}

/* A listed name counts as a prefix, because a sort may add an extension to it. */
static struct err *permit_input(struct api_req *r, const struct dsort_buckets *b)
{
        struct selection s;
        struct str prefix;

        for (size_t i = 0; i < json_array_size(b->names); i++) {
                TRY(str_from_text(r->arena, json_str(json_array_get(b->names, i)), &prefix));
                TRY(api_permit_prefix(r, &b->in, prefix, ACCESS_GET | ACCESS_LIST));
        }
        if (b->names)
                return NULL;
        TRY(selection_parse(b->in_template, &s));
        TRY(job_access_prefix_of(&s, b->in_template, &prefix));
        return api_permit_prefix(r, &b->in, prefix, ACCESS_GET | ACCESS_LIST);
}

/* A key map can give the new shards any names. */
static struct err *permit_output(struct api_req *r, const struct dsort_buckets *b)
{
        struct selection s = { .kind = SELECT_ALL };
        struct str prefix;

        if (b->map.n == 0)
                TRY(selection_parse_new(b->out_template, &s));
        TRY(job_access_prefix_of(&s, b->out_template, &prefix));
        return api_permit_prefix(r, &b->out, prefix, ACCESS_PUT);
}

static struct err *post_sort(struct api_req *r)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        AUTO_JSON json_t *doc = NULL;
        const struct bucket *out = NULL;
        struct str body, map = STR_NONE;
        struct dsort_buckets b;
        char id[40];

        TRY(http_req_read_all(r->rq, CONTROL_BODY_MAX, &body));
        if (str_trim(body).n == 0)
                return err_new(ERR_MALFORMED, "failed to unmarshal dsort request: EOF (the body is empty)");
        TRY(api_reserve(r, api__json_cost(body)));
        TRY_WRAP(json_parse_file(body, CONTROL_BODY_MAX, &doc),
                 "failed to unmarshal dsort request");
        TRY_WRAP(job_dsort_check(doc, &b), "dsort");
        api__resolve_alias(r, &b.in);
        api__resolve_alias(r, &b.out);
        TRY(permit_input(r, &b));
        r->bck = b.in;
        TRY(api__find_named(r, &b.in, &r->bucket));
        TRY(api__bucket_allows(r, r->bucket, ACCESS_GET | ACCESS_LIST));
        if (b.map.n > 0)
                TRY(read_map(r, b.map, &map));
        if (!b.dry_run) {
                TRY(permit_output(r, &b));
                TRY(api__destination(r, &b.out, &snap, &out));
                TRY(api__bucket_allows(r, out, ACCESS_PUT));
        }
        TRY(job_start_dsort(r->api->jobs, r->bucket, out, doc, map, id));
        return api__reply_id(r, id);
}

/* ---- reports ---- */

static struct err *not_found(struct str id)
{
        return err_new(ERR_JOB_NOT_FOUND, "dsort job \"" STR_FMT "\" does not exist", STR_ARG(id));
}

/* {target: report}. */
static struct err *one_report(struct api_req *r, struct str id)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct job_report *list;
        struct json_w w;
        unsigned n, found = 0;

        TRY(job_dsort_reports(r->api->jobs, id, r->arena, &list, &n));
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        for (unsigned i = 0; i < n; i++) {
                AUTO_JSON json_t *doc = NULL;

                TRY(json_parse(list[i].json, SIZE_MAX, &doc));
                if (json_array_size(doc) == 0)
                        continue;
                jw_json(&w, list[i].target, json_array_get(doc, 0));
                found++;
        }
        jw_object_end(&w);
        return found ? api_reply_json(r, &b) : not_found(id);
}

/* Adds the report of one more target: sums; over when all are, aborted when one is. */
static void add_report(json_t *sum, json_t *one)
{
        static const char *const sums[] = { "loc-objs", "loc-bytes" };
        bool aborted = json_is_true(json_object_get(sum, "aborted")) || json_is_true(json_object_get(one, "aborted")),
             archived = json_is_true(json_object_get(sum, "archived")) && json_is_true(json_object_get(one, "archived"));

        for (size_t i = 0; i < ARRAY_LEN(sums); i++) {
                uint64_t a = 0, b = 0;
                char text[32];

                str_u64(json_str(json_object_get(sum, sums[i])), &a);
                str_u64(json_str(json_object_get(one, sums[i])), &b);
                snprintf(text, sizeof(text), "%llu", (unsigned long long)(a + b));
                json_object_set_new(sum, sums[i], json_string(text));
        }
        json_object_set_new(sum, "aborted", json_boolean(aborted));
        json_object_set_new(sum, "archived", json_boolean(archived));
}

static struct err *wanted(const json_t *report, const struct regex *re, bool only_active, bool *ret)
{
        const char *text = json_string_value(json_object_get(json_object_get(report, "Metrics"), "description"));
        bool active = !json_is_true(json_object_get(report, "archived")) && !json_is_true(json_object_get(report, "aborted"));

        *ret = false;
        return active || !only_active ? regex_find(re, str_of(text ? text : ""), ret) : NULL;
}

/* The jobs whose description matches, among those with these IDs (empty: all). */
static struct err *list(struct api_req *r, struct str ids)
{
        bool only_active = str_eq(api_param(r, "only_active"), STR("true")), yes;
        AUTO_JSON json_t *all = NULL;
        AUTO_REGEX struct regex *re = NULL;
        AUTO_BUF struct buf b = BUF_INIT;
        struct job_report *reports;
        struct json_w w;
        const char *id;
        json_t *one;
        unsigned n;

        TRY_WRAP(regex_new(api_param(r, "regex"), &re), "regex");
        TRY(job_dsort_reports(r->api->jobs, STR(""), r->arena, &reports, &n));
        TRY(job_reports_join(reports, n, add_report, &all));
        api__json(r, &w, &b);
        jw_array(&w, NULL);
        json_object_foreach(all, id, one) {
                TRY(wanted(one, re, only_active, &yes));
                if (yes && (ids.n == 0 || str_find_str(ids, str_of(id)) >= 0))
                        jw_json(&w, NULL, one);
        }
        jw_array_end(&w);
        return api_reply_json(r, &b);
}

static struct err *get_sort(struct api_req *r)
{
        struct str id = api_param(r, "uuid");
        struct job_query q = { .id = id, .kind = STR("dsort") };

        TRY(job_rights_narrow(r, &q));
        return id.n > 0 ? one_report(r, q.id) : list(r, q.id);
}

/* ---- end ---- */

/* *ret_running: on some target. */
static struct err *find(struct api_req *r, struct str id, bool *ret_running)
{
        struct job_query q = { .id = id, .kind = STR("dsort") };
        struct job_target_snaps *all;
        unsigned n, found = 0;

        if (id.n == 0)
                return err_new(ERR_INVALID, "dsort: uuid is missing");
        TRY(jobs_query_all(r->api->jobs, &q, r->arena, &all, &n));
        *ret_running = false;
        for (unsigned i = 0; i < n; i++)
                for (unsigned k = 0; k < all[i].n; k++, found++)
                        *ret_running = *ret_running || all[i].snaps[k].end_ns == 0;
        return found ? NULL : not_found(id);
}

static struct err *delete_sort(struct api_req *r)
{
        struct str id = api_param(r, "uuid");
        struct job_query q = { .id = id, .kind = STR("dsort") };
        bool running = false;

        TRY(job_rights_narrow(r, &q));
        TRY(find(r, id, &running));
        if (r->nitems > 1 && str_eq(r->items[1], STR("abort")))
                TRY(jobs_stop(r->api->jobs, &q, "user abort"));
        else if (r->nitems > 1)
                return err_new(ERR_INVALID, "invalid path: expecting /v1/sort or /v1/sort/abort");
        else if (running)
                return err_new(ERR_INVALID, "dsort job " STR_FMT " still in progress and cannot be removed", STR_ARG(id));
        else
                TRY(job_dsort_forget(r->api->jobs, q.id));
        api_reply_empty(r, 200);
        return NULL;
}

const struct api_route api_routes_sort[] = {
        { HTTP_GET, "sort", NULL, NEED_TOKEN, 0, get_sort, DOES_NO_DATA },
        { HTTP_POST, "sort", NULL, NEED_TOKEN | NEED_PRIMARY, 0, post_sort,
          DOES_READ | DOES_WRITE | DOES_LIST },
        { HTTP_DELETE, "sort", NULL, NEED_TOKEN | NEED_PRIMARY, 0, delete_sort, DOES_NO_DATA },
        { .fn = NULL },
};
