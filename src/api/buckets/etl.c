/* api/buckets/etl.c: /v1/etl: transformers made, shown, stopped, started and removed.
 *
 * The record of an ETL is a document of the cluster's state, its life a job (jobs/kinds/etl.c). A request that makes or
 * starts one is answered when it is ready on every target, which may take minutes. */
#include "api/buckets/etl_jobs.h"
#include "api/buckets/jobs.h"
#include "api/request/access.h"
#include "api/request/author.h"
#include "api/request/message.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/route.h"
#include "api/users/people.h"
#include "base/log_limit.h"
#include "os/clock.h"
#include "os/random.h"

#define LOOK_NS (100 * NS_PER_MS)
#define STOP_NS (15 * NS_PER_SEC)
#define SPARE_NS (30 * NS_PER_SEC) /* beyond the transformer's own time */
#define RUNNING_MAX 16u            /* each has a worker of jobs for itself */
#define OWNED_MAX 4u               /* ETLs of one user, so that others can still start theirs */

struct err *api__no_etl(struct api_req *r)
{
        (void)r;
        return err_new(ERR_UNSUPPORTED,
                       "ETL is disabled on this node: start orlopd with --etl FILE");
}

struct err *api__etl_is_on(struct api_req *r)
{
        /* A process that is no target runs none, and does not know. */
        return etl_is_on(r->node->etl) || r->snap->target == NULL ? NULL : api__no_etl(r);
}

/* ---- permissions ---- */

static bool is_admin(struct api_req *r)
{
        return api_may(r, NULL, STR_NONE, ACCESS_ADMIN);
}

static struct err *permit_defining(struct api_req *r)
{
        struct err *e = api_role_defines_etls(r) ? NULL : api_permit(r, NULL, ACCESS_ADMIN);
        return err_wrap(
                e,
                "defining and managing ETLs requires a role that an administrator has given --etl");
}

/* The ETL that the path names, for its owner or an administrator. Its definition and its log can hold secrets. */
static struct err *find_own(struct api_req *r, struct etl_record *ret)
{
        TRY(permit_defining(r));
        TRY(api__etl_is_on(r));
        if (r->nitems < 2)
                return api__bad_uri(r);
        TRY(etl_record_get(r->node->etl, r->items[1], r->arena, ret));
        if (r->grant != NULL && str_eq(ret->owner, str_of(r->grant->user)))
                return NULL;
        struct err *e = api_permit(r, NULL, ACCESS_ADMIN);
        return err_wrap(e, "ETL \"" STR_FMT "\" belongs to another user", STR_ARG(ret->name));
}

/* Targets retain the errors of an earlier ETL of the same name, which can quote another user's data. */
static bool may_see_error(struct api_req *r, const json_t *error)
{
        return is_admin(r) || str_eq(json_str(json_object_get(error, "owner")), api__asker(r));
}

/* ---- what targets tell ---- */

struct told {
        struct job_report *list;
        json_t **doc; /* of each target */
        unsigned n;
};

static void told_fini(struct told *t)
{
        for (unsigned i = 0; i < t->n; i++)
                json_decref(t->doc[i]);
}
#define AUTO_TOLD __attribute__((cleanup(told_fini)))

/* job: whose errors are wanted; null: none. */
static struct err *ask(struct api_req *r, struct str name, const char *job, bool log, struct told *ret)
{
        unsigned n;
        TRY(job_etl_reports(r->api->jobs, name, job, log, r->arena, &ret->list, &n));
        ret->doc = arena_zalloc(r->arena, (n + 1) * sizeof(*ret->doc));
        if (ret->doc == NULL)
                return err_static(ERR_NO_MEMORY);
        for (; ret->n < n; ret->n++)
                TRY(json_parse(ret->list[ret->n].json, SIZE_MAX, &ret->doc[ret->n]));
        return NULL;
}

static bool runs(const json_t *one)
{
        return json_object_get(one, "ready") != NULL;
}

static bool is_ready(const struct told *t)
{
        for (unsigned i = 0; i < t->n; i++)
                if (!json_is_true(json_object_get(t->doc[i], "ready")))
                        return false;
        return t->n > 0;
}

/* The last words of the first transformer that failed. */
static struct err *why(struct api_req *r, const struct etl_record *record)
{
        AUTO_TOLD struct told t = { .n = 0 };
        TRY(ask(r, record->name, record->job.p, false, &t));
        for (unsigned i = 0; i < t.n; i++) {
                const json_t *first = json_array_get(json_object_get(t.doc[i], "errors"), 0);
                if (first != NULL)
                        return err_new(ERR_INVALID, "target %s: " STR_FMT, t.list[i].target, STR_ARG(json_str(json_object_get(first, "msg"))));
        }
        return err_new(ERR_INVALID, "ETL \"" STR_FMT "\" could not be started", STR_ARG(record->name));
}

/* ---- start and stop ---- */

static struct err *wait_ready(struct api_req *r, const struct etl_record *record, int64_t patience_ns)
{
        for (int64_t until = clock_mono_ns() + patience_ns + SPARE_NS; clock_mono_ns() < until;) {
                AUTO_TOLD struct told t = { .n = 0 };
                struct etl_record now;
                TRY(etl_record_get(r->node->etl, record->name, r->arena, &now));
                if (now.stopped || !str_eq(now.job, record->job))
                        return why(r, record);
                TRY(ask(r, record->name, NULL, false, &t));
                if (is_ready(&t))
                        return NULL;
                clock_sleep_ns(LOOK_NS);
        }
        return err_new(ERR_INVALID, "ETL \"" STR_FMT "\" was not ready in time (timeout)", STR_ARG(record->name));
}

/* Returns when it runs nowhere any more, so that one of the same name can be started. */
static struct err *stop(struct api_req *r, struct etl_record *record, const char *reason)
{
        struct job_query q = { .id = record->job };
        if (!record->stopped) {
                record->stopped = true;
                TRY(etl_record_put(r->node->etl, record));
        }
        TRY(jobs_stop(r->api->jobs, &q, reason));
        for (int64_t until = clock_mono_ns() + STOP_NS; clock_mono_ns() < until;) {
                AUTO_TOLD struct told t = { .n = 0 };
                bool any = false;
                TRY(ask(r, record->name, NULL, false, &t));
                for (unsigned i = 0; i < t.n; i++)
                        any = any || runs(t.doc[i]);
                if (!any)
                        return NULL;
                clock_sleep_ns(LOOK_NS / 4);
        }
        return NULL;
}

static struct err *check_count(struct api_req *r, const struct etl_record *record)
{
        struct etl_record *list;
        unsigned n, running = 0, owned = 0;
        TRY(etl_record_list(r->node->etl, r->arena, &list, &n));
        for (unsigned i = 0; i < n; i++) {
                running += !list[i].stopped;
                owned +=
                        str_eq(list[i].owner, record->owner) && !str_eq(list[i].name, record->name);
        }
        if (record->owner.n > 0 && owned >= OWNED_MAX)
                return err_new(ERR_INVALID,
                               "a user can have at most %u ETLs: remove one with \"orlop etl rm\"",
                               OWNED_MAX);
        return running < RUNNING_MAX ? NULL : err_new(ERR_INVALID, "%u ETLs are running: stop one first", running);
}

/* Answers with the job's id. */
static struct err *start(struct api_req *r, struct etl_record *record, int64_t patience_ns)
{
        char id[40] = "etl-";
        bool is_new = record->job.n == 0;
        random_id(id + 4, 10);
        record->job = str_of(id);
        record->stopped = false;
        TRY(check_count(r, record));
        TRY((is_new ? etl_record_add : etl_record_put)(r->node->etl, record));
        struct err *e = job_start_etl(r->api->jobs, record);
        if (e == NULL)
                e = wait_ready(r, record, patience_ns);
        if (e != NULL) {
                log_err_limited(LOG_WARN, "api", stop(r, record, "it could not be started"), "ETL " STR_FMT, STR_ARG(record->name));
                return e;
        }
        api_reply_text(r, 200, record->job);
        return NULL;
}

/* ---- requests that change something: at the leader ---- */

static struct err *put_etl(struct api_req *r)
{
        struct etl_record record = { .stopped = false };
        char definition[17] = "";
        int64_t patience_ns;
        TRY(permit_defining(r));
        TRY(api__etl_is_on(r));
        if (r->grant != NULL && !is_admin(r))
                record.owner = str_of(r->grant->user);
        if (r->body.p == NULL)
                TRY(http_req_read_all(r->rq, CONTROL_BODY_MAX, &r->body));
        TRY(api_reserve(r, api__json_cost(r->body)));
        record.message = str_trim(r->body);
        random_id(definition, sizeof(definition) - 1);
        record.definition = str_of(definition);
        TRY(etl_check(r->node->etl, &record, r->arena, &patience_ns));
        return start(r, &record, patience_ns);
}

static struct err *post_etl(struct api_req *r)
{
        struct etl_record record;
        int64_t patience_ns;
        TRY(find_own(r, &record));
        if (r->nitems != 3)
                return api__bad_uri(r);
        if (str_eq(r->items[2], STR("stop"))) {
                TRY(stop(r, &record, "stopped by a client"));
                api_reply_empty(r, 200);
                return NULL;
        }
        if (!str_eq(r->items[2], STR("start")))
                return api__bad_uri(r);
        if (!record.stopped)
                return err_new(ERR_INVALID, "etl job \"" STR_FMT "\" is already running", STR_ARG(record.name));
        TRY(etl_check(r->node->etl, &record, r->arena, &patience_ns));
        return start(r, &record, patience_ns);
}

static struct err *delete_etl(struct api_req *r)
{
        struct etl_record record;
        TRY(find_own(r, &record));
        if (r->nitems != 2)
                return api__bad_uri(r);
        TRY(stop(r, &record, "removed by a client"));
        TRY(etl_record_remove(r->node->etl, record.name));
        api_reply_empty(r, 200);
        return NULL;
}

/* ---- questions ---- */

static struct err *write_entry(struct api_req *r, const struct etl_record *record, struct json_w *w)
{
        static const char *const counts[] = { "obj_count", "in_bytes", "out_bytes" };
        AUTO_TOLD struct told t = { .n = 0 };
        TRY(ask(r, record->name, NULL, false, &t));
        jw_object(w, NULL);
        jw_str(w, "id", record->name);
        jw_cstr(w, "stage", record->stopped ? "Aborted" : is_ready(&t) ? "Running" : "Initializing");
        jw_str(w, "xaction_id", record->job);
        if (record->owner.n > 0)
                jw_cstr(w, "owner", people_name(r->node->cluster, r->arena, record->owner));
        for (size_t c = 0; c < ARRAY_LEN(counts); c++) {
                int64_t sum = 0;
                for (unsigned i = 0; i < t.n; i++)
                        sum += json_integer_value(json_object_get(t.doc[i], counts[c]));
                jw_int(w, counts[c], sum);
        }
        jw_object_end(w);
        return NULL;
}

static struct err *get_list(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct etl_record *list;
        struct json_w w;
        unsigned n;
        TRY(api__etl_is_on(r));
        TRY(etl_record_list(r->node->etl, r->arena, &list, &n));
        api__json(r, &w, &b);
        jw_array(&w, NULL);
        for (unsigned i = 0; i < n; i++)
                if (list[i].owner.n == 0 || str_eq(list[i].owner, api__asker(r)) || is_admin(r))
                        TRY(write_entry(r, &list[i], &w));
        jw_array_end(&w);
        return api_reply_json(r, &b);
}

/* The message as it came, and errors of inline reads, or of the job that is named ("*": the latest of all). */
static struct err *get_details(struct api_req *r, const struct etl_record *record)
{
        AUTO_TOLD struct told t = { .n = 0 };
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        size_t k;
        json_t *one;
        struct str job = str_arena(r->arena, api_param(r, "uuid"));
        bool reported = false;
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_raw(&w, "init_msg", record->message);
        if (job.n > 0 && !str_eq(job, STR("*")))
                TRY(api__etl_job_write(r, job, &w, &reported));
        if (!reported) {
                TRY(ask(r, record->name, job.p != NULL ? job.p : "", false, &t));
                jw_array(&w, "obj_errors");
                for (unsigned i = 0; i < t.n; i++)
                        json_array_foreach(json_object_get(t.doc[i], "errors"), k, one)
                                if (may_see_error(r, one))
                                        jw_json(&w, NULL, one);
                jw_array_end(&w);
        }
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

enum view { VIEW_LOGS, VIEW_HEALTH, VIEW_METRICS };

static void write_view(enum view view, const char *target, const json_t *one, struct json_w *w)
{
        jw_object(w, NULL);
        jw_cstr(w, "target_id", target);
        if (view == VIEW_LOGS)
                jw_str(w, "logs", json_str(json_object_get(one, "log")));
        if (view == VIEW_HEALTH)
                jw_cstr(w, "health_status", json_is_true(json_object_get(one, "ready")) ? "Running" : runs(one) ? "Pending" : "Failed");
        if (view == VIEW_METRICS) {
                jw_double(w, "cpu", json_number_value(json_object_get(one, "cpu")));
                jw_int(w, "mem", json_integer_value(json_object_get(one, "mem")));
        }
        jw_object_end(w);
}

/* target: the only one that is wanted; empty: all. */
static struct err *get_view(struct api_req *r, const struct etl_record *record, enum view view, struct str target)
{
        AUTO_TOLD struct told t = { .n = 0 };
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        unsigned shown = 0;
        TRY(ask(r, record->name, NULL, view == VIEW_LOGS, &t));
        api__json(r, &w, &b);
        jw_array(&w, NULL);
        for (unsigned i = 0; i < t.n; i++) {
                if (target.n > 0 && !str_eq(target, str_of(t.list[i].target)))
                        continue;
                write_view(view, t.list[i].target, t.doc[i], &w);
                shown++;
        }
        jw_array_end(&w);
        if (shown == 0)
                return err_new(ERR_INVALID, "target \"" STR_FMT "\" does not exist", STR_ARG(target));
        return api_reply_json(r, &b);
}

static struct err *get_etl(struct api_req *r)
{
        static const char *const views[] = { [VIEW_LOGS] = "logs", [VIEW_HEALTH] = "health", [VIEW_METRICS] = "metrics" };
        struct etl_record record;
        if (api__etl_asks_for_job(r))
                return api__etl_job(r);
        if (r->nitems == 1)
                return get_list(r);
        TRY(find_own(r, &record));
        if (r->nitems == 2)
                return get_details(r, &record);
        for (unsigned i = 0; i < ARRAY_LEN(views); i++)
                if (str_eq(r->items[2], str_of(views[i])) && r->nitems <= (i == VIEW_LOGS ? 4u : 3u))
                        return get_view(r, &record, i, r->nitems == 4 ? r->items[3] : STR_NONE);
        return api__bad_uri(r);
}

/* ---- for copies ---- */

struct err *api__etl_names(struct api_req *r, struct str first, const json_t *more, struct str *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        size_t i;
        json_t *item;
        TRY(api__etl_is_on(r));
        buf_adds(&b, first);
        json_array_foreach((json_t *)(uintptr_t)more, i, item)
                buf_printf(&b, "," STR_FMT, STR_ARG(json_str(item)));
        TRY(buf_err(&b));
        *ret = str_arena(r->arena, buf_str(&b));
        TRY(etl_permit(r->node->etl, *ret, api__asker(r)));
        for (struct str rest = *ret; rest.n > 0;) {
                struct etl_record record;
                TRY(etl_record_get(r->node->etl, str_cut(&rest, ','), r->arena, &record));
                if (record.stopped)
                        return err_new(ERR_JOB_NOT_FOUND, "etl job \"" STR_FMT "\" is not running", STR_ARG(record.name));
        }
        return NULL;
}

const struct api_route api_routes_etl[] = {
        { HTTP_GET, "etl", NULL, NEED_TOKEN, 0, get_etl, DOES_NO_DATA },
        { HTTP_PUT, "etl", NULL, NEED_TOKEN | NEED_PRIMARY, 0, put_etl, DOES_NO_DATA },
        { HTTP_POST, "etl", NULL, NEED_TOKEN | NEED_PRIMARY, 0, post_etl, DOES_NO_DATA },
        { HTTP_DELETE, "etl", NULL, NEED_TOKEN | NEED_PRIMARY, 0, delete_etl, DOES_NO_DATA },
        { .fn = NULL },
};
