/* gateway/front.c: the life of a gateway, the entry of each request, and the gateway's own responses:
 * health, metrics and errors. */
#define LOG_FOLDER "gateway"
#include "gateway/gateway.h"

#include "base/log.h"
#include "base/xml.h"
#include "gateway/batch.h"
#include "gateway/download.h"
#include "gateway/fields.h"
#include "gateway/read.h"
#include "gateway/report.h"
#include "gateway/response.h"
#include "gateway/versions.h"
#include "net/sdk_probe.h"
#include "os/limit.h"
#include "os/memory_use.h"
#include "os/sock.h"
#include "os/tls_kernel.h"

#include <stdlib.h>

#define VERSIONS_MEMORY_MAX ((size_t)1 << 30)

/* ---- errors ---- */

/* Whatever is not the client's fault is worth another attempt, and gets the first row. */
static const struct refusal {
        enum err_code code;
        int status;
        const char *s3_code;
} refusals[] = {
        { ERR_UNAVAILABLE, 503, "ServiceUnavailable" },
        { ERR_OVERLOAD, 503, "SlowDown" },
        { ERR_MALFORMED, 400, "InvalidRequest" },
        { ERR_INVALID, 400, "InvalidArgument" },
        { ERR_CLOSED, 400, "IncompleteBody" },
        { ERR_FORBIDDEN, 403, "AccessDenied" },
        { ERR_TIMEOUT, 408, "RequestTimeout" },
        { ERR_TOO_LARGE, 413, "EntityTooLarge" },
        { ERR_URI_TOO_LONG, 414, "InvalidURI" },
        { ERR_HEADERS_TOO_LARGE, 431, "RequestHeaderSectionTooLarge" },
        { ERR_UNSUPPORTED, 501, "NotImplemented" },
};

static const struct refusal *refusal_of(enum err_code code)
{
        for (size_t i = 0; i < ARRAY_LEN(refusals); i++)
                if (refusals[i].code == code)
                        return &refusals[i];
        return &refusals[0];
}

static void respond_with(struct http_req *rq, struct http_resp *rs, int status, const char *type,
                         const struct buf *body)
{
        http_resp_status(rs, status);
        http_resp_header(rs, "Content-Type", str_of(type));
        http_resp_mem(rs, str_arena(rq->arena, buf_str(body)), NULL, NULL);
}

static void refuse(void *port, struct http_req *rq, struct http_resp *rs, enum err_code code,
                   const char *why)
{
        const struct gateway_port *p = port;
        struct forwarder *g = p->g;
        const struct refusal *row = refusal_of(code);
        AUTO_BUF struct buf b = BUF_INIT;
        http_resp_reset(rs);
        if (row->status == 503)
                http_resp_header(rs, "Retry-After", STR("1"));
        g->failures += row->status == 503 && code != ERR_CANCELLED;
        if (p->s3 || str_starts(rq->path, STR("/s3/"))) {
                buf_printf(&b, "<Error><Code>%s</Code>", row->s3_code);
                xml_text(&b, "Message", str_of(why));
                buf_adds(&b, STR("</Error>"));
                respond_with(rq, rs, row->status, "application/xml", &b);
                return;
        }
        buf_printf(&b, "{\"status\":%d,\"message\":", row->status);
        json_quote(&b, str_of(why));
        buf_addc(&b, '}');
        if (rq->method == HTTP_HEAD)
                http_resp_header(rs, "Hdr-Error", buf_str(&b));
        if (str_starts(rq->path, STR("/hf/")))
                http_resp_header(rs, "X-Error-Message", str_of(why));
        respond_with(rq, rs, row->status, "application/json", &b);
}

/* ---- the gateway's own routes ---- */

static struct err *serve_metrics(struct gateway_req *r)
{
        struct forwarder *g = r->g;
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_ERR struct err *unready = gateway__check_ready(g->nodes);
        gateway_metric(&b, "gateway_ready", "gauge",
                       "1 if a node has responded to this gateway's last report", unready == NULL);
        gateway_metric(&b, "gateway_requests_total", "counter",
                       "Requests of clients that this gateway has forwarded", g->requests);
        gateway_metric(&b, "gateway_calls_total", "counter",
                       "Calls to nodes for those requests, including redirects and repetitions",
                       g->calls);
        gateway_metric(&b, "gateway_failures_total", "counter",
                       "Requests to which this gateway itself has responded with 503", g->failures);
        gateway_metric(&b, "kernel_tls_connections_total", "counter", TLS_KERNEL_USED_HELP,
                       tls_kernel_stats().used);
        gateway_metric(&b, "kernel_tls_refused_total", "counter", TLS_KERNEL_REFUSED_HELP,
                       tls_kernel_stats().refused);
        limit_add_metrics(&b);
        const struct memory_use use = {
                .requests = g->memory.used,
                .connections = http_server_memory(http_req_server(r->rq)),
                .object_cache = g->o.cache != NULL ? host_cache_stats(g->o.cache).memory_bytes : 0,
                .io_buffers = gateway__buffers_bytes(&g->buffers),
        };
        memory_use_add_metrics(&use, &b);
        if (g->o.cache != NULL)
                gateway_cache_metrics(g->o.cache, &b);
        respond_with(r->rq, r->rs, 200, "text/plain; version=0.0.4; charset=utf-8", &b);
        return buf_err(&b);
}

static struct err *serve_health(struct gateway_req *r)
{
        http_resp_status(r->rs, 200);
        return r->rq->query.n > 0 ? gateway__check_ready(r->g->nodes) : NULL;
}

static struct err *serve_self(struct gateway_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        gateway_report_own(r->g->o.cache, r->entry.text, &b);
        respond_with(r->rq, r->rs, 200, "application/json", &b);
        return buf_err(&b);
}

static bool redirect_probe(void *port, struct http_req *rq, struct http_resp *rs)
{
        if (((struct gateway_port *)port)->s3 || !sdk_is_probe(rq))
                return false;
        sdk_redirect_back(rq, rs, STR(""));
        return true;
}

/* ---- requests ---- */

static bool is_local(const struct http_req *rq)
{
        struct str host;
        uint16_t port;
        AUTO_ERR struct err *e = sock_split_address(str_of(rq->peer), &host, &port);
        return e == NULL && (sock_is_loopback(host) || str_starts(host, STR("::ffff:127.")));
}

/* A node without credentials trusts whoever reaches it, and the gateway must not widen that circle. */
static struct err *admit(struct gateway_req *r)
{
        struct gateway_contact contact;
        bool s3 = r->mark.s3, local = is_local(r->rq);
        TRY(gateway__contact(r->g->nodes, &contact));
        if (!local && !r->g->o.insecure && (s3 ? contact.s3_is_open : contact.native_is_open))
                return err_new(ERR_FORBIDDEN,
                               "the cluster requires no credentials, so this gateway "
                               "serves only its own host unless it runs with --insecure");
        r->entry = contact.entry;
        r->is_remote = !local;
        r->mark = (struct gateway_mark){ .s3 = s3,
                                         .insecure = !local && !r->rq->tls,
                                         .tls = r->rq->tls,
                                         .cluster = contact.cluster };
        return NULL;
}

static bool is_route(const struct gateway_req *r, enum http_method method, const char *path)
{
        return !r->mark.s3 && r->rq->method == method && str_eq(r->rq->path, str_of(path));
}

static struct err *serve(struct gateway_req *r)
{
        struct http_req *rq = r->rq;
        if (is_route(r, HTTP_GET, "/metrics") || is_route(r, HTTP_GET, "/v1/metrics"))
                return serve_metrics(r);
        if (is_route(r, HTTP_GET, "/v1/health") &&
            (rq->query.n == 0 || str_eq(rq->query, STR("readiness=true"))))
                return serve_health(r);
        if (is_route(r, HTTP_POST, "/v1/gateways") ||
            http_req_header(rq, STR(GATEWAY_HEADER)).p != NULL)
                return err_new(ERR_FORBIDDEN,
                               "this is a gateway: --endpoint must name the cluster's nodes");
        TRY(admit(r));
        if (is_route(r, HTTP_GET, GATEWAY_SELF_PATH))
                return serve_self(r);
        atomic_fetch_add_explicit(&r->g->requests, 1, memory_order_relaxed);
        r->subject = gateway__subject_of(rq->head, r->mark.s3, rq->arena);
        if (rq->method != HTTP_GET || r->subject.kind == SUBJECT_OTHER ||
            !gateway__body_is_short(&r->body))
                return gateway__pass_through(r);
        r->cache = gateway__request_is_no_store(rq->head) ? NULL : r->g->o.cache;
        if (r->subject.kind == SUBJECT_BATCH)
                return r->cache != NULL ? gateway__batch(r) : gateway__pass_through(r);
        if (http_req_header(rq, STR(GATEWAY_COUNT_HEADER)).p != NULL)
                return gateway__count_cached(r);
        return gateway__read(r);
}

static void handle(void *port, struct http_req *rq, struct http_resp *rs)
{
        const struct gateway_port *p = port;
        struct forwarder *g = p->g;
        struct gateway_req *r = arena_alloc(rq->arena, sizeof(*r));
        char why[1024];
        if (r != NULL)
                *r = (struct gateway_req){ .g = g,
                                           .rq = rq,
                                           .rs = rs,
                                           .mark.s3 = p->s3,
                                           .body = { .rq = rq, .pool = &g->buffers } };
        AUTO_ERR struct err *e = r != NULL ? serve(r) : err_static(ERR_NO_MEMORY);
        if (e != NULL) {
                refuse(port, rq, rs, e->code, err_text(e, why, sizeof(why)));
                log_debug("request %llu: %s", (unsigned long long)rq->id, why);
        } else {
                gateway__drop_if_gone(r);
        }
        rs->user = r;
}

/* A read needs its body until here, because it may be repeated. */
static void on_sent(void *port, struct http_req *rq, struct http_resp *rs, uint64_t bytes,
                    bool complete)
{
        struct gateway_req *r = rs->user;
        (void)port, (void)rq, (void)bytes, (void)complete;
        if (r != NULL)
                gateway__body_fini(&r->body);
}

/* A short body arrives without a worker, however slow its client is. */
static void collect_if_short(struct forwarder *g, struct http_req *rq)
{
        if (rq->body_length <= 0 || rq->body_length > (int64_t)BUFFER_SIZE ||
            rq->body_mem.p != NULL || rq->head->expect_continue)
                return;
        AUTO_ERR struct err *e = http_budget_take(&g->memory, &rq->charge, (size_t)rq->body_length);
        rq->collect = e == NULL ? (size_t)rq->body_length : 0;
}

/* Slow uploads must not delay reads, and neither of them the health probes. */
static enum http_next choose_workers(void *port, struct http_req *rq, struct http_resp *rs,
                                     enum pool_class *ret_class)
{
        if (rq->body_length == 0 && redirect_probe(port, rq, rs))
                return HTTP_ANSWERED;
        collect_if_short(((struct gateway_port *)port)->g, rq);
        if (rq->body_length != 0 && rq->body_mem.p == NULL)
                *ret_class = POOL_UPLOAD;
        else
                *ret_class = str_eq(rq->path, STR("/v1/health")) ? POOL_CONTROL : POOL_DATA;
        return HTTP_WORKER;
}

/* ---- life ---- */

static struct err *make_parts(struct forwarder *g)
{
        TRY(gateway__clients_new(&g->o, &g->clients));
        TRY(gateway__nodes_new(&g->o, g->clients, &g->nodes));
        g->peers = host_peers_new();
        g->map = gateway__map_new(g->o.label);
        g->downloads = gateway__downloads_new();
        g->versions = gateway__versions_new(MIN(g->o.memory / 8, VERSIONS_MEMORY_MAX));
        bool complete =
                g->peers != NULL && g->map != NULL && g->downloads != NULL && g->versions != NULL;
        return complete ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *gateway_new(const struct gateway_options *o, struct forwarder **ret)
{
        struct forwarder *g = calloc(1, sizeof(*g));
        if (g == NULL)
                return err_static(ERR_NO_MEMORY);
        g->o = *o;
        g->memory.max = o->memory / 8;
        gateway__buffers_init(&g->buffers, o->memory / 2);
        struct err *e = make_parts(g);
        if (e != NULL) {
                gateway_free(g);
                return e;
        }
        *ret = g;
        return NULL;
}

void gateway_apps(struct forwarder *g, struct http_app *ret_native, struct http_app *ret_s3)
{
        g->native_port = (struct gateway_port){ g, false };
        g->s3_port = (struct gateway_port){ g, true };
        *ret_native = (struct http_app){ .ctx = &g->native_port,
                                         .before_body = redirect_probe,
                                         .on_loop = choose_workers,
                                         .handle = handle,
                                         .refuse = refuse,
                                         .on_sent = on_sent };
        *ret_s3 = *ret_native;
        ret_s3->ctx = &g->s3_port;
}

struct err *gateway_start(struct forwarder *g)
{
        if (g->o.index_dir != NULL)
                TRY(gateway__versions_start(g->versions, g->o.index_dir));
        return gateway__nodes_start(g->nodes);
}

void gateway_free(struct forwarder *g)
{
        if (g == NULL)
                return;
        gateway__nodes_free(g->nodes);
        gateway__versions_free(g->versions);
        gateway__downloads_free(g->downloads);
        gateway__map_free(g->map);
        free(g->peers);
        gateway__clients_free(g->clients);
        gateway__buffers_fini(&g->buffers);
        free(g);
}
