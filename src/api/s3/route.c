/* api/s3/route.c: having an operation done where it belongs. The other end is answer.c.
 *
 * "/s3/bucket/key?query" on the cluster port is the operation as the client asked for it, in path
 * style, without what proved who it was; Orlop-S3-User says who that is, Orlop-S3-Cksum which
 * checksum of the body is wanted, Orlop-S3-Md5 the Content-MD5 that the edge verifies.
 * The answer is 2xx for the transport; its own status is in
 * Orlop-Status. NOT_OWNER, NOT_PRIMARY and STARTING are errors of the call itself: nothing was
 * done, and nothing of the body was taken. If the owner changes while the body arrives, the answer
 * has Orlop-Not-Owner, and the body is sent again (forward.c).
 *
 * A body is passed on as it comes: the other end answers "100 Continue" when it is the owner. The
 * edge gives the last byte only when all was right (s3/body.h), and the other end stores nothing
 * that is shorter than announced. A content that the client still sends holds a worker at neither
 * end while nothing comes (body.c); a short one, no connection either. */
#define LOG_FOLDER "api"
#include "api/s3/route.h"

#include "api/request/ask.h"
#include "api/request/forwarded.h"
#include "api/request/redirect.h"
#include "api/request/relay.h"
#include "api/s3/ask.h"
#include "api/s3/body.h"
#include "api/s3/copy_source.h"
#include "api/s3/encrypt.h"
#include "api/s3/forward.h"
#include "api/s3/ops.h"
#include "api/s3/outside.h"
#include "api/s3/redirect.h"
#include "api/s3/request.h"
#include "api/state.h"
#include "base/log.h"
#include "cluster/gateway.h"
#include "flow/cloud/transfer.h"
#include "flow/own/gate.h"
#include "flow/read/alone.h"
#include "flow/read/holders.h"
#include "flow/write/writer.h"
#include "net/processing.h"
#include "net/receive.h"
#include "net/rpc.h"
#include "os/clock.h"
#include "os/stop.h"
#include "s3/read.h"

#define SHORT (256 * 1024) /* bytes of a content that is received before its owner is asked: what an upload may hold anyway (request/body.c) */
#define UNASKED_MAX ((int64_t)32 << 10)   /* a body that the owner's loop receives before it can refuse it */
#define RESPONSIVE_NS (250 * NS_PER_MS) /* an owner that has responded so recently gets such a body at once */
#define LONG_CALL_NS (6 * 3600 * NS_PER_SEC) /* a call to a member that is declared down ends at once */

/* ---- the side that asks ---- */

static bool goes_along(const struct s3_req *q, struct str name)
{
        static const char *const own[] = {
                "Host", "Connection", "Keep-Alive", "Content-Length", "Transfer-Encoding", "Expect", "Authorization", "TE", "Trailer", "Upgrade", "Content-MD5",
                "x-amz-content-sha256", "x-amz-decoded-content-length", "x-amz-trailer", "x-amz-sdk-checksum-algorithm", "x-amz-date", "x-amz-security-token",
        };
        enum s3_cksum k;
        for (size_t i = 0; i < ARRAY_LEN(own); i++)
                if (str_eq_nocase(name, str_of(own[i])))
                        return false;
        if (q->copy_source.p != NULL && str_eq_nocase(name, STR(S3_COPY_SOURCE)))
                return false;
        if (s3_cksum_from_header(name, &k))
                return q->t.op == S3_OP_COMPLETE_UPLOAD;
        return !str_starts_nocase(name, STR("Orlop-")) || str_eq_nocase(name, STR("Orlop-Cached"));
}

static void call_head(struct s3_req *q, struct buf *b)
{
        /* what a presigned query says goes along as such */
        const struct http_head *head = q->r->rq->head;
        const struct http_header *h = q->form != NULL ? q->t.headers : head->headers;
        unsigned n = q->form != NULL ? q->t.nheaders : head->nheaders;
        s3_add_asker(q, b);
        for (unsigned i = 0; i < n; i++)
                if (goes_along(q, h[i].name))
                        buf_printf(b, STR_FMT ": " STR_FMT "\r\n", STR_ARG(h[i].name), STR_ARG(h[i].value));
        if (q->copy_source.p != NULL)
                buf_printf(b, S3_COPY_SOURCE ": " STR_FMT "\r\n", STR_ARG(q->copy_source));
        if (q->r->bucket != NULL && s3_ops[q->t.op].where == S3_AT_OWNER)
                buf_printf(b, "Orlop-S3-Bucket-Id: %lu\r\n", (unsigned long)q->r->bucket->bid);
        if (q->form != NULL)
                buf_adds(b, STR("Orlop-S3-Form: yes\r\n"));
        if (q->t.op == S3_OP_COMPLETE_UPLOAD)
                buf_printf(b, "Orlop-S3-Bucket-Url: " STR_FMT "\r\n", STR_ARG(s3_bucket_url(q)));
        if (q->body.rules.cksum != S3_CKSUM_NONE)
                buf_printf(b, "Orlop-S3-Cksum: %s\r\n", s3_cksum_name(q->body.rules.cksum));
        if (q->body.rules.has_md5 && s3_is_upload(q)) {
                char hex[2 * sizeof(q->body.rules.md5) + 1];
                str_to_hex(q->body.rules.md5, sizeof(q->body.rules.md5), hex);
                buf_printf(b, "Orlop-S3-Md5: %s\r\n", hex);
        }
        if (q->body.rules.length >= 0)
                buf_printf(b, "Orlop-S3-Length: %ld\r\n", (long)q->body.rules.length);
}

static void call_target(struct s3_req *q, struct buf *b)
{
        buf_adds(b, STR("/s3/"));
        buf_add_percent(b, q->t.bucket, true);
        if (q->t.key.p != NULL) {
                buf_addc(b, '/');
                buf_add_percent(b, q->t.key, true);
        }
        char separator = '?';
        for (struct str rest = q->r->rq->query; rest.n > 0;) {
                struct str item = str_cut(&rest, '&');
                if (q->copy_source.p != NULL && str_starts_nocase(item, STR(S3_COPY_SOURCE "="))) /* of a presigned URL */
                        continue;
                buf_addc(b, separator);
                buf_adds(b, item);
                separator = '&';
        }
}

/* The client's body on its way; whose fault an early end is depends on where it ended. */
struct passed_body {
        struct s3_req *q;
        size_t sent; /* of a body that was read ahead */
        bool failed;
};

static struct err *read_body(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct passed_body *b = arg;
        if (b->q->read_ahead) {
                *ret_n = MIN(n, b->q->whole_body.n - b->sent);
                memcpy(p, b->q->whole_body.p + b->sent, *ret_n);
                b->sent += *ret_n;
                return NULL;
        }
        struct err *e = s3_read(b->q, p, n, ret_n);
        if (e == NULL && api__ends_body(b->q->body.rules.length, b->q->body.got, *ret_n))
                e = flow_check_awaited_now(b->q->r->node, b->q->r->rq, b->q->r->map);
        b->failed = e != NULL;
        return e;
}

/* In a cloud bucket too, NOT_OWNER is returned only before the cloud is changed. */
static bool can_send_again(const struct s3_req *q)
{
        return s3_is_upload(q) && (q->r->rq->body_mem.p != NULL || q->held != NULL);
}

static bool is_read(const struct s3_req *q)
{
        return q->r->rq->method == HTTP_GET || q->r->rq->method == HTTP_HEAD;
}

/* The owner of such a request may wait for its cloud for as long as the call lasts. */
static bool changes_cloud(const struct s3_req *q)
{
        return !is_read(q) && s3_ops[q->t.op].where == S3_AT_OWNER && q->r->bucket != NULL && flow_commit_is_transfer(q->r->bucket);
}

/* The call of q failed; takes e. IO: it can be repeated, because it is a read or the peer lacks the
 * end of a body that can still be sent. So can the creation of an upload, whose ID no client has seen. */
static struct err *judge_call(const struct s3_req *q, struct err *e, const struct rpc_peer *peer, uint64_t sent)
{
        if (err_code(e) != ERR_CLOSED && err_code(e) != ERR_TIMEOUT)
                return e;
        bool is_cut = can_send_again(q) && sent < (uint64_t)q->body.rules.length;
        if (is_read(q) || q->t.op == S3_OP_CREATE_UPLOAD || (q->body.rules.length != 0 && sent == 0) || is_cut)
                return err_recode(e, ERR_IO, "%s does not respond", peer->id);
        return s3_unknown_outcome(e, peer);
}

/* The other end agrees first, then it gets the content as it comes. */
static struct err *pass_content(struct s3_req *q, struct rpc_client *c, const struct rpc_peer *peer, struct rpc_request *rq)
{
        struct http_reply *call;
        rq->expect_continue = rq->contents = true;
        if (q->body.rules.length > (int64_t)RPC_COLLECTED_MAX)
                rq->body_length = q->body.rules.length;
        TRY(judge_call(q, rpc_begin(c, peer, rq, &call), peer, q->body.got));
        *rq->ret_answered = true;
        if (changes_cloud(q))
                http_reply_end_when(call, stop_ends_silence, NULL);
        return s3_forward_body(q, peer, call, s3_do);
}

static bool is_to_come(const struct s3_req *q)
{
        return s3_is_upload(q) && q->r->rq->body_length != 0 && !can_send_again(q);
}

/* An owner that could not hand the write to its successor, as in a cloud bucket, receives the body first. */
static struct err *handle_here(struct s3_req *q)
{
        if (!is_to_come(q) || q->r->snap->member_count < 2 || flow_can_resend(q->r->bucket, (uint64_t)q->body.rules.length))
                return s3_handle(q);
        if (q->body.rules.length <= SHORT)
                return s3_gather_body(q, s3_do);
        bool has_base = q->t.appends || s3_header(q, "if-match").n > 0;
        return has_base ? s3_hold_body(q, s3_do) : s3_handle(q);
}

/* Slow clients could hold all connections that the other nodes take from nodes. Beyond their share
 * a worker waits with each, and so there are not many more. */
static bool may_hold_connection(const struct api *a)
{
        return atomic_load_explicit(&a->s3_passes, memory_order_relaxed) < MAX(a->uploads_max / 8, 64u);
}

/* Whether the other node may have to copy a whole object before it can respond. */
static bool takes_long(const struct s3_req *q)
{
        enum s3_op op = q->t.op;
        return op == S3_OP_COMPLETE_UPLOAD || op == S3_OP_COPY_OBJECT || op == S3_OP_UPLOAD_PART_COPY ||
               op == S3_OP_RENAME_OBJECT || q->t.appends || changes_cloud(q);
}

/* Older versions, archive members and transformations are the owner's work. */
static bool is_plain_read(struct s3_req *q)
{
        return (q->t.op == S3_OP_GET_OBJECT || q->t.op == S3_OP_HEAD_OBJECT) && s3_param(q, S3_P_VERSION_ID).p == NULL &&
               str_find_str(q->r->rq->query, STR("x-orlop-")) < 0;
}

static bool is_plain_get(struct s3_req *q)
{
        return q->t.op == S3_OP_GET_OBJECT && is_plain_read(q);
}

static bool any_holder_answers(struct s3_req *q)
{
        return is_plain_read(q) && flow_holders_answer(q->r->snap, q->r->bucket);
}

/* The client's key is part of the request. The holder's response has the headers for it. */
static struct err *open_key(void *request, struct str custom, struct data_key *ret)
{
        struct s3_req *q = request;
        size_t headers = q->r->rs->head.n;
        struct err *e = s3_seal_of(q, "", custom, ret);
        q->r->rs->head.n = headers;
        q->fault = (struct s3_fault){ .code = S3_OK };
        return e;
}

/* `choice` is null, or has chosen m. */
static struct err *call(struct s3_req *q, const struct cluster_member *m, struct host_choice *choice, bool *ret_answered,
                        uint64_t *ret_index)
{
        AUTO_BUF struct buf head = BUF_INIT, target = BUF_INIT;
        struct rpc_client *c;
        struct rpc_peer peer;
        struct http_reply *reply;
        *ret_answered = false;
        if (is_to_come(q) && q->body.rules.length <= SHORT)
                return s3_gather_body(q, s3_do);
        if (s3_is_upload(q) && q->body.rules.length == 0) /* only reading it verifies its checksums */
                TRY(s3_read(q, &(char){ 0 }, 1, &(size_t){ 0 }));
        TRY(s3_find_peer(q, m, &c, &peer));
        call_head(q, &head);
        if (is_plain_get(q))
                s3_redirect_offer(q, m, &head);
        if (q->t.op == S3_OP_GET_OBJECT)
                api__forwarded_ask(q->r, &head);
        call_target(q, &target);
        TRY(buf_err(&head));
        TRY(buf_err(&target));
        struct rpc_request rq = { .method = q->form != NULL ? "PUT" : http_method_name(q->r->rq->method), .target = buf_str(&target), .head = buf_str(&head),
                                  .contents = q->r->rq->method == HTTP_GET && q->t.key.n > 0, .ret_answered = ret_answered,
                                  .needs_continue = true, .at_most_once = !is_read(q) };
        /* As at the owner, a read continues for a client that has closed its sending side. */
        STOP_SCOPE(is_read(q) ? &stop_node : stop_current());
        if (is_read(q))
                rq.gives_up = stop_ends_silence;
        flow_choice_watch(choice, &rq);
        if (takes_long(q))
                rq.idle_timeout_ns = LONG_CALL_NS;
        if (is_to_come(q) && may_hold_connection(q->r->api))
                return pass_content(q, c, &peer, &rq);
        if (changes_cloud(q))
                rq.gives_up = stop_ends_silence;
        struct passed_body body = { .q = q };
        int64_t length = q->read_ahead ? (int64_t)q->whole_body.n : q->body.rules.length;
        if (length != 0) {
                rq.body_read = read_body;
                rq.body_arg = &body;
                rq.body_length = length;
                rq.expect_continue = true;
                if (can_send_again(q) && length > 0 && length <= UNASKED_MAX &&
                    q->r->bucket->props.redundancy > 1 && !bck_is_remote(&q->r->bck))
                        rq.ask_after_idle_ns = RESPONSIVE_NS;
        } else if (!takes_long(q)) {
                rq.deadline_ns = clock_mono_ns() + API_CALL_NS;
        }
        struct err *e = rpc_send(c, &peer, &rq, &reply);
        TRY(body.failed ? e : judge_call(q, e, &peer, q->read_ahead && length != 0 ? body.sent : q->body.got));
        *ret_answered = true;
        if (can_send_again(q) && http_reply_header(reply, STR("Orlop-Not-Owner")).p != NULL) {
                http_reply_close(reply);
                return err_static(ERR_NOT_OWNER);
        }
        if (is_plain_get(q) && s3_redirect_is_accepted(reply))
                return s3_redirect(q, m, reply);
        if (q->t.op != S3_OP_GET_OBJECT)
                return api__take_answer(q->r, reply, ret_index);
        e = api__forwarded_take(q->r, m, reply, open_key, q);
        if (e == NULL && is_plain_get(q) && q->r->rs->status < 300 && q->r->rs->length > 0)
                api__count_heat(q->r->api, q->r->snap, q->r->rq, q->r->bucket, q->r->object,
                                (uint64_t)q->r->rs->length, 0);
        *ret_answered = err_code(e) != ERR_UNAVAILABLE;
        return *ret_answered ? e : err_recode(e, ERR_IO, "%s has disconnected", peer.id);
}

struct forwarding {
        struct s3_req *q;
        bool *answered;
        uint64_t *index;
};

/* What the owner responds is final. Any other holder only serves an object that it has, or declines. */
static struct err *call_holder(void *forwarding, struct holder_call *c)
{
        const struct forwarding *x = forwarding;
        struct err *e = call(x->q, c->member, c->choice, x->answered, x->index);
        if (e == NULL || c->choice == NULL)
                return e;
        c->responded = *x->answered;
        c->is_final = x->q->fault.code != S3_OK || (c->is_owner && c->responded);
        if (!c->is_final)
                http_resp_reset(x->q->r->rs);
        return e;
}

static struct err *forward(struct forwarding x, const struct cluster_member *owner)
{
        struct api_req *r = x.q->r;
        struct host_choice c = { .n = 0 };
        if (any_holder_answers(x.q))
                flow_choice_begin(r->node, r->snap, r->bucket,
                                  snapshot_digest(r->bucket, r->object), PREFER_NEAR, &c);
        return flow_call_holders(&c, owner, call_holder, &x);
}

/* Finds the node that serves the request: the primary, an upload's target, or the owner of the key. For a
 * rename that is the owner of the old key. *ret is null if there is no such node at the moment. */
static struct err *place(struct s3_req *q, const struct cluster_member **ret)
{
        struct str upload = s3_param(q, S3_P_UPLOAD_ID);
        const struct snapshot *s = q->r->snap;
        const struct cluster_node *n;
        if (s3_ops[q->t.op].where == S3_AT_LEADER) {
                *ret = cluster_leader(s);
                return NULL;
        }
        if (upload.p != NULL)
                n = flow_upload_target(s, q->r->bucket, q->t.key, upload);
        else
                n = snapshot_owner_of(s, snapshot_digest(q->r->bucket, q->t.op == S3_OP_RENAME_OBJECT ? q->t.rename_source : q->t.key));
        if (n == NULL && upload.p != NULL)
                return flow_upload_missing(s, upload);
        if (n == NULL)
                return err_new(ERR_UNAVAILABLE, "the cluster has no target");
        *ret = snapshot_member(s, str_of(n->member));
        return NULL;
}

/* Serves a read from this node's copy, its cache or the slices, so that the data does not pass through the owner.
 * NOT_OWNER: nothing was done. */
static struct err *get_nearby(struct s3_req *q)
{
        struct flow_object o;
        bool gets = is_plain_get(q);
        if (!gets && !any_holder_answers(q))
                return err_static(ERR_NOT_OWNER);
        TRY(flow_open(q->r->node, q->r->bucket, q->r->object,
                      FLOW_OPEN(.stored = true, .place = gets ? FLOW_NEARBY : FLOW_ALONE),
                      q->r->arena, &o));
        size_t head = q->r->rs->head.n;
        q->opened = &o;
        struct err *e = s3_handle(q);
        if (q->opened != NULL)
                flow_object_close(&o);
        q->opened = NULL;
        if (e == NULL || q->fault.code != S3_OK)
                return e;
        err_free(e);
        q->r->rs->head.n = head;
        return err_static(ERR_NOT_OWNER);
}

/* Writes a large body from this node, so that it does not pass through the owner. NOT_OWNER: nothing was done. That
 * includes every refusal before the body, because the owner may know better. */
static struct err *write_from_here(struct s3_req *q)
{
        if (q->t.appends || !flow_can_stream(q->r->node, q->r->bucket, q->body.rules.length))
                return err_static(ERR_NOT_OWNER);
        size_t headers = q->r->rs->head.n;
        struct err *e = s3_handle(q);
        if (e == NULL || q->body.got > 0)
                return e;
        err_free(e);
        q->fault = (struct s3_fault){ .code = S3_OK };
        q->r->rs->head.n = headers;
        q->r->role_target = false;
        return err_static(ERR_NOT_OWNER);
}

static struct err *attempt(void *arg, bool *ret_again)
{
        struct s3_req *q = arg;
        const struct s3_body_rules rules = q->body.rules; /* reading advances their chain of signatures */
        const struct cluster_member *m = NULL;
        bool at_leader = s3_ops[q->t.op].where == S3_AT_LEADER, answered = true;
        uint64_t index = 0;
        struct err *e = err_static(at_leader ? ERR_NOT_PRIMARY : ERR_NOT_OWNER);
        TRY(flow_check_awaited(q->r->snap, is_read(q) ? NULL : q->r->rq, q->r->map));
        TRY(place(q, &m));
        bool own = m != NULL && strcmp(m->id, q->r->snap->member_id) == 0;
        if (at_leader ? cluster_is_leader(q->r->node->cluster) : own)
                e = handle_here(q);
        else if (m != NULL && !own) {
                e = is_to_come(q) ? write_from_here(q) : get_nearby(q);
                if (err_code(e) == ERR_NOT_OWNER) {
                        err_free(e);
                        e = forward((struct forwarding){ q, &answered, &index }, m);
                }
        }
        if (e == NULL && at_leader)
                api__wait_change(q->r, index);
        if (e == NULL || q->fault.code != S3_OK)
                return e;
        /* the body must still be whole */
        *ret_again = (q->body.got == 0 || q->read_ahead || can_send_again(q)) && api__did_nothing(e->code, answered);
        if (*ret_again && can_send_again(q))
                s3_rewind_body(q, &rules);
        return e;
}

/* Keeps the XML document of a request, so that a new owner can get it too. */
static struct err *read_document(struct s3_req *q)
{
        enum s3_op op = q->t.op;
        struct str unused;
        if (op != S3_OP_COMPLETE_UPLOAD && op != S3_OP_PUT_OBJECT_TAGGING && op != S3_OP_PUT_OBJECT_ACL &&
            op != S3_OP_PUT_RETENTION && op != S3_OP_PUT_LEGAL_HOLD)
                return NULL;
        q->read_ahead = true;
        return s3_read_all(q, op == S3_OP_COMPLETE_UPLOAD ? S3_READ_COMPLETE_MAX : S3_READ_MAX, &unused);
}

/* A gateway has no credentials for clouds. */
static bool lists_cloud(const struct s3_req *q)
{
        return (q->t.op == S3_OP_LIST_OBJECTS || q->t.op == S3_OP_LIST_OBJECTS_V2) && bck_is_remote(&q->r->bucket->bck);
}

struct passing_on {
        struct s3_req *q;
        unsigned failures;
};

static struct err *attempt_at_proxy(void *passing_on, bool *ret_again)
{
        struct passing_on *x = passing_on;
        const struct cluster_member *m = cluster_gateway_proxy(x->q->r->snap, x->failures++);
        bool answered = true;
        uint64_t index;
        struct err *e = m != NULL ? call(x->q, m, NULL, &answered, &index) : err_static(ERR_NOT_PRIMARY);
        *ret_again = api__did_nothing(err_code(e), answered);
        return e;
}

struct err *s3_do(struct s3_req *q)
{
        if (q->r->api->is_gateway && lists_cloud(q))
                return api__do_at(q->r, attempt_at_proxy, &(struct passing_on){ .q = q }, "no proxy responds");
        if (s3_ops[q->t.op].where == S3_HERE)
                return s3_handle(q);
        TRY(read_document(q));
        return api__do_at(q->r, attempt, q,
                          s3_ops[q->t.op].where == S3_AT_LEADER ? "the primary does not respond"
                                                                : "the object's owner does not respond");
}
