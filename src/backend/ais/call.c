/* backend/ais/call.c: one request to another cluster, by the native API.
 *
 * The proxy that is asked answers, or names the target that does. What may pass (no answer, 429, 5xx) is tried again; requests without a condition may be sent twice, since
 * they name what is to be, and not a change. */
#include "backend/ais/ais.h"

#include "os/clock.h"

#define HOPS_MAX 5u

/* *ret_head: the request's lines, and who we are. */
static struct err *first_url(const struct ais_call *c, struct arena *a, struct str *ret, struct str *ret_head)
{
        struct str line;
        struct backend_cluster at;
        const struct bck *b = &c->bucket->bck;
        struct str key = c->key.p != NULL ? str_percent_encode(a, c->key, true) : STR("");
        if (!ais_cluster(c->be, b, &at))
                return err_new(ERR_MISSING_BACKEND, "remote cluster \"%s\" is not attached, or does not respond", b->ns_uuid);
        size_t n = strlen(at.url);
        while (n > 0 && at.url[n - 1] == '/')
                n--;
        *ret = str_printf(a, "%.*s/v1/%s%s%s%s" STR_FMT "?provider=ais%s%s" STR_FMT, (int)n, at.url, c->key.p != NULL ? "objects" : "buckets", b->name[0] ? "/" : "", b->name,
                          c->key.p != NULL ? "/" : "", STR_ARG(key), b->ns_name[0] ? "&namespace=%40%23" : "", b->ns_name, STR_ARG(c->query));
        TRY(ais_token_line(c->be, str_of(at.alias), a, &line));
        *ret_head = str_printf(a, STR_FMT STR_FMT, STR_ARG(c->head), STR_ARG(line));
        return ret->p != NULL && key.p != NULL && ret_head->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* What a refusal says, by the wire's type of it. */
static struct err *refused(const struct ais_call *c, struct http_reply *r, int status)
{
        AUTO_BUF struct buf text = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        char name[192];
        struct err *e = http_reply_read_all(r, 64 * 1024, &text);
        if (e == NULL && text.n > 0)
                e = json_parse(buf_str(&text), SIZE_MAX, &doc);
        err_free(e); /* a HEAD has no text */
        struct str message = json_str(json_object_get(doc, "message")), type = json_str(json_object_get(doc, "tcode"));
        enum err_code code = status == 401 || status == 403 ? ERR_FORBIDDEN : status == 409 ? ERR_BUCKET_EXISTS : status == 416 ? ERR_RANGE :
                             status == 429 || status >= 500 ? ERR_UNAVAILABLE : ERR_INVALID;
        bck_text(&c->bucket->bck, name);
        if (c->condition != NULL && (status == 412 || status == 501))
                code = status == 412 ? ERR_PRECONDITION : ERR_NOT_IMPLEMENTED;
        if (status == 404 && c->key.p != NULL && !str_eq(type, STR("ErrBckNotFound")) && !str_eq(type, STR("ErrRemoteBckNotFound")))
                return err_static(ERR_NOT_FOUND);
        if (status == 404)
                return err_new(ERR_REMOTE_BUCKET_NOT_FOUND, "remote bucket \"%s\" does not exist", name);
        e = err_new(status == 500 ? ERR_INTERNAL : code,
                    "the remote cluster responded with %d " STR_FMT, status, STR_ARG(message));
        return err_recode(e, code, "%s", name);
}

struct first {
        const struct ais_call *call;
        struct str url, head;
};

/* A conditional change that is repeated fails on its own result, so the caller must know of each repetition. */
static struct err *exchange(const struct ais_call *c, struct http_client_request *rq,
                            struct http_reply **ret)
{
        struct err *e = http_client_send(c->be->near, rq, ret);
        int status = e == NULL ? http_reply_status(*ret) : 500;
        if (c->condition != NULL && status >= 500 && status != 501)
                c->condition->unanswered = true;
        return e;
}

static struct err *send_once(const struct cloud_call *common, void *arg, struct arena *a, struct cloud_again *ret_again, struct http_reply **ret)
{
        const struct first *f = arg;
        const struct ais_call *c = f->call;
        struct str url = f->url, head = f->head;
        bool tls = false;
        (void)common;
        for (unsigned hop = 0; hop < HOPS_MAX; hop++) {
                struct http_client_request rq = { .method = c->method, .head = head, .body = c->body };
                struct backend_body body;
                *ret_again = (struct cloud_again){ .sent = true };
                TRY(http_url_split(a, url, &rq.endpoint, &rq.target));
                if (tls && !rq.endpoint.tls) /* what we are known by would go in clear */
                        return err_new(ERR_FORBIDDEN, "the remote cluster redirects from https to " STR_FMT, STR_ARG(url));
                tls = rq.endpoint.tls;
                backend__body(&body, c->source, c->offset, c->length, &rq);
                rq.replay_any = c->condition == NULL;
                if (c->condition != NULL)
                        rq.body_rewind = NULL;
                cloud_outage_watch(c->be, c->bucket, &rq);
                struct err *e = exchange(c, &rq, ret);
                enum err_code code = err_code(e);
                ret_again->silent = code == ERR_TIMEOUT;
                ret_again->again = !body.failed && (code == ERR_IO || code == ERR_TIMEOUT || code == ERR_CLOSED);
                if (ret_again->again)
                        return err_recode(e, ERR_UNAVAILABLE, "the remote cluster at " STR_FMT " does not respond", STR_ARG(rq.endpoint.host));
                TRY(e);
                int status = http_reply_status(*ret);
                if (status >= 200 && status < 300)
                        return NULL;
                url = str_arena(a, http_reply_header(*ret, STR("Location")));
                *ret_again = cloud_patience(*ret);
                e = http_is_redirect(status) && url.n > 0 ? NULL : refused(c, *ret, status);
                http_reply_close(*ret);
                TRY(e);
        }
        return err_new(ERR_UNAVAILABLE, "the remote cluster redirects too many times");
}

static struct err *send(const struct ais_call *c, struct arena *a, json_t **ret_json, struct http_reply **ret)
{
        struct first f = { .call = c };
        TRY(first_url(c, a, &f.url, &f.head));
        return cloud_send(&(struct cloud_call){ .be = c->be, .bucket = c->bucket, .method = c->method, .ret_json = ret_json }, send_once, &f, a, ret);
}

struct err *ais_send(const struct ais_call *c, struct arena *a, struct http_reply **ret)
{
        return send(c, a, NULL, ret);
}

struct err *ais_ask(const struct ais_call *c, struct arena *a, json_t **ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        return send(c, a, ret, &r);
}
