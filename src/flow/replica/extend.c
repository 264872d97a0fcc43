/* flow/replica/extend.c: see extend.h. The body is always received, so that one holder's refusal does not end the
 * transfer to the others. */
#include "flow/replica/extend.h"

#include "flow/own/ask.h"
#include "flow/replica/receive.h"
#include "flow/replica/stage.h"

/* The owner takes a holder for hung if it is silent for long, so a larger rewrite gets its data as a stream. */
#define COPY_MAX ((uint64_t)128 << 20)

void flow__extend_target(struct buf *target, const struct flow_addition *x, uint64_t keep,
                         uint64_t ticket)
{
        AUTO_ARENA struct arena a;
        uint64_t size = store_extension_size(&x->data) - x->data.zeros - keep;
        arena_init(&a, 1024, 0);
        flow__peer_target(target, "/data/replica/extend", x->origin.key.bid, x->origin.key.name,
                          &a);
        buf_printf(target, "&ticket=%lu&keep=%lu&size=%lu&zeros=%lu", (unsigned long)ticket,
                   (unsigned long)keep, (unsigned long)size, (unsigned long)x->data.zeros);
        flow__origin_add(target, &x->origin);
}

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
        struct obj_key key = { .name = rpc_query(rq, "name") };
        struct extending *x = arena_new(rq->http->arena, struct extending);
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        *x = (struct extending){ .in = { .rq = rq, .write = write_added, .end = end_added },
                                 .addition.data.copy_max = COPY_MAX };
        struct store_extension *data = &x->addition.data;
        TRY(rpc_query_u64(rq, "bid", 0, &key.bid));
        TRY(rpc_query_u64(rq, "ticket", 0, &x->ticket));
        TRY(rpc_query_u64(rq, "keep", 0, &data->keep));
        TRY(rpc_query_u64(rq, "size", 0, &x->in.size));
        TRY(rpc_query_u64(rq, "zeros", 0, &data->zeros));
        TRY(flow__origin_read(rq, &x->addition.origin));
        x->addition.origin.key = (struct obj_key){ key.bid, str_arena(rq->http->arena, key.name) };
        if (x->addition.origin.key.name.n != key.name.n)
                return err_static(ERR_NO_MEMORY);
        if (x->ticket == 0 || x->in.size > INT64_MAX || data->keep > x->addition.origin.size ||
            data->zeros > STORE_EXTEND_ZEROS_MAX)
                return err_new(ERR_MALFORMED, "an append needs a ticket and valid sizes");
        TRY(store_put_begin_addition(n->store, &key, data->keep, (int64_t)x->in.size,
                                     &data->added));
        x->in.put = data->added;
        flow__receive_data(&x->in);
        return NULL;
}

const struct rpc_route flow__extend_routes[] = {
        { .method = "POST", .path = "/data/replica/extend", .cls = POOL_PEER, .handle = do_extend },
        { .method = NULL },
};
