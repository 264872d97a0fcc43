/* flow/write/calls.c: see calls.h. */
#include "flow/write/calls.h"

#include "cluster/gateway.h"
#include "flow/crypt/plaintext.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/replica/routes.h"
#include "meta/upload_key.h"
#include "os/clock.h"

/* A commit is silent while it waits for a failover, and then stores the data again. */
#define COMMIT_WAIT_S 60
#define COMMIT_BYTES_PER_S (UINT64_C(2) << 20)
#define CUSTOM_BYTES_MAX ((size_t)1 << 20)

static struct err *call_owner(struct node *n, const struct cluster_member *owner,
                              struct buf *target, struct rpc_request rq, struct buf *response)
{
        struct rpc_peer peer = cluster_peer_of(owner);
        bool answered = false;
        TRY(buf_err(target));
        rq.method = "PUT";
        rq.target = buf_str(target);
        rq.ret_answered = &answered;
        struct err *e = rpc_call_with(cluster_rpc(n->cluster), &peer, &rq, response);
        if (e == NULL || answered)
                return e;
        return err_recode(e, ERR_UNAVAILABLE,
                          "target %s does not respond, and the write may or may not take effect",
                          owner->target);
}

/* ---- the open ---- */

struct err *flow__call_open(struct node *n, const struct cluster_member *owner, uint64_t epoch,
                            const struct write_subject *subject, uint64_t *ret)
{
        AUTO_BUF struct buf target = BUF_INIT, response = BUF_INIT;
        AUTO_ARENA struct arena a;
        const struct rpc_request rq = { .deadline_ns = clock_mono_ns() + FLOW_WAIT_NS };
        arena_init(&a, 1024, 0);
        flow__peer_target(&target, "/data/stream/open", subject->object.bid, subject->object.name,
                          &a);
        buf_printf(&target, "&size=%lu&epoch=%lu", (unsigned long)subject->size,
                   (unsigned long)epoch);
        if (flow__writes_part(subject)) {
                buf_printf(&target, "&uploads=%lu&part=", (unsigned long)subject->key.bid);
                buf_add_percent(&target, subject->key.name, false);
        }
        TRY(call_owner(n, owner, &target, rq, &response));
        struct buf_reader in = buf_reader_of(buf_str(&response));
        *ret = buf_get_u64(&in);
        return in.bad ? err_static(ERR_MALFORMED) : NULL;
}

static struct err *read_subject(struct rpc_req *rq, struct write_subject *ret)
{
        uint64_t size;
        *ret = (struct write_subject){ .object.name = rpc_query(rq, "name") };
        TRY(rpc_query_u64(rq, "bid", 0, &ret->object.bid));
        TRY(rpc_query_u64(rq, "uploads", ret->object.bid, &ret->key.bid));
        TRY(rpc_query_u64(rq, "size", 0, &size));
        TRY(object_stored_name_check(ret->object.name));
        ret->key.name = flow__writes_part(ret) ? rpc_query(rq, "part") : ret->object.name;
        if (size == 0 || size > INT64_MAX ||
            (flow__writes_part(ret) && ret->key.name.n != UPLOAD_PART_KEY_SIZE))
                return err_new(ERR_MALFORMED, "a streamed write has an invalid size or part");
        ret->size = (int64_t)size;
        return NULL;
}

static struct err *do_open(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        AUTO_BUF struct buf response = BUF_INIT;
        const struct bucket *b;
        struct write_subject subject;
        uint64_t epoch, id = 0;
        TRY(read_subject(rq, &subject));
        TRY(flow__await_caller_epoch(rq, &epoch));
        TRY(flow__peer_bucket(rq->ctx, subject.object.bid, &s, &b));
        if (s->placement.epoch != epoch)
                return err_new(ERR_CONFLICT, "epoch %lu is outdated", (unsigned long)epoch);
        TRY(flow__write_id_open(rq->ctx, s, &subject, &id));
        buf_add_u64(&response, id);
        TRY(buf_err(&response));
        return rpc_reply_bytes(rq, buf_str(&response));
}

/* ---- the commit ---- */

static void encode_commit(const struct write_placed *placed, const struct write_record *r,
                          struct buf *target)
{
        const struct flow_put_options *o = &r->options;
        buf_printf(target,
                   "/data/stream/commit?id=%lu&slices=%lu&staged=", (unsigned long)placed->id,
                   (unsigned long)placed->slices);
        buf_add_percent(target, placed->staged, false);
        buf_printf(target, "&cksum_type=%s&cksum=", cksum_type_name(r->cksum_type));
        buf_add_percent(target, r->cksum, false);
        buf_printf(target, "&encrypted=%d&merge=%d&compare=%d&absent=%d", r->encrypted,
                   !o->custom_replace, o->verify && !o->skip_vc, o->cond.kind == COND_ABSENT);
        if (o->cond.kind == COND_STAMP)
                buf_printf(target, "&if_hlc=%lu&if_node=%u", (unsigned long)o->cond.stamp.hlc,
                           o->cond.stamp.node);
        flow__peer_add_cause(target);
}

static struct err *decode_result(struct str response, struct write_record *r, struct arena *a)
{
        struct parcel result;
        if (response.n == 0) /* a part */
                return NULL;
        TRY(flow__peer_decode(str_skip(response, 1), a, &result));
        r->same = response.p[0] != 0;
        r->meta = result.meta;
        r->meta.copies = 1;
        r->meta.plaintext = flow_is_encrypted(&r->meta);
        return NULL;
}

struct commit_outcome flow__call_commit(struct node *n, const struct cluster_member *owner,
                                        uint64_t size, const struct write_placed *placed,
                                        struct write_record *r, struct arena *a)
{
        AUTO_BUF struct buf target = BUF_INIT, response = BUF_INIT;
        int64_t wait_s = COMMIT_WAIT_S + (int64_t)(size / COMMIT_BYTES_PER_S);
        const struct rpc_request rq = { .body = r->options.custom.n > 0 ? r->options.custom
                                                                        : STR(""),
                                        .at_most_once = true,
                                        .idle_timeout_ns = wait_s * NS_PER_SEC };
        encode_commit(placed, r, &target);
        struct err *e = call_owner(n, owner, &target, rq, &response);
        if (e != NULL)
                return flow__commit_outcome(e);
        e = flow__peer_err(decode_result(buf_str(&response), r, a), owner->target);
        return (struct commit_outcome){ e == NULL ? WRITE_COMMITTED : WRITE_UNKNOWN, e };
}

static bool is_set(const struct rpc_req *rq, const char *key)
{
        return str_eq(rpc_query(rq, key), STR("1"));
}

static struct err *read_commit(struct rpc_req *rq, struct write_placed *ret_placed,
                               struct write_record *ret)
{
        uint64_t hlc, node;
        *ret = (struct write_record){ .cksum = rpc_query(rq, "cksum"),
                                      .encrypted = is_set(rq, "encrypted"),
                                      .options = { .custom_replace = !is_set(rq, "merge"),
                                                   .verify = is_set(rq, "compare") } };
        ret_placed->staged = rpc_query(rq, "staged");
        TRY(rpc_query_u64(rq, "id", 0, &ret_placed->id));
        TRY(rpc_query_u64(rq, "slices", 0, &ret_placed->slices));
        TRY(rpc_query_u64(rq, "if_hlc", 0, &hlc));
        TRY(rpc_query_u64(rq, "if_node", 0, &node));
        if (is_set(rq, "absent"))
                ret->options.cond.kind = COND_ABSENT;
        if (rpc_query(rq, "if_hlc").n > 0)
                ret->options.cond =
                        (struct obj_cond){ .kind = COND_STAMP, .stamp = { hlc, (uint32_t)node } };
        if (!cksum_type_parse(rpc_query(rq, "cksum_type"), &ret->cksum_type))
                return err_new(ERR_MALFORMED, "a streamed write has an unknown type of checksum");
        return http_req_read_all(rq->http, CUSTOM_BYTES_MAX, &ret->options.custom);
}

static struct err *do_commit(struct rpc_req *rq)
{
        AUTO_BUF struct buf response = BUF_INIT;
        struct write_placed placed;
        struct write_record r;
        struct change_cause cause;
        TRY(read_commit(rq, &placed, &r));
        TRY(flow__peer_read_cause(rq, &cause));
        /* No epoch tells that a gateway has died, or has stopped waiting. */
        if (cluster_id_is_gateway(rq->peer_id))
                cause.client = rq->http;
        CAUSE_SCOPE(cause);
        TRY(flow__write_id_commit(rq->ctx, &placed, &r, rq->http->arena).err);
        if (r.meta.size == 0) /* a part */
                return rpc_reply_bytes(rq, STR(""));
        buf_addc(&response, r.same ? '\1' : '\0');
        parcel_encode(&(struct parcel){ .name = STR("-"), .no_content = true, .meta = r.meta },
                      &response);
        TRY(buf_err(&response));
        return rpc_reply_bytes(rq, buf_str(&response));
}

/* They wait for the PEER workers of other targets, so they need another class. */
const struct rpc_route flow__write_id_routes[] = {
        { .method = "PUT", .path = "/data/stream/open", .cls = POOL_DATA, .handle = do_open },
        { .method = "PUT", .path = "/data/stream/commit", .cls = POOL_DATA, .handle = do_commit },
        { .method = NULL },
};
