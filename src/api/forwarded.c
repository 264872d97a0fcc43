/* api/forwarded.c: see forwarded.h. A header selects S3, because "/s3" before the path would break
 * the client's signature. This port serves S3 anyway, so the header permits nothing. */
#include "api/forwarded.h"

#include "api/dispatch.h"
#include "api/hot.h"
#include "api/request/placement.h"
#include "api/s3/front.h"
#include "gateway/wire.h"

static bool read_mark(const struct http_req *rq, struct gateway_mark *ret)
{
        return rq->head != NULL &&
               gateway_mark_parse(http_req_header(rq, STR(GATEWAY_HEADER)), ret);
}

static struct http_app app_of(struct api *a, const struct http_req *rq)
{
        struct http_app app = { .on_loop = api__hot_on_loop,
                                .handle = api__core_handle,
                                .refuse = api__core_refuse };
        struct gateway_mark mark;
        if (read_mark(rq, &mark) && mark.s3)
                s3_app(a, &app);
        return app;
}

static bool before_body(void *api, struct http_req *rq, struct http_resp *rs)
{
        return !api__is_forwarded(rq) && api__redirect_before_body(api, rq, rs);
}

static enum http_next on_loop(void *api, struct http_req *rq, struct http_resp *rs,
                              enum pool_class *ret_class)
{
        struct api *a = api;
        struct gateway_mark mark;
        if (!read_mark(rq, &mark))
                return api__hot_on_loop(a, rq, rs, ret_class);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(a->node->cluster);
        if (mark.cluster != gateway_tag(str_of(s->uuid))) {
                http_resp_status(rs, GATEWAY_MISDIRECTED);
                return HTTP_ANSWERED;
        }
        rq->secure = rq->secure && !mark.insecure;
        return app_of(a, rq).on_loop(a, rq, rs, ret_class);
}

static void handle(void *api, struct http_req *rq, struct http_resp *rs)
{
        app_of(api, rq).handle(api, rq, rs);
}

static void refuse(void *api, struct http_req *rq, struct http_resp *rs, enum err_code code,
                   const char *why)
{
        app_of(api, rq).refuse(api, rq, rs, code, why);
}

void api__native_port(struct http_app *app)
{
        app->before_body = before_body;
        app->on_loop = on_loop;
        app->handle = handle;
        app->refuse = refuse;
}
