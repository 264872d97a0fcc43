/* flow/migrate/srv.c: serves this target's old slices.
 *
 *   POST /data/slices/of?bid&lacks          the rows (wire.h) of the names in the body (lstr each). With `lacks`, they
 *                                           follow a note if this target has lost a disk
 *   GET /data/slice?bid&name&write&offset   the bytes of one slice */
#include "flow/migrate/convert.h"
#include "flow/migrate/slices.h"
#include "flow/own/ask.h"
#include "flow/own/install.h"

#define NAMES_MAX ((size_t)1 << 20)

static struct err *slice_question(struct rpc_req *rq, uint64_t *ret_bid, struct str *ret_name,
                                  uint64_t *ret_write)
{
        struct node *n = rq->ctx;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(rpc_query_u64(rq, "bid", 0, ret_bid));
        TRY(rpc_query_u64(rq, "write", 0, ret_write));
        *ret_name = rpc_query(rq, "name");
        if (*ret_write == 0)
                return err_new(ERR_MALFORMED, "no number of a write");
        return object_stored_name_check(*ret_name);
}

static struct err *do_get(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        uint64_t bid, write, offset;
        struct str name;
        struct content *c;
        char buf[SLICE_NAME_MAX];
        TRY(slice_question(rq, &bid, &name, &write));
        TRY(rpc_query_u64(rq, "offset", 0, &offset));
        struct obj_key key = store_slice_key(bid, name, write, buf);
        TRY(store_open_object(n->store, &key, &c));
        struct err *e = content_verify(
                c, 0, content_meta(c)->size); /* who asks is to hear of it before the first byte */
        if (e == NULL)
                e = flow__send_content(rq, c, offset);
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
        uint64_t bid, lacks;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(rpc_query_u64(rq, "bid", 0, &bid));
        TRY(rpc_query_u64(rq, "lacks", 0, &lacks));
        TRY(http_req_read_all(rq->http, NAMES_MAX, &names));
        struct store_lack here = store_lacks(n->store);
        if (lacks != 0 && here.losses != 0)
                flow__coded_lacks_encode(here.may_return, &b);
        for (struct buf_reader r = buf_reader_of(names); r.p != r.end;) {
                struct str name = buf_get_lstr(&r);
                TRY(r.bad ? err_new(ERR_MALFORMED, "not a list of names")
                          : object_stored_name_check(name));
                TRY(flow__coded_rows_of(n, bid, name, &b));
        }
        return rpc_reply_bytes(rq, buf_str(&b));
}

const struct rpc_route flow__coded_routes[] = {
        { .method = "GET", .path = "/data/slice", .cls = POOL_PEER, .handle = do_get },
        { .method = "POST", .path = "/data/slices/of", .cls = POOL_PEER, .handle = do_rows_of },
        { .method = NULL },
};
