/* api/request/relay.c: see relay.h.
 *
 * A long body is sent only after the target has agreed to take it, and is not retained. So a request is repeated only
 * while its body is whole here. If the owner changes later than that, the client gets 503 and repeats it. */
#include "api/request/relay.h"

#include "api/request/ask.h"
#include "api/request/author.h"
#include "api/request/forwarded.h"
#include "api/request/placement.h"
#include "api/request/redirect.h"
#include "api/request/redirect_sign.h"
#include "cluster/gateway.h"
#include "flow/cloud/transfer.h"
#include "flow/own/gate.h"
#include "flow/read/holders.h"
#include "net/http_client.h"
#include "net/processing.h"
#include "net/rpc.h"
#include "net/sdk_probe.h"
#include "os/clock.h"
#include "os/stop.h"

#define SHORT ((int64_t)256 << 10)         /* a body that is received before a target is called */
#define READ_SILENCE_NS (120 * NS_PER_SEC) /* a cloud or an ETL may be slow */
#define LONG_CALL_NS                                                                               \
        (NS_PER_SEC * 6 * 3600) /* a call to a member that is declared down ends at once */

/* Only a proxy relays, and only what no redirect has sent to it. */
static bool can_relay(const struct snapshot *s, const struct http_req *rq)
{
        return s->proxy != NULL && !api__query_has(rq->query, "u");
}

void api__relay_with_token(struct api_req *r)
{
        if (r->rq != NULL && !r->internal && can_relay(r->snap, r->rq))
                r->relay = RELAY_ALWAYS;
}

enum api_relay api__relay_wanted(const struct snapshot *s, const struct http_req *rq)
{
        if (snapshot_is_gateway(s) || cluster_id_is_gateway(rq->peer_id))
                return RELAY_ALWAYS;
        struct str wish = http_req_header(rq, STR("Orlop-Relay"));
        if (sdk_needs_relay(rq) && !api__is_forwarded(rq))
                wish = STR("always");
        if (wish.n == 0 || !can_relay(s, rq))
                return RELAY_NEVER;
        return str_eq(wish, STR("try")) ? RELAY_IF_REACHED : RELAY_ALWAYS;
}

/* ---- one call ---- */

static bool is_read(const struct api_req *r)
{
        return r->rq->method == HTTP_GET || r->rq->method == HTTP_HEAD;
}

static bool goes_along(struct str name)
{
        static const char *const own[] = { "Orlop-Cached", "Orlop-Continues", "Orlop-Parallel" };
        for (size_t i = 0; i < ARRAY_LEN(own); i++)
                if (str_eq_nocase(name, str_of(own[i])))
                        return true;
        return api__goes_along(name);
}

static void write_head(const struct api_req *r, struct buf *b)
{
        const struct http_head *h = r->rq->head;
        bool of_hub = r->nitems == 0; /* its Authorization has the client's token for the hub */
        api__add_client(r, b);
        for (unsigned i = 0; i < h->nheaders; i++)
                if (of_hub ? str_eq_nocase(h->headers[i].name, STR("Range"))
                           : goes_along(h->headers[i].name))
                        buf_printf(b, STR_FMT ": " STR_FMT "\r\n", STR_ARG(h->headers[i].name),
                                   STR_ARG(h->headers[i].value));
        if (r->rq->method == HTTP_GET)
                api__forwarded_ask(r, b);
        buf_printf(b, "Orlop-Epoch: %llu\r\n", (unsigned long long)r->snap->placement.epoch);
}

/* A request body that is being relayed. */
struct passing {
        struct api_req *r;
        bool failed; /* at the client's end */
};

static struct err *read_client(void *passing, void *p, size_t n, size_t *ret_n)
{
        struct passing *x = passing;
        struct err *e = http_req_read(x->r->rq, p, n, ret_n);
        x->r->taken_bytes += e == NULL ? *ret_n : 0;
        if (e == NULL && api__ends_body(x->r->rq->body_length, x->r->taken_bytes, *ret_n))
                e = flow_check_awaited_now(x->r->node, x->r->rq, x->r->map);
        x->failed = e != NULL;
        return e;
}

static struct err *receive_short_body(struct api_req *r)
{
        int64_t length = r->rq->body_length;
        if (r->body.p != NULL || length <= 0 || length > SHORT)
                return NULL;
        TRY(api__reserve_held(r, (size_t)length));
        return http_req_read_all(r->rq, (size_t)length, &r->body);
}

static struct err *open_key(void *node, struct str custom, struct data_key *ret)
{
        return flow_key_open(node, custom, NULL, ret);
}

static struct err *take_response(struct api_req *r, const struct cluster_member *m,
                                 struct http_reply *reply, bool *ret_again)
{
        size_t headers = r->rs->head.n;
        uint64_t index;
        if (r->rq->method != HTTP_GET)
                return api__take_answer(r, reply, &index);
        struct err *e = api__forwarded_take(r, m, reply, open_key, r->node);
        *ret_again = err_code(e) == ERR_UNAVAILABLE && r->taken_bytes == 0;
        if (*ret_again)
                r->rs->head.n = headers;
        return e;
}

/* `choice` is null, or has chosen m. *ret_again: nothing was done, and the request can be sent elsewhere. */
static struct err *call(struct api_req *r, const struct cluster_member *m, struct str path,
                        struct host_choice *choice, bool *ret_again)
{
        AUTO_BUF struct buf head = BUF_INIT, target = BUF_INIT;
        struct rpc_peer peer = cluster_peer_of(m);
        struct passing passing = { .r = r };
        struct http_reply *reply = NULL;
        bool answered = false;
        TRY(receive_short_body(r));
        write_head(r, &head);
        buf_printf(&target, RELAY_MOUNT STR_FMT, STR_ARG(path));
        TRY(err_first(buf_err(&head), buf_err(&target)));
        struct rpc_request rq = { .method = http_method_name(r->rq->method),
                                  .target = buf_str(&target),
                                  .head = buf_str(&head),
                                  .body = r->body,
                                  .contents = r->rq->method == HTTP_GET,
                                  .at_most_once = !is_read(r),
                                  .idle_timeout_ns = is_read(r) ? READ_SILENCE_NS : LONG_CALL_NS,
                                  .ret_answered = &answered };
        bool streams = r->body.p == NULL && r->rq->body_length != 0;
        if (streams) {
                rq.body_read = read_client;
                rq.body_arg = &passing;
                rq.body_length = r->rq->body_length;
                rq.expect_continue = rq.needs_continue = true;
        }
        /* As at the owner, a read continues for a client that has closed its sending side. */
        STOP_SCOPE(is_read(r) ? &stop_node : stop_current());
        if (is_read(r) || (r->bucket != NULL && flow_commit_is_transfer(r->bucket)))
                rq.gives_up = stop_ends_silence; /* the owner waits for a cloud while this lasts */
        flow_choice_watch(choice, &rq);
        struct err *e = rpc_send(cluster_rpc(r->node->cluster), &peer, &rq, &reply);
        if (e == NULL && http_reply_header(reply, STR("Orlop-Not-Owner")).p == NULL)
                return take_response(r, m, reply, ret_again);
        if (e == NULL) {
                http_reply_close(reply);
                answered = true;
                e = err_new(ERR_NOT_OWNER, "target %s no longer owns the object", m->target);
        }
        if (passing.failed)
                return e;
        bool lost = !answered && (e->code == ERR_CLOSED || e->code == ERR_TIMEOUT);
        bool did_nothing = api__did_nothing(e->code, answered) ||
                           (lost && (is_read(r) || (streams && r->taken_bytes == 0)));
        *ret_again = did_nothing && r->taken_bytes == 0;
        if (*ret_again || answered)
                return e;
        return err_recode(e, ERR_UNAVAILABLE,
                          "target %s does not respond, and the change may or may not take effect",
                          m->target);
}

struct err *api__relay_to(struct api_req *r, const struct cluster_node *target, struct str path)
{
        const struct cluster_member *m =
                target != NULL ? snapshot_member(r->snap, str_of(target->member)) : NULL;
        bool again = false;
        if (m == NULL || path.p == NULL)
                return err_new(ERR_UNAVAILABLE, "the cluster's targets are changing");
        struct err *e = call(r, m, path, NULL, &again);
        if (again && r->bypasses_cache) {
                err_free(e);
                e = call(r, m, path, NULL, &again);
        }
        return again ? err_recode(e, ERR_UNAVAILABLE, "target %s is not available", target->id) : e;
}

/* ---- objects ---- */

struct relaying {
        struct api_req *r;
        api_handler_fn *own, *nearby;
};

static struct err *serve_here(struct api_req *r, api_handler_fn *fn)
{
        struct err *e = fn(r);
        if (err_code(e) == ERR_NOT_OWNER)
                http_resp_reset(r->rs);
        return e;
}

struct forwarding {
        struct api_req *r;
        struct str path;
        bool *again;
};

static struct err *call_holder(void *forwarding, struct holder_call *c)
{
        const struct forwarding *x = forwarding;
        *x->again = false;
        struct err *e = call(x->r, c->member, x->path, c->choice, x->again);
        c->responded = !*x->again || err_code(e) == ERR_NOT_OWNER;
        c->is_final = c->is_owner && c->responded;
        if (e != NULL && !c->is_final)
                http_resp_reset(x->r->rs);
        return e;
}

/* A HEAD describes the owner's copy, so it goes to another holder only if the owner fails. */
static enum flow_preference preference_of(const struct api_req *r)
{
        if (r->relay == RELAY_IF_REACHED)
                return PREFER_OTHERS;
        return r->rq->method == HTTP_GET ? PREFER_NEAR : PREFER_OWNER;
}

static struct err *call_target(struct api_req *r, const struct cluster_node *target,
                               bool *ret_again)
{
        const struct cluster_member *m = snapshot_member(r->snap, str_of(target->member));
        struct str path = str_printf(r->arena, STR_FMT "?" STR_FMT, STR_ARG(r->rq->path),
                                     STR_ARG(r->rq->query));
        if (m == NULL || path.p == NULL)
                return err_static(m == NULL ? ERR_UNAVAILABLE : ERR_NO_MEMORY);
        struct host_choice c = { .n = 0 };
        if (api__any_holder_answers(r))
                flow_choice_begin(r->node, r->snap, r->bucket,
                                  snapshot_digest(r->bucket, r->object), preference_of(r), &c);
        TRY(flow_call_holders(&c, m, call_holder, &(struct forwarding){ r, path, ret_again }));
        if (r->op == API_OP_GET && r->rs->status < 300 && r->rs->length > 0)
                api__count_heat(r->api, r->snap, r->rq, r->bucket, r->object,
                                (uint64_t)r->rs->length, 0);
        return NULL;
}

/* The client then waits for the failover in its own way. Takes e. */
static struct err *redirect_instead(struct api_req *r, struct err *e)
{
        bool done = false;
        r->relay = RELAY_NEVER;
        http_resp_reset(r->rs);
        struct err *refusal = api__route_object(r, &done);
        if (refusal == NULL && !done)
                return err_recode(e, ERR_UNAVAILABLE, "ownership is changing");
        err_free(e);
        return refusal;
}

static struct err *attempt(void *relaying, bool *ret_again)
{
        const struct relaying *x = relaying;
        struct api_req *r = x->r;
        const struct cluster_node *target;
        TRY(flow_check_awaited(r->snap, is_read(r) ? NULL : r->rq, r->map));
        TRY(api__target_of(r, &target));
        if (target == NULL)
                return err_new(ERR_UNAVAILABLE, "the cluster has no target");
        bool own = api__is_own(r, target);
        if (own && r->rq->method == HTTP_PUT && r->body.p != NULL &&
            r->rq->body_mem.p == NULL) /* a handler cannot read it again */
                return err_new(ERR_UNAVAILABLE, "ownership is changing");
        struct err *e = serve_here(r, own ? x->own : x->nearby);
        if (err_code(e) != ERR_NOT_OWNER || own) {
                *ret_again = err_code(e) == ERR_NOT_OWNER && r->taken_bytes == 0;
                return e;
        }
        err_free(e);
        e = call_target(r, target, ret_again);
        if (!*ret_again || r->relay != RELAY_IF_REACHED || err_code(e) == ERR_NOT_OWNER)
                return e;
        *ret_again = false;
        return redirect_instead(r, e);
}

struct err *api__relay_object(struct api_req *r, api_handler_fn *own, api_handler_fn *nearby)
{
        if (api_param(r, ROUTE_SLICE_KEY).p != NULL)
                return err_new(ERR_DIRECT_ACCESS, "direct target access denied");
        return api__do_at(r, attempt, &(struct relaying){ r, own, nearby },
                          "the object's owner does not respond");
}

/* ---- everything else ---- */

struct passing_on {
        struct api_req *r;
        unsigned failures;
};

static struct err *attempt_at_proxy(void *passing_on, bool *ret_again)
{
        struct passing_on *x = passing_on;
        struct api_req *r = x->r;
        const struct cluster_member *m = cluster_gateway_proxy(r->snap, x->failures++);
        TRY(flow_check_awaited(r->snap, is_read(r) ? NULL : r->rq, r->map));
        if (m != NULL)
                return api__relay_client(r, m, ret_again);
        *ret_again = true;
        return err_static(ERR_NOT_PRIMARY);
}

struct err *api__relay_proxy(struct api_req *r)
{
        r->judged = true;
        return api__do_at(r, attempt_at_proxy, &(struct passing_on){ .r = r }, "no proxy responds");
}
