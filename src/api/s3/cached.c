/* api/s3/cached.c: see cached.h. */
#include "api/s3/cached.h"

#include "auth/grant.h"
#include "flow/crypt/plaintext.h"
#include "flow/own/owner.h"
#include "flow/read/alone.h"
#include "os/clock.h"

bool s3_cached_wants(const struct http_req *rq)
{
        return (rq->method == HTTP_GET || rq->method == HTTP_HEAD) && rq->body_length == 0 && rq->client == NULL &&
               str_find_str(rq->query, STR("x-orlop-")) < 0 && http_req_header(rq, STR("Origin")).p == NULL;
}

/* The name "minio" is also the path of MinIO's health probes. */
static bool is_plain(const struct bucket *b)
{
        return b != NULL && b->props.backend_bck.name[0] == '\0' && !b->props.rate_limit.frontend.enabled &&
               strcmp(b->bck.name, "minio") != 0;
}

bool s3_cached_open(struct s3_req *q)
{
        struct api_req *r = q->r;
        if ((q->t.op != S3_OP_GET_OBJECT && q->t.op != S3_OP_HEAD_OBJECT) || q->t.key.n > OBJECT_NAME_MAX ||
            s3_param(q, S3_P_VERSION_ID).p != NULL)
                return false;
        const struct bucket *b = snapshot_bucket_ais(r->snap, q->t.bucket);
        struct flow_object *o = is_plain(b) ? arena_new(r->arena, struct flow_object) : NULL;
        struct content *c = o != NULL ? flow_cached_now(r->node, r->snap, b, q->t.key, clock_mono_ns()) : NULL;
        if (o != NULL && c == NULL)
                c = flow_cached_alone(r->node, r->snap, b, q->t.key);
        if (c == NULL)
                return false;
        *o = (struct flow_object){ .content = c, .meta = *content_meta(c) };
        q->opened = o;
        return o->meta.layout == 0 && !flow_is_encrypted(&o->meta);
}

void s3_cached_forget(struct s3_req *q)
{
        http_resp_reset(q->r->rs);
        if (q->opened != NULL)
                flow_object_close(q->opened);
        auth_grant_unref(q->r->grant);
        cluster_unpin(q->r->snap);
}
