/* net/rpc_bulk_serve.c: the receiver of shared calls (rpc_bulk.h). Each call goes to a page or to the ordinary handler. */
#include "net/rpc_bulk.h"
#include "net/rpc_bulk_wire.h"

struct serving {
        const struct rpc_req *rq;
        rpc_handler_fn *handle;
        struct rpc_bulk_item calls[RPC_BULK_MAX];
        struct buf results[RPC_BULK_MAX];
        unsigned left[RPC_BULK_MAX]; /* the calls for the handler */
};

static struct http_req request_of(const struct rpc_bulk_item *call, struct arena *a)
{
        return (struct http_req){ .query = call->head,
                                  .arena = a,
                                  .body_length = (int64_t)call->body.n,
                                  .body_mem = call->body.n > 0 ? call->body : STR("") };
}

/* Returns how many calls are left, and lists them in s->left. */
static unsigned serve_page(struct serving *s, unsigned count, rpc_bulk_page_fn *page)
{
        AUTO_FREE struct rpc_bulk_part *parts = page != NULL ? calloc(count, sizeof(*parts)) : NULL;
        AUTO_FREE struct http_req *http = parts != NULL ? calloc(count, sizeof(*http)) : NULL;
        AUTO_ARENA struct arena a;
        unsigned left = 0;
        arena_init(&a, 4096, 0);
        for (unsigned i = 0; http != NULL && i < count; i++) {
                http[i] = request_of(&s->calls[i], &a);
                parts[i].rq = (struct rpc_req){ .http = &http[i],
                                                .peer_id = s->rq->peer_id,
                                                .ctx = s->rq->ctx };
        }
        if (http != NULL)
                page(parts, count);
        for (unsigned i = 0; i < count; i++)
                if (http != NULL && parts[i].done)
                        rpc_bulk_add(&s->results[i], STR(""), STR(""));
                else
                        s->left[left++] = i;
        return left;
}

static void serve_one(void *arg, unsigned k)
{
        struct serving *s = arg;
        unsigned i = s->left[k];
        AUTO_ARENA struct arena a;
        arena_init(&a, 1024, 0);
        struct http_req http = request_of(&s->calls[i], &a);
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

struct err *rpc_bulk_serve(struct rpc_req *rq, rpc_bulk_page_fn *page, rpc_handler_fn *handle,
                           rpc_bulk_runner_fn *run)
{
        AUTO_BUF struct buf out = BUF_INIT;
        struct serving s = { .rq = rq, .handle = handle };
        struct str body;
        unsigned count;
        TRY(http_req_read_all(rq->http, RPC_BULK_BYTES(RPC_BULK_MAX) + RPC_BULK_FILES_MAX, &body));
        TRY(rpc_bulk_decode(body, RPC_BULK_MAX, s.calls, &count));
        if (count == 0)
                return err_new(ERR_MALFORMED, "a list of calls is empty");
        unsigned left = serve_page(&s, count, page);
        if (left > 0)
                run(rq->ctx, left, serve_one, &s);
        for (unsigned i = 0; i < count; i++) {
                buf_adds(&out, buf_str(&s.results[i]));
                out.bad |= s.results[i].bad;
                buf_fini(&s.results[i]);
        }
        TRY(buf_err(&out));
        return rpc_reply_bytes(rq, buf_str(&out));
}
