/* api/dispatch.c: one request from the server to its handler and back.
 *
 * Happy path: parse the target, find the resource's rows, read the envelope if one of them has an
 * action, choose the row, pass on what only the leader decides (request/ask.c), look the bucket up,
 * check access and names, send requests for objects to their owner (request/redirect.c), call the
 * handler. Any error on the way, or from the handler, is answered by api_reply_err(). What can be
 * answered without waiting never gets here (hot.c). */
#include "api/dispatch.h"

#include "api/buckets/job_access.h"
#include "api/console/serve.h"
#include "api/gateway_routes.h"
#include "api/hub/hub.h"
#include "api/objects/conditions.h"
#include "api/objects/objects.h"
#include "api/page_routes.h"
#include "api/request/access.h"
#include "api/request/ask.h"
#include "api/request/author.h"
#include "api/request/browser.h"
#include "api/request/bucket_find.h"
#include "api/request/count.h"
#include "api/request/current.h"
#include "api/request/gateway.h"
#include "api/request/placement.h"
#include "api/request/rate.h"
#include "api/request/redirect.h"
#include "api/request/relay.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/request/tokens.h"
#include "api/request/waiting.h"
#include "api/request/write_headers.h"
#include "api/route.h"
#include "api/s3/front.h"
#include "api/state.h"
#include "api/users/certificates.h"
#include "flow/object/put_page.h"

static const struct api_route *const tables[] = {
        api_routes_objects, api_routes_buckets, api_routes_cluster,  api_routes_daemon,
        api_routes_reverse, api_routes_batch,   api_routes_download, api_routes_sort,
        api_routes_tokens,  api_routes_own,     api_routes_backup,   api_routes_backup_objects, api_routes_etl,
        api_routes_authn,   api_routes_settings, api_routes_replication, api_routes_versions, api_routes_gateways,
        api_routes_pages,
};

/* All rows that there are for this request. */
#define FOREACH_ROUTE(r, row)                                                                                          \
        for (size_t t_ = 0; t_ < ARRAY_LEN(tables); t_++)                                                              \
                for (const struct api_route *row = tables[t_]; row->fn != NULL; row++)                                 \
                        if ((row->needs & NEED_MEMBER) && !(r)->internal)                                              \
                                continue;                                                                              \
                        else

/* Each request asks all rows: most are told by one letter. */
static bool is_about(const struct api_route *row, struct str resource)
{
        return row->resource[0] == resource.p[0] && str_eq(resource, str_of(row->resource));
}

static bool method_matches(const struct api_route *row, struct str resource, enum http_method m)
{
        return row->method == m && is_about(row, resource);
}

static void reply_methods(struct api_req *r, struct str resource, int status)
{
        unsigned seen = 0;
        FOREACH_ROUTE(r, row)
                if (is_about(row, resource))
                        seen |= 1u << row->method;
        AUTO_BUF struct buf allow = BUF_INIT;
        static const enum http_method order[] = { HTTP_DELETE, HTTP_GET, HTTP_HEAD, HTTP_PATCH, HTTP_POST, HTTP_PUT };
        for (size_t i = 0; i < ARRAY_LEN(order); i++)
                if (seen & (1u << order[i]))
                        buf_printf(&allow, "%s%s", allow.n ? ", " : "", http_method_name(order[i]));
        http_resp_header(r->rs, "Allow", buf_str(&allow));
        if (status == 200) {
                api_reply_empty(r, 200);
                return;
        }
        http_resp_status(r->rs, status);
        http_resp_head_raw(r->rs,
                           STR("Content-Type: text/plain; charset=utf-8\r\nX-Content-Type-Options: nosniff\r\n"));
        http_resp_mem(r->rs, STR("Method Not Allowed\n"), NULL, NULL);
}

/* The row of an action: an exact match, else the row without one if the message has no action or
 * the row takes any. */
static const struct api_route *choose(struct api_req *r, struct str resource)
{
        const struct api_route *any = NULL;
        FOREACH_ROUTE(r, row)
                if (method_matches(row, resource, r->rq->method)) {
                        if (row->action == NULL)
                                any = row;
                        else if (str_eq(r->env.action, str_of(row->action)))
                                return row;
                }
        if (any != NULL && (r->env.action.n == 0 || (any->needs & NEED_ANY_ACTION)))
                return any;
        return NULL;
}

static struct err *invalid_action(struct api_req *r)
{
        if (r->env.doc == NULL)
                return err_new(ERR_MALFORMED, "failed to unmarshal the request's message: EOF (the body is empty)");
        return err_new(ERR_INVALID, "invalid action \"" STR_FMT "\"", STR_ARG(r->env.action));
}

static struct err *too_short(struct api_req *r)
{
        return err_new(ERR_INVALID, "URL '" STR_FMT "' is too short: expected 4 items, got %u",
                       STR_ARG(str_skip(r->rq->path, 1)), r->nitems + 1);
}

static bool is_stored(struct api_req *r)
{
        struct obj_meta meta;
        struct err *e = object_stored_name_check(r->object);
        if (e == NULL)
                e = flow_head_anywhere(r->node, r->bucket, r->object, r->arena, &meta);
        err_free(e);
        return e == NULL;
}

/* If these were ignored, `PUT ?tagging` would replace the object with the tags, and
 * `DELETE ?versionId=` would delete the current version. */
static struct err *refuse_s3_parameters(struct api_req *r)
{
        static const char *const names[] = { "versionId", "tagging", "acl", "retention", "legal-hold" };
        for (size_t i = 0; i < ARRAY_LEN(names); i++)
                if (api_param(r, names[i]).p != NULL)
                        return err_new(ERR_INVALID, "the parameter \"%s\" is supported only by the S3 API, at /s3; see also /v1/settings and /v1/versions",
                                       names[i]);
        return NULL;
}

/* Names that end in '/' are those of S3's folder markers. Here such objects can be read, copied and
 * removed. Only an edit creates them. */
static struct err *check_object(struct api_req *r)
{
        TRY(refuse_s3_parameters(r));
        if (r->rq->method != HTTP_GET && r->rq->method != HTTP_HEAD)
                TRY(api__refuse_s3_headers(r->rq->head));
        if (r->rq->method == HTTP_PUT)
                TRY(api__refuse_rdma(r->rq->head));
        if (r->rq->method == HTTP_PUT && api_param(r, "uploadId").p == NULL && api_param(r, "append_type").p == NULL)
                TRY(api__refuse_partial_put(r->rq->head));
        if (bck_is_hub(&r->bck) && hub_is_stored(r->object))
                return err_new(ERR_NOT_FOUND, "hf://%s/" STR_FMT " does not exist", r->bck.name, STR_ARG(r->object));
        bool folder = r->object.p[r->object.n - 1] == '/';
        if (folder && r->rq->method == HTTP_HEAD && !is_stored(r)) {
                r->object.n--; /* wire: HEAD tolerates one */
                TRY(api_permit(r, &r->bck, ACCESS_HEAD_OBJ));
        }
        bool copied = api_param(r, "object_to").p != NULL || str_eq(api_param(r, "append_type"), STR("restore"));
        bool edited = str_eq(api_param(r, "append_type"), STR("edit"));
        bool made = r->rq->method == HTTP_PUT ? !copied && !edited : str_starts(r->env.action, STR("mpt-"));
        return made ? object_name_check(r->object) : object_stored_name_check(r->object);
}

/* What clients may ask a process that is no proxy: objects, what it tells of itself, reads of
 * buckets. */
static struct err *check_role(struct api_req *r, struct str resource)
{
        bool read = r->rq->method == HTTP_GET || r->rq->method == HTTP_HEAD;
        if (r->snap->proxy != NULL || r->internal || r->api->is_gateway)
                return NULL;
        if (str_eq(resource, STR("objects")) || str_eq(resource, STR("ml")) || str_eq(resource, STR("health")) ||
            str_eq(resource, STR("metrics")) || (str_eq(resource, STR("pages")) && r->rq->method == HTTP_PUT))
                return NULL;
        if (str_eq(resource, STR("daemon")))
                return read ? NULL : err_new(ERR_FORBIDDEN, "t[%s]: /v1/daemon is read-only on the public network",
                                             r->snap->target->id);
        if (read && str_eq(resource, STR("buckets")))
                return NULL;
        return err_new(ERR_INVALID, "invalid request URI: '" STR_FMT " " STR_FMT "' from %s",
                       STR_ARG(r->rq->head->method_text), STR_ARG(r->rq->path), r->rq->peer);
}

/* Whether who asks may do what the row does, as far as it knows beforehand: here, where he is
 * known, and before another node is asked to do it. */
static struct err *permit(struct api_req *r, const struct api_route *row)
{
        uint64_t bits = (uint32_t)row->access | row->access >> 32;
        if (row->needs & (NEED_TOKEN | NEED_NO_TOKEN))
                return NULL;
        if (row->needs & NEED_PUT_RIGHT)
                return api__object_put_permit(r);
        if (row->needs & NEED_SELECTED)
                return job_access_source(r, bits);
        if (row->fn == api__object_rename)
                return api__object_rename_permit(r);
        return api_permit(r, r->bck.name[0] != '\0' ? &r->bck : NULL, bits != 0 ? bits : ACCESS_ADMIN);
}

/* What it counts as. */
static enum api_op op_of(struct api_req *r, const struct api_route *row)
{
        if (row->action != NULL && strcmp(row->action, "delete-if") == 0)
                return API_OP_DELETE;
        if (row->action != NULL)
                return row->fn == api__object_rename ? API_OP_RENAME : API_OP_NONE;
        struct str type = api_param(r, "append_type");
        bool appends = type.n > 0 && !str_eq(type, STR("edit")) && !str_eq(type, STR("replace"));
        return appends ? API_OP_APPEND : api__op_of_method(r->rq->method);
}

static struct err *run(struct api_req *r, const struct api_route *row)
{
        r->cause = (struct change_cause){ .user = api__asker(r), .address = api__asker_address(r), .request = r->rq->id,
                                          .narrowing = r->grant != NULL ? r->grant->narrowing : 0,
                                          .client = row->needs & NEED_OBJECT ? r->rq : NULL, .map = r->map };
        if (r->outer != NULL)
                r->cause.client = r->outer;
        if (r->relayed)
                (void)str_u64(http_req_header(r->rq, STR("Orlop-Epoch")), &r->cause.sent);
        CAUSE_SCOPE(r->cause);
        if (!(row->needs & NEED_OBJECT))
                return api__core_outcome(r, row->fn(r));
        struct api_waiter w;
        api__waiter_begin(&w, r);
        struct err *e = r->relay != RELAY_NEVER ? api__relay_object(r, row->fn, api__object_nearby) : api__core_outcome(r, row->fn(r));
        (void)api__waiter_end(&w);
        return e;
}

/* Whether a PUT that arrives here would be redirected. One for a page must also suit it. */
static bool is_redirected(struct api_req *r)
{
        const struct cluster_node *target = NULL;
        if (r->outer != NULL &&
            !flow_put_suits_page(r->node, r->snap, r->bucket, (uint64_t)r->rq->body_length))
                return false;
        AUTO_ERR struct err *e = api__target_of(r, &target);
        return e == NULL && r->relay == RELAY_NEVER && target != NULL && !api__is_own(r, target);
}

/* With `locates`, the request stands for a PUT of an object, and never reaches a handler. */
static struct err *dispatch(struct api_req *r, bool locates)
{
        r->relay = r->internal ? RELAY_NEVER : api__relay_wanted(r->snap, r->rq);
        TRY(api__parse_target(r));
        struct str resource = r->nitems ? r->items[0] : STR("/");
        bool known = false, method = false, envelope = false;
        unsigned needs = 0;
        if (locates && !str_eq(resource, STR("objects")))
                return err_new(ERR_INVALID, "only the PUT of an object can be located");
        FOREACH_ROUTE(r, row) {
                if (!is_about(row, resource))
                        continue;
                known = true;
                if (row->method != r->rq->method)
                        continue;
                method = true;
                needs |= row->needs;
                envelope = envelope || row->action != NULL || (row->needs & NEED_ENVELOPE);
        }
        if (!known && str_eq(resource, STR("users"))) /* AIStore's login */
                return err_new(ERR_INVALID, "invalid request URI: '" STR_FMT " " STR_FMT "' belongs to the AuthN API, and this is the port of "
                               "the native API: set AIS_AUTHN_URL to the address of a node's --authn-listen, or get a token with \"orlop login\"",
                               STR_ARG(r->rq->head->method_text), STR_ARG(r->rq->path));
        if (!known && r->rq->method != HTTP_OTHER)
                return err_new(ERR_INVALID, "invalid request URI: '" STR_FMT " " STR_FMT "' from %s",
                               STR_ARG(r->rq->head->method_text), STR_ARG(r->rq->path), r->rq->peer);
        if (r->rq->method == HTTP_OPTIONS || !method) {
                reply_methods(r, resource, r->rq->method == HTTP_OPTIONS ? 200 : 405);
                return NULL;
        }
        if (http_req_header(r->rq, STR("Ais-Caller-Id")).p != NULL)
                return err_new(ERR_FORBIDDEN, "unexpected intra-cluster header on pub: 'Ais-Caller-Id'");
        TRY(browser_check_origin(r));
        if (!api__tokens_asked(r->api->tokens, r->snap))
                TRY(browser_check_host(r));
        TRY(check_role(r, resource));
        if (str_eq(resource, STR("objects")) || str_eq(resource, STR("ml")))
                api__route_sender(r);
        if (!(needs & NEED_NO_TOKEN))
                TRY(api__identify(r));
        bool has_lists = str_eq(resource, STR("buckets")) ||
                         str_eq(resource, STR("orlop")); /* of names or accounts */
        if (envelope)
                TRY(api__read_envelope(r, has_lists ? LIST_BODY_MAX : CONTROL_BODY_MAX));
        TRY(api__check_from_gateway(r, resource));
        if (api__gateway_passes(r, resource))
                return api__relay_proxy(r);
        /* A missing bucket is reported before an unknown action (wire). */
        if ((needs & (NEED_BUCKET | NEED_OBJECT)) && r->nitems >= 2)
                TRY(api__parse_bucket(r));
        const struct api_route *row = choose(r, resource);
        if (row == NULL) {
                if (r->bck.name[0] != '\0' && r->env.doc != NULL)
                        TRY(api__find_bucket(r));
                return invalid_action(r);
        }
        if (r->api->is_gateway && (row->needs & NEED_PRIMARY))
                return api__relay_proxy(r);
        bool done = false;
        r->of_object = row->needs & NEED_OBJECT;
        if (r->of_object) /* so that a refusal by the bucket counts as a failure too */
                r->op = op_of(r, row);
        TRY(permit(r, row));
        if (r->rq->method != HTTP_GET && r->rq->method != HTTP_HEAD)
                TRY(api__permit_conditions(r));
        r->judged = true;
        if (r->rq->method != HTTP_GET && (row->effects & (DOES_WRITE | DOES_DELETE | DOES_DELETE_VERSIONS | DOES_CONFIGURE)))
                TRY(api__check_conditions(r));
        if (row->needs & NEED_PRIMARY)
                TRY(api__relay_primary(r, &done));
        if (done)
                return NULL;
        if ((row->needs & NEED_OBJECT) && r->object.n == 0)
                return too_short(r);
        if (row->needs & (NEED_BUCKET | NEED_BUCKET_NAME | NEED_OBJECT)) {
                TRY(api__parse_bucket(r));
                if (row->needs & (NEED_BUCKET | NEED_OBJECT)) {
                        r->itself = row->needs & NEED_ITSELF;
                        TRY(api__find_bucket(r));
                        TRY(api__bucket_allows(r, r->bucket, (uint32_t)row->access));
                        if (locates && !is_redirected(r)) /* the PUT follows, and is counted */
                                return NULL;
                        TRY(api__limit_check(r));
                }
        }
        if (row->needs & NEED_OBJECT) {
                TRY(check_object(r));
                TRY(api__rate_check(r));
                if (r->outer != NULL) /* a relay could not read its body */
                        r->relay = RELAY_NEVER;
                if (r->relay == RELAY_NEVER)
                        TRY(api__route_object(r, &done));
                api__count_asked(r);
        }
        if (done || locates)
                return NULL;
        struct err *e = run(r, row);
        if (err_code(e) == ERR_NOT_PRIMARY && (row->needs & NEED_PRIMARY))
                return api__relay_again(r, e);
        return e;
}

struct err *api__dispatch(struct api_req *r)
{
        return dispatch(r, false);
}

static struct err *locate(struct api_req *r)
{
        return dispatch(r, true);
}

static struct err *locate_page(struct api_req *r)
{
        return api__locate_page(r, locate);
}

static struct err *store_page(struct api_req *r)
{
        return api__store_page(r, api__dispatch);
}

const struct api_route api_routes_pages[] = {
        { HTTP_POST, "pages", NULL, NEED_TOKEN, 0, locate_page, DOES_WRITE },
        { HTTP_PUT, "pages", NULL, NEED_NO_TOKEN, 0, store_page, DOES_WRITE },
        { .fn = NULL },
};

/* Answers a request that asks where a PUT would be redirected (docs/format/redirect.md). False: it
 * is another request. A gateway never redirects a PUT, and would pass this one on. */
static bool locate_put(struct api_req *r)
{
        struct http_req *rq = r->rq;
        struct http_resp *rs = r->rs;
        int64_t length;
        if (rq->method != HTTP_OPTIONS || rq->body_length != 0 || r->api->is_gateway ||
            api__is_forwarded(rq) || !str_starts(rq->path, STR("/v1/objects/")) ||
            !str_i64(http_req_header(rq, STR("Orlop-Put-Length")), &length) || length <= 0)
                return false;
        rq->method = HTTP_PUT;
        rq->body_length = length;
        struct err *e = locate(r);
        if (e == NULL && rs->status != 307)
                api_reply_empty(r, 204);
        else
                rq->about.op = STR("PUT");
        api__core_finish(r, e);
        http_resp_header(rs, "Orlop-Located", STR("1"));
        rq->method = HTTP_OPTIONS;
        rq->body_length = 0;
        return true;
}

/* Browsers cannot send a body with GET. They send such a query as a POST with this header. */
static void override_method(struct http_req *rq)
{
        if (rq->method == HTTP_POST && (str_starts(rq->path, STR("/v1/buckets")) || str_eq(rq->path, STR("/v1/cluster"))) &&
            str_eq(http_req_header(rq, STR("X-HTTP-Method-Override")), STR("GET")) && !browser_is_cross_origin(rq->head))
                rq->method = HTTP_GET;
}

/* These describe this process, and must respond while it has no contact with its cluster. */
static bool is_probe(struct str path)
{
        return str_eq(path, STR("/v1/health")) || str_eq(path, STR("/metrics")) || str_eq(path, STR("/v1/metrics"));
}

/* Takes e. */
static void refuse_unjudged(struct api *api, struct http_req *rq, struct http_resp *rs, struct err *e)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(api->node->cluster);
        char text[512];
        if (s3_wants(snap, rq->path)) {
                s3_refuse_with(api, rq, rs, e);
                return;
        }
        api__core_refuse(api, rq, rs, e->code, err_text(e, text, sizeof(text)));
        err_free(e);
}

void api__core_handle(void *ctx, struct http_req *rq, struct http_resp *rs)
{
        struct api *api = ctx;
        struct err *e = is_probe(rq->path) ? NULL : api__admit(api, rq);
        if (e != NULL) {
                refuse_unjudged(api, rq, rs, e);
                return;
        }
        const struct snapshot *snap = cluster_pin(api->node->cluster);
        bool hub = hub_wants(snap, rq->path, s3_wants(snap, rq->path)) && !s3_astray(rq);
        bool console = console_wants(api, snap, rq, s3_wants(snap, rq->path)) && !s3_astray(rq);
        if (!console && !hub && s3_wants(snap, rq->path)) {
                cluster_unpin(snap);
                s3_mounted(api, rq, rs);
                return;
        }
        if (s3_astray(rq)) {
                cluster_unpin(snap);
                s3_show_way(api, rq, rs);
                return;
        }
        override_method(rq);
        certificates_identify(api->certificates, snap->seq, rq, api->node->cluster, api->token_keys);
        struct api_req *r = api__request_new(api, rq, rs, snap);
        if (r == NULL) {
                cluster_unpin(snap);
                return;
        }
        if (!hub && !console && locate_put(r))
                return;
        e = hub ? hub_serve(r) : console ? console_serve(r) : api__dispatch(r);
        if (e != NULL || r->take == NULL) /* else the rest is done when the body is here */
                api__core_finish(r, e);
}

void api__core_refuse(void *ctx, struct http_req *rq, struct http_resp *rs, enum err_code code, const char *why)
{
        struct api *api = ctx;
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(api->node->cluster);
        struct api_req *r = api__request_new(api, rq, rs, snap);
        if (r == NULL)
                return;
        api_reply_err(r, err_new(code, "%s", why));
        r->snap = NULL;
}
