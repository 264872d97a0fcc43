/* api/gateway_routes.c: see gateway_routes.h, and docs/format/gateway.md for the messages. */
#include "api/gateway_routes.h"

#include "api/admin/admin.h"
#include "api/admin/gateway_list.h"
#include "api/request/access.h"
#include "api/request/address.h"
#include "api/request/author.h"
#include "api/request/gateway.h"
#include "api/request/reply.h"
#include "api/request/tokens.h"
#include "api/s3/keys.h"
#include "cluster/gateway.h"
#include "gateway/wire.h"

#include <inttypes.h>

#define PROXIES_MAX 64u
#define CALL_NS (5 * NS_PER_SEC)
#define LIST_MAX ((size_t)4 << 20)
#define REPORT_CALL "/cluster/gateway/report"
#define LIST_CALL "/node/gateways"

/* ---- reports ---- */

static struct err *note_report(struct api *a, struct http_req *rq, bool trusted)
{
        struct gateway_report report;
        struct str body;
        TRY(http_req_read_all(rq, GATEWAY_REPORT_MAX, &body));
        TRY(gateway_report_parse(body, &report));
        if (http_req_header(rq, STR(GATEWAY_PROBE_HEADER)).p == NULL)
                gateway_list_add(a->gateways, &report, api__bare_address(str_of(rq->peer)),
                                 trusted);
        return NULL;
}

static struct err *check_entry(const struct api_req *r)
{
        if (r->api->is_gateway)
                return err_new(ERR_FORBIDDEN,
                               "this is a gateway: --endpoint must name the cluster's nodes");
        return api__is_ready(r) ? NULL : err_new(ERR_UNAVAILABLE, "this node is not ready");
}

static struct err *post_report(struct api_req *r)
{
        const struct snapshot *s = r->snap;
        const struct api *a = r->api;
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        TRY(r->nitems == 1 ? check_entry(r) : api__bad_uri(r));
        TRY(note_report(r->api, r->rq, false));
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_strf(&w, "cluster", "%" PRIx64, gateway_tag(str_of(s->uuid)));
        jw_bool(&w, "native_is_open", !api__tokens_asked(a->tokens, s));
        jw_bool(&w, "s3_is_open",
                !api__tokens_s3_asked(a->tokens, s) &&
                        !api__s3_keys_exist(a->s3_keys, r->node->cluster, r->arena));
        jw_array(&w, "proxies");
        for (unsigned i = 0; i < MIN(s->proxy_count, PROXIES_MAX); i++) {
                struct node_urls urls = api__reachable_urls(a, s, r->rq, &s->nodes[i]);
                jw_str(&w, NULL, urls.at[i % urls.n]);
        }
        jw_array_end(&w);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

static struct err *serve_report(struct rpc_req *rq)
{
        TRY(note_report(rq->ctx, rq->http, true));
        return rpc_reply_json(rq, json_object());
}

static struct err *send_report(void *api)
{
        const struct node *n = ((struct api *)api)->node;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_BUF struct buf report = BUF_INIT;
        const struct cluster_member *m = cluster_gateway_proxy(s, 0);
        if (m == NULL)
                return TASK_SKIPPED;
        const struct rpc_peer peer = cluster_peer_of(m);
        gateway_report_own(n->host, NULL, &report);
        TRY(buf_err(&report));
        return rpc_call(cluster_rpc(n->cluster), &peer, "POST", REPORT_CALL, buf_str(&report),
                        clock_mono_ns() + CALL_NS, GATEWAY_REPORT_MAX, NULL);
}

struct err *api__gateway_reports_start(struct api *a)
{
        TRY(gateway_load_start(gateway_list_load(a->gateways), a->node));
        a->gateway_reports.quiet = true; /* the polls log an outage */
        task_wake(&a->gateway_reports);
        return task_start(&a->gateway_reports, "gateway-report", GATEWAY_REPORT_NS, send_report, a);
}

static struct err *serve_load(struct rpc_req *rq)
{
        const struct api *a = rq->ctx;
        AUTO_JSON json_t *growth = NULL;
        TRY(rpc_read_json(rq, &growth));
        gateway_load_add(gateway_list_load(a->gateways), growth);
        return rpc_reply_json(rq, json_object());
}

/* See api__gateway_batch_job(). */
static struct err *serve_batch(struct rpc_req *rq)
{
        struct api *a = rq->ctx;
        AUTO_JSON json_t *work = NULL;
        struct bck bck = { .name = "" };
        char id[40];
        TRY(atomic_load(&a->ready) ? rpc_read_json(rq, &work) : err_static(ERR_STARTING));
        struct str bucket = json_str(json_object_get(work, "bucket"));
        if (bucket.n > 0)
                TRY(uname_parse(bucket, &bck, NULL));
        TRY(jobs_demand(a->jobs, "get-batch", "gbt-", &bck,
                        (uint64_t)json_integer_value(json_object_get(work, "objects")),
                        (uint64_t)json_integer_value(json_object_get(work, "bytes")), id));
        return rpc_reply_json(rq, json_pack("{s:s}", "id", id));
}

/* ---- the list ---- */

static struct err *serve_list(struct rpc_req *rq)
{
        AUTO_BUF struct buf b = BUF_INIT;
        json_t *list;
        gateway_list_json(((struct api *)rq->ctx)->gateways, &b);
        TRY(buf_err(&b));
        TRY(json_parse(buf_str(&b), LIST_MAX, &list));
        return rpc_reply_json(rq, list);
}

static json_int_t age_of(const json_t *entry)
{
        return entry != NULL ? json_integer_value(json_object_get(entry, "age_ns")) : INT64_MAX;
}

/* Behind a load balancer, a gateway reports to several nodes. Its newest report counts. */
static struct err *merge(json_t *newest, const struct buf *text)
{
        AUTO_JSON json_t *list = NULL;
        TRY(json_parse(buf_str(text), LIST_MAX, &list));
        for (size_t i = 0; i < json_array_size(list); i++) {
                json_t *entry = json_array_get(list, i);
                char key[128];
                snprintf(key, sizeof(key), STR_FMT " " STR_FMT,
                         STR_ARG(json_str(json_object_get(entry, "id"))),
                         STR_ARG(json_str(json_object_get(entry, "address"))));
                if (age_of(entry) < age_of(json_object_get(newest, key)) &&
                    json_object_set(newest, key, entry) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

static struct err *merge_others(struct api_req *r, json_t *newest)
{
        const struct snapshot *s = r->snap;
        struct rpc_fan *calls = arena_zalloc(r->arena, s->member_count * sizeof(*calls));
        struct err *e = NULL;
        unsigned n = 0;
        if (calls == NULL)
                return err_static(ERR_NO_MEMORY);
        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++)
                if (m->up && m->proxy[0] != '\0' && strcmp(m->id, s->member_id) != 0)
                        calls[n++] = (struct rpc_fan){
                                .peer = cluster_peer_of(m),
                                .rq = { .method = "GET", .target = STR(LIST_CALL), .max = LIST_MAX }
                        };
        if (n > 0)
                rpc_fanout(cluster_rpc(r->node->cluster), calls, n, clock_mono_ns() + CALL_NS);
        for (unsigned i = 0; i < n; i++) {
                e = err_first(e,
                              calls[i].err != NULL ? calls[i].err : merge(newest, &calls[i].body));
                buf_fini(&calls[i].body);
        }
        return e != NULL ? err_recode(e, ERR_UNAVAILABLE, "a proxy has not listed its gateways")
                         : NULL;
}

static struct err *get_list(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_JSON json_t *newest = json_object();
        struct json_w w;
        const char *key;
        json_t *entry;
        TRY(api__identify(r));
        TRY(api_permit(r, NULL, ACCESS_SHOW_CLUSTER));
        gateway_list_json(r->api->gateways, &b);
        TRY(merge(newest, &b));
        TRY(merge_others(r, newest));
        buf_clear(&b);
        api__json(r, &w, &b);
        jw_array(&w, NULL);
        json_object_foreach (newest, key, entry)
                jw_json(&w, NULL, entry);
        jw_array_end(&w);
        return api_reply_json(r, &b);
}

static struct err *get_self(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        if (!r->api->is_gateway)
                return err_new(ERR_NOT_FOUND, "this endpoint is a node, not a gateway");
        gateway_report_own(r->node->host, r->snap->primary->addr[CLUSTER_NET_PUBLIC].url, &b);
        return api_reply_json(r, &b);
}

static struct err *get(struct api_req *r)
{
        if (r->nitems == 2 && str_eq(r->items[1], STR("self")))
                return get_self(r);
        return r->nitems == 1 ? get_list(r) : api__bad_uri(r);
}

const struct api_route api_routes_gateways[] = {
        { HTTP_GET, "gateways", NULL, NEED_NO_TOKEN, 0, get, DOES_NO_DATA },
        { HTTP_POST, "gateways", NULL, NEED_NO_TOKEN, 0, post_report, DOES_NO_DATA },
        { .fn = NULL },
};

const struct rpc_route api_calls_of_gateways[] = {
        { .method = "POST", .path = REPORT_CALL, .cls = POOL_CONTROL, .handle = serve_report },
        { .method = "POST",
          .path = GATEWAY_BATCH_CALL,
          .cls = POOL_CONTROL,
          .handle = serve_batch },
        { .method = "POST", .path = GATEWAY_LOAD_CALL, .cls = POOL_CONTROL, .handle = serve_load },
        { .method = "GET", .path = LIST_CALL, .cls = POOL_PEER, .handle = serve_list },
        { .method = NULL },
};
