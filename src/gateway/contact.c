/* gateway/contact.c: see contact.h. */
#include "gateway/contact.h"

#include "gateway/report.h"
#include "gateway/wire.h"
#include "net/http_forward.h"

#include <stdio.h>

#define REPORT_PATH "/v1/gateways"
#define RESPONSE_MAX ((size_t)64 << 10)
#define CALL_NS (10 * NS_PER_SEC)
#define FOREIGN_HOST "orlop-gateway.invalid" /* no load balancer has a rule for it (RFC 6761) */

struct err *gateway__add_url(struct url_list *list, struct str text)
{
        struct http_endpoint at;
        TRY(http_endpoint_parse(text, &at));
        if (at.base.n > 0)
                return err_new(ERR_INVALID, "expecting the URL of the native API, without a path");
        text.n -= str_ends(text, STR("/"));
        if (list->n == ARRAY_LEN(list->all) ||
            !str_copy(list->all[list->n].text, sizeof(struct node_url), text))
                return err_new(ERR_INVALID, "expecting at most %zu short URLs",
                               ARRAY_LEN(list->all));
        list->n++;
        return NULL;
}

struct err *gateway__facts_parse(struct str text, struct cluster_facts *ret)
{
        AUTO_JSON json_t *j = NULL;
        AUTO_ERR struct err *e = json_parse(text, RESPONSE_MAX, &j);
        if (err_code(e) == ERR_NO_MEMORY)
                return err_static(ERR_NO_MEMORY);
        if (!str_hex64(json_str(json_object_get(j, "cluster")), &ret->cluster) || ret->cluster == 0)
                return err_new(ERR_FOREIGN, "the response names no cluster");
        ret->native_is_open = json_is_true(json_object_get(j, "native_is_open"));
        ret->s3_is_open = json_is_true(json_object_get(j, "s3_is_open"));
        const json_t *proxies = json_object_get(j, "proxies");
        ret->proxies.n = 0;
        for (size_t i = 0; i < json_array_size(proxies); i++)
                err_free(gateway__add_url(&ret->proxies, json_str(json_array_get(proxies, i))));
        return NULL;
}

static struct err *read_response(struct http_reply *reply, struct buf *ret)
{
        AUTO_JSON json_t *j = NULL;
        int status = http_reply_status(reply);
        TRY(http_reply_read_all(reply, RESPONSE_MAX, ret));
        if (status == 200)
                return NULL;
        bool may_pass = status >= 500 || status == 408 || status == 429;
        err_free(json_parse(buf_str(ret), RESPONSE_MAX, &j));
        struct str message = json_str(json_object_get(j, "message"));
        if (message.n > 0 && status != 400)
                return err_new(may_pass ? ERR_UNAVAILABLE : ERR_FOREIGN, STR_FMT, STR_ARG(message));
        if (may_pass && status != 501)
                return err_new(ERR_UNAVAILABLE, "HTTP status %d", status);
        return err_new(ERR_FOREIGN,
                       "HTTP status %d: --endpoint must be the native API (not the S3 port) of an "
                       "Orlop cluster",
                       status);
}

struct err *gateway__identify(struct http_client *client, const struct node_url *url,
                              struct host_cache *cache, struct cluster_facts *ret)
{
        AUTO_BUF struct buf report = BUF_INIT, text = BUF_INIT;
        AUTO_REPLY struct http_reply *reply = NULL;
        gateway_report_own(cache, NULL, &report);
        TRY(buf_err(&report));
        struct http_client_request rq = { .method = "POST",
                                          .target = STR(REPORT_PATH),
                                          .head = STR(GATEWAY_PROBE_HEADER ": yes\r\n"),
                                          .body = buf_str(&report),
                                          .replay_any = true,
                                          .connect_timeout_ns = GATEWAY_CONNECT_NS,
                                          .total_timeout_ns = CALL_NS };
        TRY(http_endpoint_parse(str_of(url->text), &rq.endpoint));
        TRY(http_client_send(client, &rq, &reply));
        TRY(read_response(reply, &text));
        return gateway__facts_parse(buf_str(&text), ret);
}

/* The peer may just have closed a kept-alive connection, so there are two attempts. */
static struct err *send_as_forwarded(struct http_client *client, const struct node_url *url,
                                     struct http_client_request rq, struct http_reply **ret)
{
        char head[128];
        snprintf(head, sizeof(head),
                 "Host: " FOREIGN_HOST "\r\nUser-Agent: orlop\r\nContent-Length: %zu\r\n",
                 rq.body.n);
        rq.head = str_of(head);
        TRY(http_endpoint_parse(str_of(url->text), &rq.endpoint));
        for (bool is_last = false;; is_last = true) {
                TRY(http_forward_begin(client, &rq, ret));
                struct err *e = http_forward_finish(
                        *ret, http_forward_end(*ret, rq.body, false, &(bool){ false }));
                if (is_last || err_code(e) != ERR_CLOSED)
                        return e;
                err_free(e);
                http_reply_close(*ret);
                *ret = NULL;
        }
}

struct err *gateway__report(struct http_client *client, const struct node_url *url,
                            struct host_cache *cache, struct buf *ret_text)
{
        AUTO_BUF struct buf report = BUF_INIT;
        AUTO_REPLY struct http_reply *reply = NULL;
        gateway_report_own(cache, NULL, &report);
        TRY(buf_err(&report));
        const struct http_client_request rq = { .method = "POST",
                                                .target = STR(REPORT_PATH),
                                                .body = buf_str(&report),
                                                .connect_timeout_ns = GATEWAY_CONNECT_NS,
                                                .idle_timeout_ns = CALL_NS };
        TRY(send_as_forwarded(client, url, rq, &reply));
        return read_response(reply, ret_text);
}

struct err *gateway__probe(struct http_client *client, const struct node_url *url, int64_t wait_ns)
{
        AUTO_REPLY struct http_reply *reply = NULL;
        const struct http_client_request rq = { .method = "GET",
                                                .target = STR("/v1/health?readiness=true"),
                                                .connect_timeout_ns = wait_ns,
                                                .idle_timeout_ns = wait_ns };
        TRY(send_as_forwarded(client, url, rq, &reply));
        return http_reply_status(reply) == 200 ? NULL : err_static(ERR_UNAVAILABLE);
}
