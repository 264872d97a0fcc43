/* api/s3/reply.c: what handlers of S3 are told and give: headers, documents, errors. */
#define LOG_FOLDER "api"
#include <stdarg.h>

#include "api/request/count.h"
#include "api/request/reply.h"
#include "api/s3/request.h"
#include "api/s3/sts_xml.h"
#include "base/log_limit.h"

struct s3_req *s3_request_new(struct api_req *r)
{
        struct s3_req *q = arena_alloc(r->arena, sizeof(*q));
        if (q == NULL)
                return NULL;
        memset(q, 0, offsetof(struct s3_req, body.stage));
        q->r = r;
        for (unsigned i = 0; i < 16; i++)
                q->id[i] = "0123456789ABCDEF"[r->rq->id >> (60 - 4 * i) & 15];
        return q;
}

struct err *s3_refuse(struct s3_req *q, enum s3_code code, const char *text, ...)
{
        char full[sizeof(q->fault.text)];
        va_list ap;
        if (text == NULL)
                return s3_judge(q, s3_fault_set(&q->fault, code, NULL));
        va_start(ap, text);
        vsnprintf(full, sizeof(full), text, ap);
        va_end(ap);
        return s3_judge(q, s3_fault_set(&q->fault, code, "%s", full));
}

struct err *s3_judge(struct s3_req *q, enum s3_code code)
{
        if (code == S3_OK)
                return NULL;
        q->fault.code = code;
        return err_static(ERR_INVALID);
}

struct str s3_param(const struct s3_req *q, enum s3_param p)
{
        return q->t.params[p];
}

/* ---- answers ---- */

static void own_headers(struct s3_req *q)
{
        if (!q->passed_on) /* the edge adds them */
                http_resp_header(q->r->rs, "x-amz-request-id", str_of(q->id));
}

void s3_reply_empty(struct s3_req *q, int status)
{
        http_resp_status(q->r->rs, status);
        http_resp_mem(q->r->rs, STR_NONE, NULL, NULL);
}

struct err *s3_reply_xml(struct s3_req *q, struct buf *b)
{
        TRY(buf_err(b));
        if (q->r->rq->method == HTTP_GET && b->n > SMALL_BODY_MAX) /* a change has taken effect */
                TRY(api__reserve_response(q->r, b->n));
        size_t n;
        char *p = buf_take(b, &n);
        http_resp_status(q->r->rs, 200);
        http_resp_head_raw(q->r->rs, STR("Content-Type: application/xml\r\n"));
        http_resp_mem(q->r->rs, (struct str){ p, n }, free, p);
        return NULL;
}

/* Codes whose text programs look at: it is S3's own. */
static bool clients_compare(enum s3_code c)
{
        return c == S3_NO_SUCH_KEY || c == S3_NO_SUCH_BUCKET || c == S3_NO_SUCH_UPLOAD || c == S3_PRECONDITION_FAILED ||
               c == S3_ACCESS_DENIED;
}

/* Whether the cloud has refused this node, or may be what is unavailable. Orlop's own refusals have set q->fault. */
static bool is_by_cloud(const struct s3_req *q, const struct err *e)
{
        return q->fault.code == S3_OK && bck_is_remote(&q->r->bck) && (e->code == ERR_FORBIDDEN || e->code == ERR_UNAVAILABLE);
}

/* The code of what went wrong: the handler's own, or what the error means to clients of S3. */
static void fault_of(struct s3_req *q, const struct err *e)
{
        char text[sizeof(q->fault.text)];
        if (q->fault.code != S3_OK)
                return;
        enum s3_code code = s3_code_of(e->code);
        err_text(e, text, sizeof(text));
        if (is_by_cloud(q, e) || e->code == ERR_ACCESS || e->code == ERR_NOT_IMPLEMENTED ||
            (s3_code_status(code) < 500 && !clients_compare(code)))
                s3_fault_set(&q->fault, code, "%s", text);
        else if (code == S3_SERVICE_UNAVAILABLE)
                s3_fault_set(&q->fault, code, "%s: %s", s3_code_text(code), text);
        else
                s3_fault_set(&q->fault, code, NULL);
        if (s3_code_status(code) >= 500 && code != S3_NOT_IMPLEMENTED && api_error_row(e->code)->status != 429)
                log_limited(LOG_WARN, e->code, "request %s: %s " STR_FMT ": %s", q->id, s3_op_name(q->t.op), STR_ARG(q->r->rq->path), text);
}

/* Whether a person has opened a presigned URL. Browsers accept XHTML when they open a page, and S3 clients do not ask for it. */
static bool is_opened_link(const struct http_req *rq)
{
        return rq->method == HTTP_GET && str_find_str(rq->query, STR("Signature=")) >= 0 &&
               str_find_str(http_req_header(rq, STR("Accept")), STR("application/xhtml+xml")) >= 0;
}

static void write_link_error(struct buf *b, const struct s3_fault *f)
{
        buf_printf(b,
                   "This link has expired or does not work. Ask its sender for a new one.\n\n"
                   "%s: %s\n",
                   s3_code_name(f->code), f->text[0] != '\0' ? f->text : s3_code_text(f->code));
}

void s3_reply_err(struct s3_req *q, struct err *e)
{
        struct http_resp *rs = q->r->rs;
        AUTO_BUF struct buf b = BUF_INIT;
        e = api_explain_cancel(e);
        enum err_code cause = e->code;
        bool by_cloud = is_by_cloud(q, e);
        fault_of(q, e);
        err_free(e);
        bool close = rs->close;
        http_resp_reset(rs);
        rs->close = close;
        http_resp_status(rs, s3_code_status(q->fault.code));
        if (rs->status >= 400 && q->fault.code != S3_PRECONDITION_FAILED)
                api__count_failed(q->r, rs->status == 404 ? ERR_NOT_FOUND : cause);
        own_headers(q);
        http_resp_head_raw(rs, q->error_lines);
        if (by_cloud)
                http_resp_header(rs, "x-orlop-cause", STR("cloud"));
        if (rs->status == 503)
                api__retry_after(q->r);
        if (q->fault.code == S3_NOT_MODIFIED || q->r->rq->method == HTTP_HEAD) {
                http_resp_mem(rs, STR_NONE, NULL, NULL);
                return;
        }
        bool as_text = rs->status >= 400 && rs->status <= 404 && is_opened_link(q->r->rq);
        if (as_text)
                write_link_error(&b, &q->fault);
        else if (q->sts)
                s3_sts_error_xml(&b, q);
        else
                s3_error_xml(&b, &q->fault, q->t.bucket, q->t.key, q->r->rq->path, str_of(q->id), STR("orlop"));
        http_resp_head_raw(rs, as_text ? STR("Content-Type: text/plain; charset=utf-8\r\n")
                                       : STR("Content-Type: application/xml\r\n"));
        struct str body = str_arena(q->r->arena, buf_str(&b));
        http_resp_mem(rs, body.p != NULL ? body : STR_NONE, NULL, NULL);
}
