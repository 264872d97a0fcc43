/* net/rpc_bulk_serve.c: the receiver of shared calls (rpc_bulk.h). Each call goes to the ordinary handler. */
#include "net/rpc_bulk.h"
#include "net/rpc_bulk_wire.h"

struct serving {
        const struct rpc_req *rq;
        rpc_handler_fn *handle;
        struct rpc_bulk_item calls[RPC_BULK_MAX];
        struct buf results[RPC_BULK_MAX];
};

static void serve_one(void *arg, unsigned i)
{
        struct serving *s = arg;
        struct str body = s->calls[i].body;
        AUTO_ARENA struct arena a;
        arena_init(&a, 1024, 0);
        struct http_req http = { .query = s->calls[i].head,
                                 .arena = &a,
                                 .body_length = (int64_t)body.n,
                                 .body_mem = body.n > 0 ? body : STR("") };
        struct http_resp resp = { .status = 0 };
        struct rpc_req rq = {
                .http = &http, .resp = &resp, .peer_id = s->rq->peer_id, .ctx = s->rq->ctx
        };
        AUTO_ERR struct err *e = s->handle(&rq);
        ASSERT(rq.extra == NULL && (e != NULL || resp.kind == BODY_MEM));
        if (e != NULL)
                rpc_bulk_add_error(&s->results[i], e);
        else if (resp.mem.n > RPC_BULK_ITEM_MAX)
                rpc_bulk_add(&s->results[i], STR(RPC_BULK_ALONE), STR(""));
        else
                rpc_bulk_add(&s->results[i], STR(""), resp.mem);
        http_resp_reset(&resp);
        buf_fini(&resp.head);
}

struct err *rpc_bulk_serve(struct rpc_req *rq, rpc_handler_fn *handle, rpc_bulk_runner_fn *run)
{
        AUTO_BUF struct buf out = BUF_INIT;
        struct serving s = { .rq = rq, .handle = handle };
        struct str body;
        unsigned count;
        TRY(http_req_read_all(rq->http, RPC_BULK_BYTES(RPC_BULK_MAX), &body));
        TRY(rpc_bulk_decode(body, RPC_BULK_MAX, s.calls, &count));
        if (count == 0)
                return err_new(ERR_MALFORMED, "a list of calls is empty");
        run(rq->ctx, count, serve_one, &s);
        for (unsigned i = 0; i < count; i++) {
                buf_adds(&out, buf_str(&s.results[i]));
                out.bad |= s.results[i].bad;
                buf_fini(&s.results[i]);
        }
        TRY(buf_err(&out));
        return rpc_reply_bytes(rq, buf_str(&out));
}
