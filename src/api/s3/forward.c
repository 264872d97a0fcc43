/* api/s3/forward.c: see forward.h.
 *
 * An owner stores nothing before it has the end of the body. A write is therefore repeated only if that end was never
 * sent, or if the owner has responded that it stored nothing. */
#include "api/s3/forward.h"

#include "api/request/ask.h"
#include "api/request/relay.h"
#include "api/s3/body.h"
#include "api/s3/ops.h"
#include "api/state.h"
#include "flow/write/held_body.h"
#include "flow/own/gate.h"

struct s3_forward {
        struct s3_req *q;
        s3_route_fn *route;
        struct rpc_peer peer;
        struct http_reply *call;  /* null once it has ended */
        struct http_reply *reply; /* the response for the client */
        struct held_body copy;
        uint64_t taken;  /* of the client's body */
        uint64_t offset; /* of the next read from the copy */
};

/* ---- a body that has arrived ---- */

static struct err *read_copy(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct s3_forward *f = arg;
        const struct flow_source data = flow_held_body_source(&f->copy);
        n = (size_t)MIN((uint64_t)n, data.size - f->offset);
        if (n > 0)
                TRY(flow_reader_read(data.reader, f->offset, p, n));
        f->offset += n;
        *ret_n = n;
        return NULL;
}

void s3_rewind_body(struct s3_req *q, const struct s3_body_rules *rules)
{
        if (q->held != NULL) {
                q->held->offset = 0;
                s3_body_init(&q->body, rules, read_copy, q->held);
        } else {
                http_req_rewind(q->r->rq);
                s3_body_init(&q->body, rules, q->read, q->r->rq);
        }
}

/* The body has been decoded and verified. */
static struct err *route_again(struct s3_req *q, s3_route_fn *route)
{
        struct s3_body_rules plain = { .payload = S3_PAYLOAD_UNSIGNED,
                                       .length = (int64_t)q->body.got,
                                       .has_md5 = q->body.rules.has_md5,
                                       .md5_checked = true,
                                       .cksum = q->body.rules.cksum };
        memcpy(plain.md5, q->body.rules.md5, sizeof(plain.md5));
        s3_rewind_body(q, &plain);
        TRY(api__refresh(q->r));
        return route(q);
}

/* ---- a short body ---- */

struct gathering {
        struct buf data;
        s3_route_fn *route;
};

static struct err *gather(void *arg, const void *p, size_t n)
{
        struct gathering *g = arg;
        buf_add(&g->data, p, n);
        return buf_err(&g->data);
}

static struct err *gathered(struct s3_req *q, void *arg, struct err *e)
{
        const struct gathering *g = arg;
        AUTO_BUF struct buf data = g->data;
        TRY(e);
        q->r->rq->body_mem = data.n > 0 ? buf_str(&data) : STR("");
        e = route_again(q, g->route);
        q->r->rq->body_mem = STR_NONE;
        return e;
}

struct err *s3_gather_body(struct s3_req *q, s3_route_fn *route)
{
        struct gathering *g = arena_new(q->r->arena, struct gathering);
        if (g == NULL)
                return err_static(ERR_NO_MEMORY);
        g->route = route;
        return s3_take_body(q, gather, gathered, g);
}

/* ---- a long body ---- */

struct err *s3_unknown_outcome(struct err *e, const struct rpc_peer *peer)
{
        return err_recode(e, ERR_UNAVAILABLE,
                          "%s has disconnected, and the write may or may not take effect",
                          peer->id);
}

/* Ends the call. If that gives neither an error nor f->reply, the peer has stored nothing. */
static struct err *take_response(struct s3_forward *f)
{
        struct err *e = rpc_answer(&f->peer, f->call, &f->reply);
        f->call = NULL;
        if (err_code(e) == ERR_CLOSED || err_code(e) == ERR_TIMEOUT)
                return s3_unknown_outcome(e, &f->peer);
        if (api__did_nothing(err_code(e), true)) {
                err_free(e);
                return NULL;
        }
        if (e == NULL && http_reply_header(f->reply, STR("Orlop-Not-Owner")).p != NULL) {
                http_reply_close(f->reply);
                f->reply = NULL;
        }
        return e;
}

/* Takes e, the result of sending. */
static void drop_call_if(struct s3_forward *f, struct err *e)
{
        if (e == NULL)
                return;
        err_free(e);
        http_reply_close(f->call);
        f->call = NULL;
}

static struct err *check_copy(const struct s3_forward *f)
{
        if (flow_held_body_exists(&f->copy))
                return NULL;
        return err_new(ERR_UNAVAILABLE, "the owner has stored nothing, and this node had no space "
                                        "for a copy; repeat the request");
}

static struct err *forward_piece(void *arg, const void *p, size_t n)
{
        struct s3_forward *f = arg;
        flow_held_body_add(&f->copy, p, n);
        f->taken += n;
        if (f->call != NULL && api__ends_body(f->q->body.rules.length, f->taken, n))
                TRY(flow_check_awaited_now(f->q->r->node, f->q->r->rq, f->q->r->map));
        if (f->call != NULL)
                drop_call_if(f, http_client_push(f->call, p, n));
        if (f->call != NULL && http_reply_is_here(f->call))
                TRY(take_response(f));
        if (f->reply != NULL) /* a refusal: the rest of the body is of no use */
                return err_static(ERR_UNAVAILABLE);
        return f->call != NULL ? NULL : check_copy(f);
}

static struct err *finish(struct s3_req *q, struct s3_forward *f)
{
        if (f->call != NULL && q->body.rules.length < 0)
                TRY(flow_check_awaited_now(q->r->node, q->r->rq, q->r->map));
        if (f->call != NULL)
                drop_call_if(f, http_client_end(f->call));
        if (f->call != NULL)
                TRY(take_response(f));
        if (f->reply != NULL)
                return NULL;
        TRY(check_copy(f));
        ASSERT(q->held == NULL && f->copy.size == q->body.got);
        q->held = f;
        return route_again(q, f->route);
}

static struct err *forwarded(struct s3_req *q, void *arg, struct err *e)
{
        struct s3_forward *f = arg;
        uint64_t index;
        if (e == NULL)
                e = finish(q, f);
        http_reply_close(f->call);
        flow_held_body_fini(&f->copy);
        atomic_fetch_sub_explicit(&q->r->api->s3_passes, 1, memory_order_relaxed);
        if (f->reply == NULL)
                return e;
        err_free(e);
        return api__take_answer(q->r, f->reply, &index);
}

/* Null when out of memory. */
static struct s3_forward *forward_new(struct s3_req *q)
{
        struct s3_forward *f = arena_new(q->r->arena, struct s3_forward);
        if (f != NULL)
                flow_held_body_init(&f->copy, q->r->node->store, &q->r->node->memory,
                                    q->r->api->state_dir, (uint64_t)q->body.rules.length,
                                    flow_held_buffers());
        return f;
}

static struct err *take_body(struct s3_req *q, struct s3_forward *f, s3_route_fn *route)
{
        f->q = q;
        f->route = route;
        atomic_fetch_add_explicit(&q->r->api->s3_passes, 1, memory_order_relaxed);
        s3_body_into(q, flow_held_body_lend, &f->copy);
        return s3_take_body(q, forward_piece, forwarded, f);
}

struct err *s3_hold_body(struct s3_req *q, s3_route_fn *route)
{
        struct s3_forward *f = forward_new(q);
        return f != NULL && flow_held_body_exists(&f->copy) ? take_body(q, f, route) : s3_handle(q);
}

struct err *s3_forward_body(struct s3_req *q, const struct rpc_peer *peer, struct http_reply *call,
                            s3_route_fn *route)
{
        struct s3_forward *f = forward_new(q);
        if (f == NULL) {
                http_reply_close(call);
                return err_static(ERR_NO_MEMORY);
        }
        f->peer = *peer;
        f->call = call;
        return take_body(q, f, route);
}
