/* api/s3/ask.c: short calls to the member that has an object or an upload. The other end is
 * answer.c. */
#include "api/s3/ask.h"

#include "api/request/ask.h"
#include "api/s3/encrypt.h"
#include "api/s3/headers.h"
#include "api/s3/outside.h"
#include "api/s3/request.h"
#include "flow/object/retention.h"
#include "net/rpc.h"
#include "os/clock.h"

/* Whom to call, and by what. UNAVAILABLE. */
#define UPLOAD_PAIRS "Orlop-S3-Pairs"

struct err *s3_find_peer(const struct s3_req *q, const struct cluster_member *m,
                         struct rpc_client **ret, struct rpc_peer *ret_peer)
{
        struct rpc_client *c = cluster_rpc(q->r->node->cluster);
        if (c == NULL)
                return err_new(ERR_UNAVAILABLE, "this node has no cluster port");
        *ret = c;
        *ret_peer = cluster_peer_of(m);
        return NULL;
}

/* What another member answered to a delete. */
static struct err *judge_deleted(struct s3_req *q, struct s3_deletion *d,
                                 const struct http_reply *reply)
{
        uint64_t status = 0;
        if (!str_u64(http_reply_header(reply, STR("Orlop-Status")), &status))
                status = 0;
        d->marker = http_reply_header(reply, STR("x-amz-delete-marker")).n > 0;
        str_copy(d->id, sizeof(d->id), http_reply_header(reply, STR("x-amz-version-id")));
        if (status == 204)
                return NULL;
        if (status == 403 || status == 412 || status == 400)
                return s3_refuse(q,
                                 status == 403   ? S3_ACCESS_DENIED
                                 : status == 412 ? S3_PRECONDITION_FAILED
                                                 : S3_INVALID_ARGUMENT,
                                 NULL);
        return err_new(ERR_UNAVAILABLE, "the owner could not delete it (%lu)",
                       (unsigned long)status);
}

void s3_add_asker(const struct s3_req *q, struct buf *b)
{
        buf_printf(b, "Orlop-S3-Id: %s\r\nOrlop-S3-From: " STR_FMT "\r\n", q->id,
                   STR_ARG(s3_asker(q)));
        buf_printf(b, "Orlop-S3-Epoch: %lu\r\n", (unsigned long)q->r->snap->placement.epoch);
        if (q->open)
                buf_adds(b, STR("Orlop-S3-Open: yes\r\n"));
        if (q->user.p != NULL)
                buf_printf(b, "Orlop-S3-User: " STR_FMT "\r\n", STR_ARG(q->user));
}

static void add_wish(struct buf *head, const char *name, struct str value)
{
        if (value.p != NULL && str_find(value, '\n') < 0 && str_find(value, '\r') < 0)
                buf_printf(head, "%s: " STR_FMT "\r\n", name, STR_ARG(value));
}

/* One delete at another member. */
struct err *s3_ask_delete(struct s3_req *q, const struct cluster_member *m, struct s3_deletion *d)
{
        AUTO_BUF struct buf target = BUF_INIT, head = BUF_INIT;
        struct rpc_client *c;
        struct rpc_peer peer;
        struct http_reply *reply;
        TRY(s3_find_peer(q, m, &c, &peer));
        buf_adds(&target, STR("/s3/"));
        buf_add_percent(&target, q->t.bucket, true);
        buf_addc(&target, '/');
        buf_add_percent(&target, d->key, true);
        if (d->version.p != NULL) {
                buf_adds(&target, STR("?versionId="));
                buf_add_percent(&target, d->version, true);
        }
        s3_add_asker(q, &head);
        add_wish(&head, "If-Match", d->match);
        add_wish(&head, "x-amz-if-match-last-modified-time", d->modified);
        add_wish(&head, "x-amz-if-match-size", d->size);
        if (d->bypass)
                buf_adds(&head, STR("x-amz-bypass-governance-retention: true\r\n"));
        TRY(buf_err(&target));
        TRY(buf_err(&head));
        struct rpc_request rq = { .method = "DELETE",
                                  .at_most_once = true,
                                  .target = buf_str(&target),
                                  .head = buf_str(&head),
                                  .deadline_ns = clock_mono_ns() + API_CALL_NS };
        TRY(rpc_send(c, &peer, &rq, &reply));
        struct err *e = judge_deleted(q, d, reply);
        http_reply_close(reply);
        return e;
}

static struct err *ask_upload(struct s3_req *q, const struct cluster_member *m,
                              struct s3_upload_told *ret)
{
        AUTO_BUF struct buf target = BUF_INIT;
        struct rpc_client *c;
        struct rpc_peer peer;
        struct http_reply *reply;
        TRY(s3_find_peer(q, m, &c, &peer));
        buf_adds(&target, STR("/s3/"));
        buf_add_percent(&target, q->t.bucket, true);
        buf_addc(&target, '/');
        buf_add_percent(&target, q->t.key, true);
        buf_adds(&target, STR("?max-parts=1&uploadId="));
        buf_add_percent(&target, s3_param(q, S3_P_UPLOAD_ID), true);
        TRY(buf_err(&target));
        struct rpc_request rq = { .method = "GET",
                                  .target = buf_str(&target),
                                  .deadline_ns = clock_mono_ns() + API_CALL_NS };
        TRY(rpc_send(c, &peer, &rq, &reply));
        ret->sealed = str_arena(q->r->arena,
                                http_reply_header(reply, STR("x-amz-server-side-encryption")));
        ret->by = str_arena(q->r->arena, http_reply_header(reply, STR(S3_UPLOAD_BY)));
        struct str pairs = http_reply_header(reply, STR(UPLOAD_PAIRS));
        struct err *e = pairs.n > 0 ? str_base64_decode(q->r->arena, pairs, &ret->custom) : NULL;
        http_reply_close(reply);
        return e;
}

struct err *s3_upload_tell(struct s3_req *q, struct str custom)
{
        static const char *const names[] = { S3_PAIR_TAGS, S3_PAIR_ACL, S3_PAIR_SEAL,
                                             LOCK_RETENTION, LOCK_HOLD };
        AUTO_BUF struct buf b = BUF_INIT;
        for (size_t i = 0; i < ARRAY_LEN(names); i++) {
                buf_add_lstr(&b, str_of(names[i]));
                buf_add_lstr(&b, store_custom_get(custom, str_of(names[i])));
        }
        TRY(buf_err(&b));
        http_resp_header(q->r->rs, UPLOAD_PAIRS, str_base64(q->r->arena, b.p, b.n));
        return NULL;
}

struct err *s3_upload_ask(struct s3_req *q, struct s3_upload_told *ret)
{
        struct str id = s3_param(q, S3_P_UPLOAD_ID), custom;
        const struct cluster_node *n = flow_upload_target(q->r->snap, q->r->bucket, q->r->object, id);
        const struct cluster_member *m =
                n != NULL ? snapshot_member(q->r->snap, str_of(n->member)) : NULL;
        if (m == NULL)
                return flow_upload_missing(q->r->snap, id);
        if (!api__is_own(q->r, n))
                return ask_upload(q, m, ret);
        TRY(flow_upload_custom(q->r->node, q->r->bucket, q->r->object, id, q->r->arena, &custom));
        *ret = (struct s3_upload_told){ s3_sealed_by_us(custom),
                                        store_custom_get(custom, STR(S3_PAIR_BY)),
                                        custom.p != NULL ? custom : STR("") };
        return NULL;
}
