/* flow/write/calls.c: see calls.h. */
#include "flow/write/calls.h"

#include "cluster/gateway.h"
#include "flow/crypt/plaintext.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/call.h"
#include "flow/replica/routes.h"
#include "meta/upload_key.h"
#include "os/clock.h"

/* A commit is silent while it waits for a failover, and then stores the data again. */
#define COMMIT_WAIT_S 60
#define COMMIT_BYTES_PER_S (UINT64_C(2) << 20)
#define CUSTOM_BYTES_MAX ((size_t)1 << 20)

static struct err *call_owner(struct node *n, const struct cluster_member *owner,
                              struct rpc_args args, struct rpc_request rq, struct buf *response)
{
        AUTO_BUF struct buf target = BUF_INIT;
        struct rpc_peer peer = cluster_peer_of(owner);
        bool answered = false;
        TRY(flow__prepare(n, args, &target, &rq));
        rq.ret_answered = &answered;
        struct err *e = rpc_call_with(cluster_rpc(n->cluster), &peer, &rq, response);
        if (e == NULL || answered)
                return e;
        return err_recode(e, ERR_UNAVAILABLE,
                          "target %s does not respond, and the write may or may not take effect",
                          owner->target);
}

/* ---- the open ---- */

struct open_args {
        struct write_subject subject;
        bool is_part;
        uint64_t epoch;
};
static const struct rpc_field open_fields[] = {
        { RPC_FIELDS(struct open_args, flow__key_fields, subject.object) },
        { RPC_FIELD(struct open_args, "size", subject.size) },
        { RPC_FIELD(struct open_args, "epoch", epoch) },
        { RPC_FIELD(struct open_args, "uploads", subject.key.bid),
          RPC_IF(struct open_args, is_part) },
        { RPC_FIELD(struct open_args, "part", subject.key.name),
          RPC_IF(struct open_args, is_part) },
        { .key = NULL },
};
static const struct rpc_spec open_spec = {
        RPC_SPEC("PUT", "/data/stream/open", struct open_args, open_fields),
};

struct err *flow__call_open(struct node *n, const struct cluster_member *owner, uint64_t epoch,
                            const struct write_subject *subject, uint64_t *ret)
{
        AUTO_BUF struct buf response = BUF_INIT;
        const struct open_args q = { *subject, flow__writes_part(subject), epoch };
        const struct rpc_request rq = { .deadline_ns = clock_mono_ns() + FLOW_WAIT_NS };
        TRY(call_owner(n, owner, RPC_ARGS(&open_spec, &q), rq, &response));
        struct buf_reader in = buf_reader_of(buf_str(&response));
        *ret = buf_get_u64(&in);
        return in.bad ? err_static(ERR_MALFORMED) : NULL;
}

static struct err *read_open(struct rpc_req *rq, struct open_args *ret)
{
        struct write_subject *subject = &ret->subject;
        TRY(RPC_READ(rq, &open_spec, ret));
        TRY(object_stored_name_check(subject->object.name));
        if (!ret->is_part || !flow__writes_part(subject))
                subject->key = subject->object;
        if (subject->size == 0 ||
            (flow__writes_part(subject) && subject->key.name.n != UPLOAD_PART_KEY_SIZE))
                return err_new(ERR_MALFORMED, "a streamed write has an invalid size or part");
        return NULL;
}

static struct err *do_open(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        AUTO_BUF struct buf response = BUF_INIT;
        const struct bucket *b;
        struct open_args q;
        uint64_t id = 0;
        TRY(read_open(rq, &q));
        TRY(flow__await_epoch(rq->ctx, q.epoch));
        TRY(flow__peer_bucket(rq->ctx, q.subject.object.bid, &s, &b));
        if (s->placement.epoch != q.epoch)
                return err_new(ERR_CONFLICT, "epoch %lu is outdated", (unsigned long)q.epoch);
        TRY(flow__write_id_open(rq->ctx, s, &q.subject, &id));
        buf_add_u64(&response, id);
        TRY(buf_err(&response));
        return rpc_reply_bytes(rq, buf_str(&response));
}

/* ---- the commit ---- */

/* The body is the custom metadata. */
struct commit_args {
        struct write_placed placed;
        struct str cksum_type, cksum;
        bool encrypted, merge, compare;
        struct cond_args cond;
        struct change_cause cause;
};
static const struct rpc_field commit_fields[] = {
        { RPC_FIELD(struct commit_args, "id", placed.id) },
        { RPC_FIELD(struct commit_args, "slices", placed.slices) },
        { RPC_FIELD(struct commit_args, "staged", placed.staged) },
        { RPC_FIELD(struct commit_args, "cksum_type", cksum_type) },
        { RPC_FIELD(struct commit_args, "cksum", cksum) },
        { RPC_FIELD(struct commit_args, "encrypted", encrypted) },
        { RPC_FIELD(struct commit_args, "merge", merge) },
        { RPC_FIELD(struct commit_args, "compare", compare) },
        { RPC_FIELD(struct commit_args, "absent", cond.absent) },
        { RPC_FIELDS(struct commit_args, flow__if_stamp_fields, cond) },
        { RPC_FIELDS(struct commit_args, flow__cause_fields, cause) },
        { .key = NULL },
};
static const struct rpc_spec commit_spec = {
        RPC_SPEC("PUT", "/data/stream/commit", struct commit_args, commit_fields),
        .repeat = RPC_AT_MOST_ONCE,
};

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
        AUTO_BUF struct buf response = BUF_INIT;
        int64_t wait_s = COMMIT_WAIT_S + (int64_t)(size / COMMIT_BYTES_PER_S);
        const struct flow_put_options *o = &r->options;
        const struct commit_args q = { .placed = *placed,
                                       .cksum_type = str_of(cksum_type_name(r->cksum_type)),
                                       .cksum = r->cksum,
                                       .encrypted = r->encrypted,
                                       .merge = !o->custom_replace,
                                       .compare = o->verify && !o->skip_vc,
                                       .cond = flow__cond_args(&o->cond),
                                       .cause = flow_cause() };
        const struct rpc_request rq = { .body = o->custom.n > 0 ? o->custom : STR(""),
                                        .idle_timeout_ns = wait_s * NS_PER_SEC };
        ASSERT(!q.cond.by_cksum); /* the owner would not see it */
        struct err *e = call_owner(n, owner, RPC_ARGS(&commit_spec, &q), rq, &response);
        if (e != NULL)
                return flow__commit_outcome(e);
        e = flow__peer_err(decode_result(buf_str(&response), r, a), owner->target);
        return (struct commit_outcome){ e == NULL ? WRITE_COMMITTED : WRITE_UNKNOWN, e };
}

static struct err *do_commit(struct rpc_req *rq)
{
        AUTO_BUF struct buf response = BUF_INIT;
        struct commit_args q;
        TRY(RPC_READ(rq, &commit_spec, &q));
        struct write_record r = { .cksum = q.cksum,
                                  .encrypted = q.encrypted,
                                  .options = { .custom_replace = !q.merge,
                                               .verify = q.compare,
                                               .cond = flow__cond_received(&q.cond) } };
        if (!cksum_type_parse(q.cksum_type, &r.cksum_type))
                return err_new(ERR_MALFORMED, "a streamed write has an unknown type of checksum");
        TRY(http_req_read_all(rq->http, CUSTOM_BYTES_MAX, &r.options.custom));
        struct change_cause cause = flow__cause_received(q.cause);
        /* No epoch tells that a gateway has died, or has stopped waiting. */
        if (cluster_id_is_gateway(rq->peer_id))
                cause.client = rq->http;
        CAUSE_SCOPE(cause);
        TRY(flow__write_id_commit(rq->ctx, &q.placed, &r, rq->http->arena).err);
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
        { RPC_ROUTE(open_spec), .cls = POOL_DATA, .handle = do_open },
        { RPC_ROUTE(commit_spec), .cls = POOL_DATA, .handle = do_commit },
        { .method = NULL },
};
