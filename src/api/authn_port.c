/* api/authn_port.c: the port of the AuthN wire: "/v1/users/…" there is "/v1/authn/users/…" of the native API, so that
 * both have one table (authn/routes.c). */
#include "api/dispatch.h"
#include "api/hot.h"
#include "api/request/body.h"
#include "api/request/traffic.h"
#include "api/state.h"
#include "api/users/certificates.h"

#define PLACE "/v1/authn"

/* The request as the native API would have it. False: it can not be one of these, or memory is short. */
static bool translate(struct http_req *rq)
{
        struct http_head *head = arena_new(rq->arena, struct http_head);
        bool known = str_starts(rq->path, STR("/.well-known/"));
        struct str rest = str_starts(rq->path, STR("/v1/")) ? str_skip(rq->path, 3) : known ? rq->path : STR_NONE;
        struct str path = str_printf(rq->arena, PLACE STR_FMT, STR_ARG(rest)),
                   query = rq->query.n > 0 ? str_printf(rq->arena, "?" STR_FMT, STR_ARG(rq->query)) : STR("");
        if (rest.n == 0 || head == NULL || path.p == NULL)
                return false;
        *head = *rq->head;
        head->path = path;
        head->target = str_printf(rq->arena, STR_FMT STR_FMT, STR_ARG(path), STR_ARG(query));
        rq->head = head;
        rq->path = path;
        return head->target.p != NULL;
}

static void handle(void *ctx, struct http_req *rq, struct http_resp *rs)
{
        struct api *a = ctx;
        const struct http_head *sent = rq->head; /* the connection's, for its next request too */
        if (!translate(rq)) {
                http_resp_status(rs, 404);
                http_resp_head_raw(rs, STR("Content-Type: text/plain; charset=utf-8\r\n"));
                http_resp_mem(rs, STR("404 page not found\n"), NULL, NULL);
                return;
        }
        const struct snapshot *snap = cluster_pin(a->node->cluster);
        certificates_identify(a->certificates, snap->seq, rq, a->node->cluster, a->token_keys);
        struct api_req *r = api__request_new(a, rq, rs, snap);
        if (r != NULL) {
                r->by_authn = true;
                api__core_finish(r, api__dispatch(r));
        } else {
                cluster_unpin(snap);
        }
        rq->head = sent;
}

/* Passwords are tried by workers, never by a loop. */
static enum http_next on_loop(void *ctx, struct http_req *rq, struct http_resp *rs, enum pool_class *ret_class)
{
        char text[256];
        const char *unrecorded = traffic_refusal(rq);
        *ret_class = POOL_CONTROL;
        if (unrecorded != NULL) {
                api__core_refuse(ctx, rq, rs, ERR_UNAVAILABLE, unrecorded);
                return HTTP_ANSWERED;
        }
        struct err *e = rq->body_length != 0 && rq->body_mem.p == NULL ? api__hot_message(ctx, rq) : NULL;
        if (e == NULL)
                return HTTP_WORKER;
        api__core_refuse(ctx, rq, rs, err_code(e), err_text(e, text, sizeof(text)));
        err_free(e);
        return HTTP_ANSWERED;
}

void api_authn_app(struct api *a, struct http_app *ret)
{
        *ret = (struct http_app){
                .ctx = a,
                .on_loop = on_loop,
                .handle = handle,
                .refuse = api__core_refuse,
                .on_sent = api__core_sent,
                .loop_init = api__hot_loop_init,
                .loop_fini = api__hot_loop_fini,
        };
}
