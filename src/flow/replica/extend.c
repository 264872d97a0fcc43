/* flow/replica/extend.c: see extend.h. The body is always received, so that one holder's refusal does not end the
 * transfer to the others. */
#include "flow/replica/extend.h"

#include "flow/own/ask.h"
#include "flow/replica/receive.h"
#include "flow/replica/specs.h"
#include "flow/replica/stage.h"

/* The owner takes a holder for hung if it is silent for long, so a larger rewrite gets its data as a stream. */
#define COPY_MAX ((uint64_t)128 << 20)

struct extending {
        struct data_receiver in;
        struct flow_addition addition;
        uint64_t ticket;
};

static struct err *write_added(struct data_receiver *r, const void *p, size_t n)
{
        return store_put_write(r->put, p, n);
}

static struct err *stage(struct extending *x)
{
        struct node *n = x->in.rq->ctx;
        struct put *put;
        struct err *e = flow__addition_link(n, &x->addition, &put);
        if (err_code(e) == ERR_NO_SPACE || x->addition.data.keep == 0)
                TRY(e);
        else
                TRY(err_recode(e, ERR_UNSUPPORTED, "this target cannot link its copy"));
        TRY(flow__staged_keep(n, x->ticket, put));
        stat_came(&n->stats, x->in.size);
        return rpc_reply_bytes(x->in.rq, STR(""));
}

static struct err *end_added(struct data_receiver *r, struct err *e)
{
        if (e == NULL)
                e = stage(CONTAINER_OF(r, struct extending, in));
        store_put_abort(r->put);
        return e;
}

static struct err *do_extend(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        struct extend_args q;
        struct extending *x = arena_new(rq->http->arena, struct extending);
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(RPC_READ(rq, &flow__extend_spec, &q));
        if (q.ticket == 0 || q.size > INT64_MAX || q.keep > q.origin.size ||
            q.zeros > STORE_EXTEND_ZEROS_MAX)
                return err_new(ERR_MALFORMED, "an append needs a ticket and valid sizes");
        *x = (struct extending){
                .in = { .rq = rq, .size = q.size, .write = write_added, .end = end_added },
                .addition = { .origin = { q.key, q.origin.stamp, q.origin.size },
                              .data = { .keep = q.keep, .zeros = q.zeros, .copy_max = COPY_MAX } },
                .ticket = q.ticket,
        };
        TRY(store_put_begin_addition(n->store, &q.key, q.keep, (int64_t)q.size,
                                     &x->addition.data.added));
        x->in.put = x->addition.data.added;
        flow__receive_data(&x->in);
        return NULL;
}

const struct rpc_route flow__extend_routes[] = {
        { RPC_ROUTE(flow__extend_spec), .cls = POOL_PEER, .handle = do_extend },
        { .method = NULL },
};
