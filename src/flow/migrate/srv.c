/* flow/migrate/srv.c: serves this target's old slices. */
#include "flow/migrate/convert.h"
#include "flow/migrate/slices.h"
#include "flow/own/ask.h"
#include "flow/own/install.h"

#define NAMES_MAX ((size_t)1 << 20)

static const struct rpc_field rows_fields[] = {
        { RPC_FIELD(struct coded_rows_args, "bid", coding) },
        { RPC_FIELD(struct coded_rows_args, "lacks", lacks) },
        { .key = NULL },
};
const struct rpc_spec flow__coded_rows_spec = {
        RPC_SPEC("POST", "/data/slices/of", struct coded_rows_args, rows_fields),
        .repeat = RPC_REPEATABLE,
};

static const struct rpc_field slice_fields[] = {
        { RPC_FIELDS(struct coded_slice_args, flow__key_fields, key) },
        { RPC_FIELD(struct coded_slice_args, "write", write) },
        { .key = NULL },
};
const struct rpc_spec flow__coded_slice_spec = {
        RPC_SPEC("GET", "/data/slice", struct coded_slice_args, slice_fields),
};

static struct err *do_get(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        struct coded_slice_args q;
        struct content *c;
        char buf[SLICE_NAME_MAX];
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(RPC_READ(rq, &flow__coded_slice_spec, &q));
        if (q.write == 0)
                return err_new(ERR_MALFORMED, "no number of a write");
        TRY(object_stored_name_check(q.key.name));
        struct obj_key key = store_slice_key(q.key.bid, q.key.name, q.write, buf);
        TRY(store_open_object(n->store, &key, &c));
        struct err *e = content_verify(
                c, 0, content_meta(c)->size); /* who asks is to hear of it before the first byte */
        if (e == NULL)
                e = flow__send_content(rq, c, &(struct wanted_bytes){ .length = UINT64_MAX });
        if (e != NULL)
                content_unref(c);
        return e;
}

struct err *flow__coded_rows_of(struct node *n, uint64_t coding, struct str name, struct buf *ret)
{
        struct slices *it;
        struct store_slice x;
        TRY(store_slices_open(n->store, coding, name, true, &it));
        while (store_slices_next(it, &x))
                flow__coded_row_encode(&x, ret);
        return err_first(store_slices_close(it), buf_err(ret));
}

static struct err *do_rows_of(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        AUTO_BUF struct buf b = BUF_INIT;
        struct str names;
        struct coded_rows_args q;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(RPC_READ(rq, &flow__coded_rows_spec, &q));
        TRY(http_req_read_all(rq->http, NAMES_MAX, &names));
        struct store_lack here = store_lacks(n->store);
        if (q.lacks && here.losses != 0)
                flow__coded_lacks_encode(here.may_return, &b);
        for (struct buf_reader r = buf_reader_of(names); r.p != r.end;) {
                struct str name = buf_get_lstr(&r);
                TRY(r.bad ? err_new(ERR_MALFORMED, "not a list of names")
                          : object_stored_name_check(name));
                TRY(flow__coded_rows_of(n, q.coding, name, &b));
        }
        return rpc_reply_bytes(rq, buf_str(&b));
}

const struct rpc_route flow__coded_routes[] = {
        { RPC_ROUTE(flow__coded_slice_spec), .cls = POOL_PEER, .handle = do_get },
        { RPC_ROUTE(flow__coded_rows_spec), .cls = POOL_PEER, .handle = do_rows_of },
        { .method = NULL },
};
