/* api/s3/write.c: storing an object. The way of its bytes is in intake.h. */
#include "api/s3/write.h"

#include <stdio.h>

#include "api/request/count.h"
#include "api/request/write_headers.h"
#include "api/s3/body.h"
#include "api/s3/encrypt.h"
#include "api/s3/headers.h"
#include "api/s3/intake.h"
#include "api/s3/ops.h"
#include "api/s3/request.h"
#include "flow/object/condition.h"
#include "flow/write/writer.h"

/* ---- headers that must not be ignored ---- */

static struct err *refuse_rdma(struct s3_req *q)
{
        struct err *e = api__refuse_rdma(q->r->rq->head);
        if (e != NULL) /* the client then sends the data in the body */
                q->error_lines = STR("x-amz-rdma-reply: 501\r\n");
        return e;
}

/* Parts may carry any condition, because some clients send an object's headers with each request of its upload. */
struct err *s3_check_write_headers(struct s3_req *q)
{
        const struct http_head *h = q->r->rq->head;
        switch ((int)q->t.op) {
        case S3_OP_UPLOAD_PART:
                return refuse_rdma(q);
        case S3_OP_PUT_OBJECT:
                TRY(refuse_rdma(q));
                TRY(api__refuse_partial_put(h));
                return api__refuse_conditions(h, OBEYS_ETAGS);
        case S3_OP_COPY_OBJECT:
                if (s3_header(q, "x-amz-copy-source-range").n > 0)
                        return err_new(ERR_NOT_IMPLEMENTED, "CopyObject does not support x-amz-copy-source-range: use UploadPartCopy");
                return api__refuse_conditions(h, OBEYS_ETAGS);
        case S3_OP_CREATE_UPLOAD:
        case S3_OP_COMPLETE_UPLOAD:
                return api__refuse_conditions(h, OBEYS_ETAGS);
        case S3_OP_DELETE_OBJECT:
                return api__refuse_conditions(h, OBEYS_IF_MATCH);
        case S3_OP_POST_OBJECT:
        case S3_OP_PUT_OBJECT_TAGGING:
        case S3_OP_DELETE_OBJECT_TAGGING:
        case S3_OP_PUT_OBJECT_ACL:
        case S3_OP_PUT_RETENTION:
        case S3_OP_PUT_LEGAL_HOLD:
                return api__refuse_conditions(h, 0);
        default:
                return NULL;
        }
}

/* ---- conditions on what is there ---- */

struct err *s3_write_condition(struct s3_req *q, struct obj_cond *ret)
{
        struct str none = s3_header(q, "if-none-match"), match = s3_header(q, "if-match");
        struct obj_meta m;
        char etag[80];
        if (none.n > 0 && match.n > 0)
                return s3_refuse(q, S3_NOT_IMPLEMENTED, "If-Match and If-None-Match together are not implemented");
        if (str_eq(none, STR("*")))
                ret->kind = COND_ABSENT;
        if ((match.n == 0 && none.n == 0) || ret->kind == COND_ABSENT)
                return NULL;
        struct err *e = flow_head_for_change(q->r->node, q->r->bucket, q->r->object, q->r->arena, &m);
        if (err_code(e) == ERR_NOT_FOUND && none.n > 0) {
                err_free(e);
                ret->kind = COND_ABSENT;
                return NULL;
        }
        TRY(e);
        bool named = s3_names_etag(none.n > 0 ? none : match, str_of(s3_etag(&m, etag)));
        if (named == (none.n > 0))
                return s3_refuse(q, S3_PRECONDITION_FAILED, NULL);
        *ret = flow_unchanged(q->r->bucket, &m);
        return NULL;
}

struct err *s3_check_absent(struct s3_req *q, const struct obj_cond *cond)
{
        struct obj_meta m;
        if (cond->kind != COND_ABSENT)
                return NULL;
        struct err *e = flow_head_for_change(q->r->node, q->r->bucket, q->r->object, q->r->arena, &m);
        if (err_code(e) != ERR_NOT_FOUND)
                return e != NULL ? e : s3_refuse(q, S3_PRECONDITION_FAILED, NULL);
        err_free(e);
        return NULL;
}

struct err *s3_write_conflict(struct s3_req *q, struct err *e)
{
        struct str match = s3_header(q, "if-match");
        struct obj_meta m;
        char etag[80];
        bool writes = q->t.op == S3_OP_PUT_OBJECT || q->t.op == S3_OP_COPY_OBJECT || q->t.op == S3_OP_COMPLETE_UPLOAD;
        if (err_code(e) != ERR_PRECONDITION || q->fault.code != S3_OK || !writes || match.n == 0)
                return e;
        AUTO_ERR struct err *unknown = flow_head_for_change(q->r->node, q->r->bucket, q->r->object, q->r->arena, &m);
        if (unknown != NULL || !s3_names_etag(match, str_of(s3_etag(&m, etag))))
                return e;
        err_free(e);
        return s3_refuse(q, S3_CONDITIONAL_REQUEST_CONFLICT, "The object was changed during the request, but still has this ETag. Repeat the request.");
}

/* ---- put ---- */

struct err *s3_put_write(void *put, const void *p, size_t n)
{
        return flow_put_write(put, p, n);
}

/* The pairs of the finished content. */
static struct err *describe(struct s3_req *q, struct buf *pairs, const char *etag)
{
        const struct s3_body *body = &q->body;
        char text[S3_CKSUM_TEXT_MAX], value[128];
        s3_pair_set(pairs, S3_PAIR_ETAG, str_of(etag));
        if (body->rules.cksum != S3_CKSUM_NONE) {
                s3_cksum_text(body->rules.cksum, body->cksum_value, text);
                snprintf(value, sizeof(value), "%s %s %s", s3_cksum_name(body->rules.cksum), s3_cksum_type_name(S3_CKSUM_FULL_OBJECT), text);
                s3_pair_set(pairs, S3_PAIR_CKSUM, str_of(value));
                http_resp_header(q->r->rs, s3_cksum_header(body->rules.cksum), str_of(text));
                http_resp_header(q->r->rs, "x-amz-checksum-type", str_of(s3_cksum_type_name(S3_CKSUM_FULL_OBJECT)));
        }
        return buf_err(pairs);
}

struct putting {
        struct s3_intake in; /* the first: what takes the body knows it alone */
        struct flow_put *put;
        struct str pairs; /* that the request asks for */
        s3_committed_fn *committed;
};

static struct err *describe_put(struct s3_req *q, const struct putting *p, const char *etag)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        buf_adds(&pairs, p->pairs);
        TRY(describe(q, &pairs, etag));
        return flow_put_set_custom(p->put, buf_str(&pairs));
}

/* The content is in the store, or something went wrong. */
static struct err *put_taken(struct s3_req *q, void *arg, struct err *e)
{
        struct putting *p = arg;
        struct obj_meta m;
        char of_body[S3_INTAKE_ETAG_MAX], etag[80];
        bool noop;
        e = s3_intake_end(&p->in, e, of_body);
        if (e == NULL)
                e = describe_put(q, p, of_body);
        if (e != NULL) {
                flow_put_abort(p->put);
                return e;
        }
        e = flow_put_commit(p->put, q->r->arena, &m, &noop);
        if (e != NULL)
                return p->committed != NULL ? p->committed(q, e) : s3_write_conflict(q, e);
        if (p->committed != NULL)
                TRY(p->committed(q, NULL));
        api__count_done(q->r, q->t.appends ? API_OP_APPEND : API_OP_PUT, q->body.got);
        http_resp_header(q->r->rs, "ETag", str_of(s3_etag(&m, etag)));
        s3_written_header(q, &m);
        s3_expiration_header(q, &m);
        s3_reply_empty(q, 200);
        return NULL;
}

struct err *s3_put_if(struct s3_req *q, const struct obj_cond *cond, s3_committed_fn *committed)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        struct flow_put_options o = { .size = q->body.rules.length, .custom_replace = true, .cond = *cond };
        struct putting *p = arena_new(q->r->arena, struct putting);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(s3_pairs_of_request(q, true, &pairs));
        p->committed = committed;
        TRY(s3_seal_wanted(q, false, &p->in.key));
        p->pairs = str_arena(q->r->arena, buf_str(&pairs));
        o.key = &p->in.key;
        o.streams = s3_is_upload(q);
        o.anywhere = o.streams && !q->t.appends;
        TRY(flow_put_begin(q->r->node, q->r->bucket, q->r->object, &o, &p->put));
        s3_intake_begin(&p->in, q->r, &q->body.rules, s3_put_write, p->put);
        s3_body_into(q, flow_put_lend, p->put);
        return s3_take_body(q, s3_intake_write, put_taken, p);
}

struct err *s3__put_object(struct s3_req *q)
{
        struct obj_cond cond = { .kind = COND_NONE };
        TRY(s3_write_condition(q, &cond));
        return s3_put_if(q, &cond, NULL);
}
