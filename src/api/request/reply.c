/* api/request/reply.c: the forms of a successful answer. */
#include "api/request/reply.h"

#include "api/request/request.h"

void api_reply_empty(struct api_req *r, int status)
{
        http_resp_status(r->rs, status);
        http_resp_mem(r->rs, STR_NONE, NULL, NULL);
}

void api_reply_text(struct api_req *r, int status, struct str text)
{
        http_resp_status(r->rs, status);
        http_resp_head_raw(r->rs, STR("Content-Type: text/plain; charset=utf-8\r\n"));
        http_resp_mem(r->rs, str_arena(r->arena, text), NULL, NULL);
}

struct err *api_reply_buf(struct api_req *r, const char *content_type, struct buf *b)
{
        return api_reply_reserved(r, content_type, b, 0);
}

struct err *api_reply_reserved(struct api_req *r, const char *content_type, struct buf *b,
                               size_t reserved)
{
        TRY(buf_err(b));
        TRY(api__reserve_response(r, b->n - MIN(reserved, b->n)));
        size_t n;
        char *p = buf_take(b, &n);
        if (r->rs->status == 0)
                http_resp_status(r->rs, 200);
        http_resp_header(r->rs, "Content-Type", str_of(content_type));
        http_resp_mem(r->rs, (struct str){ p, n }, free, p);
        return NULL;
}

struct err *api_reply_json(struct api_req *r, struct buf *b)
{
        buf_addc(b, '\n');
        return api_reply_buf(r, "application/json; charset=utf-8", b);
}

static bool api_wants_pretty(const struct api_req *r)
{
        return str_starts(http_req_header(r->rq, STR("User-Agent")), STR("Mozilla/5.0"));
}

bool api_accepts_msgpack(const struct api_req *r)
{
        struct str rest = http_req_header(r->rq, STR("Accept"));
        while (rest.n > 0)
                if (str_eq(str_trim(str_cut(&rest, ',')), STR("application/msgpack")))
                        return true;
        return false;
}

struct err *api__bucket_props_header(struct api_req *r, const struct bucket *b)
{
        AUTO_BUF struct buf text = BUF_INIT;
        struct json_w w;

        jw_init(&w, &text, false);
        bucket_props_json(&w, NULL, b);
        TRY(buf_err(&text));
        http_resp_header(r->rs, "Ais-Bucket-Props", buf_str(&text));
        if (http_req_header(r->rq, STR("Orlop-Edit")).n > 0)
                http_resp_header(r->rs, "Orlop-Edit", STR("1"));
        return NULL;
}

void api__json(struct api_req *r, struct json_w *w, struct buf *b)
{
        jw_init(w, b, api_wants_pretty(r));
}

struct err *api__bad_uri(struct api_req *r)
{
        return err_new(ERR_INVALID, "invalid request URI: '" STR_FMT " " STR_FMT "' from %s",
                       STR_ARG(r->rq->head->method_text), STR_ARG(r->rq->path), r->rq->peer);
}
