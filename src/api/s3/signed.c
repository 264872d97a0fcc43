/* api/s3/signed.c: see signed.h.
 *
 * Nothing of this node's goes along, and nothing here answers in the cloud's place: it alone knows what the signature is worth. A
 * change drops the copy here before its last byte leaves, as all changes of clouds do (flow/cloud/object.c).
 * Between nodes the request has a path of its own, which nodes that do not know of this refuse. */
#include "api/s3/signed.h"

#include "api/request/ask.h"
#include "api/request/count.h"
#include "api/request/rate.h"
#include "api/s3/ask.h"
#include "api/s3/ops.h"
#include "backend/backend.h"
#include "flow/cloud/repeat.h"
#include "meta/features.h"
#include "net/http_client.h"
#include "net/rpc.h"

bool s3_signed_for_cloud(const struct s3_req *q, const struct err *e, bool unproven)
{
        const struct http_req *rq = q->r->rq;
        bool unknown = e != NULL ? q->fault.code == S3_INVALID_ACCESS_KEY_ID || q->fault.code == S3_INVALID_TOKEN : unproven;
        if (!unknown)
                return false;
        bool is_signed = str_starts(http_req_header(rq, STR("Authorization")), STR("AWS4-HMAC-SHA256")) || str_find_str(rq->query, STR("X-Amz-Signature=")) >= 0;
        const struct bucket *b = is_signed && q->t.bucket.n > 0 ? snapshot_bucket_s3(q->r->snap, q->t.bucket) : NULL;
        return b != NULL && b->bck.provider == PROVIDER_AWS && (b->props.features & FEATURE_S3_PRESIGNED) != 0;
}

/* ---- the owner's side ---- */

static bool is_change(const struct s3_req *q)
{
        switch ((int)q->t.op) {
        case S3_OP_CREATE_UPLOAD: /* nobody sees these */
        case S3_OP_UPLOAD_PART:
        case S3_OP_UPLOAD_PART_COPY:
        case S3_OP_ABORT_UPLOAD:
                return false;
        default:
                return q->r->rq->method != HTTP_GET && q->r->rq->method != HTTP_HEAD;
        }
}

static bool goes_along(struct str name, bool to_cloud)
{
        static const char *const own[] = { "Host", "Connection", "Keep-Alive", "Content-Length", "Transfer-Encoding", "Expect", "TE", "Trailer", "Upgrade", "Proxy-Authorization" };
        for (size_t i = 0; i < ARRAY_LEN(own); i++)
                if (str_eq_nocase(name, str_of(own[i])))
                        return false;
        if (name.n >= 6 && str_eq_nocase((struct str){ name.p, 6 }, STR("Orlop-")))
                return false;
        return !to_cloud || name.n < 4 || !str_eq_nocase((struct str){ name.p, 4 }, STR("Ais-"));
}

static void add_headers(const struct s3_req *q, bool to_cloud, struct buf *head)
{
        const struct http_head *h = q->r->rq->head;
        for (unsigned i = 0; i < h->nheaders; i++)
                if (goes_along(h->headers[i].name, to_cloud))
                        buf_printf(head, STR_FMT ": " STR_FMT "\r\n", STR_ARG(h->headers[i].name), STR_ARG(h->headers[i].value));
}

/* A content on its way to the cloud. */
struct passing {
        struct s3_req *q;
        uint64_t left;
        bool change;
        struct flow_cloud_change *begun; /* null: not yet */
};

static struct err *begin(struct passing *p)
{
        struct api_req *r = p->q->r;
        return p->change && p->begun == NULL ? flow_cloud_change_begin(r->node, r->bucket, r->object, &p->begun) : NULL;
}

static struct err *read_content(void *arg, void *bytes, size_t n, size_t *ret_n)
{
        struct passing *p = arg;
        TRY(http_req_read(p->q->r->rq, bytes, n, ret_n));
        p->left -= MIN((uint64_t)*ret_n, p->left);
        return p->left == 0 ? begin(p) : NULL;
}

static struct err *exchange(struct passing *p, const struct backend_signed *rq)
{
        struct api_req *r = p->q->r;
        struct http_reply *reply;
        if (rq->read == NULL)
                TRY(begin(p));
        TRY(backend_pass(r->node->backends, r->bucket, rq, r->arena, &reply));
        int status = http_reply_status(reply);
        return api__take_reply(r, status, reply, p->change || status == 204 || status == 304);
}

static struct err *find_bucket(struct s3_req *q)
{
        struct api_req *r = q->r;
        r->bucket = snapshot_bucket_s3(r->snap, q->t.bucket);
        if (r->bucket == NULL)
                return s3_refuse(q, S3_NO_SUCH_BUCKET, NULL);
        r->bck = r->bucket->bck;
        r->object = q->t.key;
        return NULL;
}

struct err *s3_signed_here(struct s3_req *q)
{
        AUTO_BUF struct buf head = BUF_INIT;
        struct http_req *rq = q->r->rq;
        TRY(find_bucket(q));
        struct passing p = { .q = q, .left = (uint64_t)MAX(rq->body_length, 0), .change = is_change(q) };
        struct backend_signed out = { .method = http_method_name(rq->method), .key = q->t.key, .query = rq->query, .length = p.left,
                                      .style = http_req_header(rq, STR("Ais-S3-Signed-Request-Style")), .body = rq->body_mem };
        add_headers(q, true, &head);
        TRY(buf_err(&head));
        out.head = buf_str(&head);
        if (p.left > 0 && rq->body_mem.p == NULL) {
                out.read = read_content;
                out.arg = &p;
        }
        if (q->t.op == S3_OP_DELETE_OBJECT)
                TRY(flow_note_cloud_delete(q->r->node, q->r->bucket));
        CAUSE_SCOPE(s3_cause_of(q));
        struct err *e = exchange(&p, &out);
        return p.begun != NULL ? flow_cloud_change_end(p.begun, e) : e;
}

/* ---- the side that was asked ---- */

static struct err *read_client(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct passing *b = arg;
        TRY(http_req_read(b->q->r->rq, p, n, ret_n));
        b->left -= MIN((uint64_t)*ret_n, b->left);
        return NULL;
}

static struct err *call(struct s3_req *q, const struct cluster_member *m, bool *ret_again)
{
        AUTO_BUF struct buf head = BUF_INIT, target = BUF_INIT;
        struct http_req *rq = q->r->rq;
        uint64_t length = (uint64_t)MAX(rq->body_length, 0), index;
        struct passing body = { .q = q, .left = length };
        struct rpc_client *c;
        struct rpc_peer peer;
        struct http_reply *reply;
        bool answered = false;
        TRY(s3_find_peer(q, m, &c, &peer));
        s3_add_asker(q, &head);
        add_headers(q, false, &head);
        buf_adds(&target, STR(S3_SIGNED_MOUNT "/"));
        buf_add_percent(&target, q->t.bucket, true);
        buf_addc(&target, '/');
        buf_add_percent(&target, q->t.key, true);
        buf_printf(&target, "%s" STR_FMT, rq->query.n > 0 ? "?" : "", STR_ARG(rq->query));
        TRY(buf_err(&head));
        TRY(buf_err(&target));
        struct rpc_request out = { .method = http_method_name(rq->method), .target = buf_str(&target), .head = buf_str(&head), .body = rq->body_mem,
                                   .ret_answered = &answered };
        if (length > 0 && rq->body_mem.p == NULL) {
                out.body_read = read_client;
                out.body_arg = &body;
                out.body_length = (int64_t)length;
                out.expect_continue = true;
        }
        struct err *e = rpc_send(c, &peer, &out, &reply);
        if (e == NULL)
                return api__take_answer(q->r, reply, &index);
        *ret_again = body.left == length && api__did_nothing(e->code, answered);
        return *ret_again ? e : err_recode(e, ERR_UNAVAILABLE, "%s did not forward the request", peer.id);
}

static struct err *attempt(void *arg, bool *ret_again)
{
        struct s3_req *q = arg;
        const struct cluster_node *n = snapshot_owner_of(q->r->snap, snapshot_digest(q->r->bucket, q->t.key));
        const struct cluster_member *m = n != NULL ? snapshot_member(q->r->snap, str_of(n->member)) : NULL;
        if (m == NULL)
                return err_new(ERR_UNAVAILABLE, "the cluster has no target");
        if (strcmp(m->id, q->r->snap->member_id) != 0)
                return call(q, m, ret_again);
        struct err *e = s3_signed_here(q);
        *ret_again = err_code(e) == ERR_NOT_OWNER && (q->r->rq->body_length == 0 || q->r->rq->body_mem.p != NULL);
        return e;
}

struct err *s3_signed_pass(struct s3_req *q)
{
        struct api_req *r = q->r;
        TRY(find_bucket(q));
        r->judged = q->for_cloud = true;
        r->why = "the cloud judges";
        if (r->rq->body_length < 0)
                return s3_refuse(q, S3_MISSING_CONTENT_LENGTH, NULL);
        if (q->t.key.p == NULL && is_change(q))
                return s3_refuse(q, S3_NOT_IMPLEMENTED, "Requests that are signed for the cloud are forwarded only "
                                                        "if they name one object or read the bucket");
        TRY(api__rate_check(r));
        api__count_asked(r);
        return q->t.key.p != NULL ? api__do_at(r, attempt, q, "the object's owner does not respond") : s3_signed_here(q);
}
