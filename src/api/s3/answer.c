/* api/s3/answer.c: operations that another member has judged and passed on (route.c, ask.c) are
 * done and answered here. */
#include "api/request/loop.h"
#include "api/request/request.h"
#include "api/s3/body.h"
#include "api/s3/cached.h"
#include "api/s3/find.h"
#include "api/s3/keep_alive.h"
#include "api/s3/ops.h"
#include "api/s3/request.h"
#include "api/s3/route.h"
#include "api/s3/signed.h"
#include "api/s3/write.h"
#include "api/state.h"
#include "net/rpc.h"
#include "store/unstored.h"

#define SHORT ((uint64_t)32 << 10) /* bytes that a loop encrypts for another node */

static struct err *read_plain(void *rq, void *p, size_t n, size_t *ret_n)
{
        return http_req_read(rq, p, n, ret_n);
}

/* The edge has authorized the request for one bucket, and either node may know another by that name. */
static struct err *find_same_bucket(struct s3_req *q)
{
        uint64_t bid;
        TRY(s3_find_bucket(q));
        if (q->r->bucket != NULL && str_u64(http_req_header(q->r->rq, STR("Orlop-S3-Bucket-Id")), &bid) && bid != q->r->bucket->bid)
                return err_new(ERR_NOT_OWNER, "the bucket has been replaced");
        return NULL;
}

/* Takes what the edge has judged. */
static struct err *take_over(struct s3_req *q)
{
        struct http_req *rq = q->r->rq;
        q->for_cloud = str_starts(rq->path, STR(S3_SIGNED_MOUNT "/"));
        const struct s3_target_rules rules = { .mount = q->for_cloud ? STR(S3_SIGNED_MOUNT) : STR("/s3") };
        struct s3_body_rules body = { .payload = S3_PAYLOAD_UNSIGNED, .length = rq->body_length };
        struct str cksum = http_req_header(rq, STR("Orlop-S3-Cksum"));
        uint64_t length;
        if (body.length < 0 && str_u64(http_req_header(rq, STR("Orlop-S3-Length")), &length))
                body.length = (int64_t)length;
        body.has_md5 = body.md5_checked = str_from_hex(http_req_header(rq, STR("Orlop-S3-Md5")), body.md5, sizeof(body.md5));
        rq->patient = true; /* the edge judges its client */
        str_copy(q->id, sizeof(q->id), http_req_header(rq, STR("Orlop-S3-Id")));
        q->user = http_req_header(rq, STR("Orlop-S3-User"));
        q->passed_on = true;
        q->open = http_req_header(rq, STR("Orlop-S3-Open")).p != NULL;
        if (cksum.n > 0 && !s3_cksum_from_name(cksum, &body.cksum))
                return err_new(ERR_MALFORMED, "unknown checksum");
        s3_body_init(&q->body, &body, read_plain, rq);
        TRY(s3_judge(q, s3_target_parse(&rules, rq->head, q->r->arena, &q->t, &q->fault)));
        if (api__on_loop() && (!s3_cached_open(q) || q->opened->meta.size > SHORT))
                return api__needs_worker();
        return q->for_cloud ? NULL : find_same_bucket(q);
}

/* Whether the edge may send the request again. */
static bool is_repeatable(const struct s3_req *q, const struct err *e)
{
        return q->fault.code == S3_OK && (err_code(e) == ERR_NOT_OWNER || (s3_is_upload(q) && store_is_unstored(e)));
}

/* The answer to the edge; takes e. */
static void answer_edge(struct s3_req *q, struct err *e)
{
        struct http_resp *rs = q->r->rs;
        bool not_owner = is_repeatable(q, e);
        if (e != NULL)
                s3_reply_err(q, e);
        else if (q->t.op == S3_OP_PUT_OBJECT || q->t.op == S3_OP_UPLOAD_PART)
                stat_add(&q->r->node->stats, STAT_WRITE_RELAYED, 1);
        if (not_owner)
                http_resp_headerf(rs, "Orlop-Not-Owner", "yes");
        AUTO_SNAPSHOT const struct snapshot *after = cluster_pin(q->r->node->cluster);
        http_resp_headerf(rs, "Orlop-Status", "%d", rs->status);
        http_resp_headerf(rs, "Orlop-Index", "%lu", (unsigned long)after->index);
        http_resp_status(rs, 200);
}

/* Null when out of memory. */
static struct s3_req *request_new(struct rpc_req *rq)
{
        struct api *a = rq->ctx;
        const struct snapshot *snap = cluster_pin(a->node->cluster);
        struct api_req *r = api__request_new(a, rq->http, rq->resp, snap);
        struct s3_req *q = r != NULL ? s3_request_new(r) : NULL;
        if (q == NULL) {
                cluster_unpin(snap);
                http_resp_reset(rq->resp);
                return NULL;
        }
        r->internal = true;
        q->answer = answer_edge;
        return q;
}

/* See cached.h. */
static enum http_next answer_cached(struct rpc_req *rq, struct err **ret_err)
{
        struct api *a = rq->ctx;
        struct s3_req *q = atomic_load(&a->ready) && s3_cached_wants(rq->http) ? request_new(rq) : NULL;
        (void)ret_err;
        if (q == NULL)
                return HTTP_WORKER;
        AUTO_ERR struct err *e = take_over(q);
        if (e == NULL)
                e = s3_handle(q);
        if (e != NULL) {
                s3_cached_forget(q);
                return HTTP_WORKER;
        }
        answer_edge(q, NULL);
        api__request_end(q->r);
        return HTTP_ANSWERED;
}

static struct err *answer(struct rpc_req *rq)
{
        struct api *a = rq->ctx;
        if (!atomic_load(&a->ready))
                return err_static(ERR_STARTING);
        struct s3_req *q = request_new(rq);
        if (q == NULL)
                return err_static(ERR_NO_MEMORY);
        struct api_req *r = q->r;
        struct err *e = take_over(q);
        if (e == NULL)
                e = q->for_cloud ? s3_signed_here(q) : s3_keep_alive_during(q, s3_handle);
        if (e == NULL && r->take != NULL) /* the rest is done when the body is here */
                return NULL;
        enum err_code code = q->fault.code == S3_OK ? err_code(e) : ERR_NONE;
        if (code == ERR_NOT_OWNER || code == ERR_NOT_PRIMARY) {
                api__request_end(r);
                return e;
        }
        answer_edge(q, e);
        api__request_end(r);
        return NULL;
}

/* Workers of their own: these never wait for another member's workers of this kind but to read a
 * source. */
#define ROW(name, dir, loop) { .method = name, .path = dir "/", .prefix = true, .cls = POOL_PEER, .handle = answer, .on_loop = loop }
#define ROWS(dir, read) ROW("GET", dir, read), ROW("HEAD", dir, read), ROW("PUT", dir, NULL), ROW("POST", dir, NULL), ROW("DELETE", dir, NULL)
static const struct rpc_route routes[] = { ROWS("/s3", answer_cached), ROWS(S3_SIGNED_MOUNT, NULL), { .method = NULL } };

struct err *s3_pass_routes(struct api *a, struct rpc_server *s)
{
        return rpc_server_add(s, routes, a);
}
