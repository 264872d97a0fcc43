/* flow/layout/routes.c: see routes.h and docs/format/layout.md. Routes of the class PEER call no other
 * target. */
#include "flow/layout/routes.h"

#include "flow/layout/calls.h"
#include "flow/layout/convert.h"
#include "flow/layout/later.h"
#include "flow/layout/repair.h"
#include "flow/own/damage.h"
#include "flow/own/held.h"
#include "flow/replica/receive.h"
#include "flow/replica/routes.h"
#include "flow/replica/sync.h"
#include "store/chunks.h"
#include "store/direct_range.h"

#define SEND_STEP ((uint64_t)256 * 1024)

static struct err *read_bid(struct rpc_req *rq, uint64_t *ret)
{
        const struct node *n = rq->ctx;
        return n->store != NULL ? rpc_query_u64(rq, "bid", 0, ret) : err_static(ERR_NOT_OWNER);
}

static struct err *read_ref(struct rpc_req *rq, uint64_t *ret_bid, struct layout_ref *ret)
{
        TRY(read_bid(rq, ret_bid));
        ret->name = rpc_query(rq, "name");
        TRY(rpc_query_u64(rq, "layout", 0, &ret->layout));
        return flow__layout_ref_check(ret);
}

static struct err *read_index(struct rpc_req *rq, uint64_t layout, unsigned *ret)
{
        uint64_t index;
        TRY(rpc_query_u64(rq, "index", UINT64_MAX, &index));
        if (index >= layout_width(layout))
                return err_new(ERR_MALFORMED, "the layout has no slice with this index");
        *ret = (unsigned)index;
        return NULL;
}

static struct err *read_list(struct rpc_req *rq, uint64_t *ret_bid, struct layout_ref ret[static LAYOUT_REFS_MAX],
                             unsigned *ret_count)
{
        struct str body;
        unsigned count = 0;
        TRY(read_bid(rq, ret_bid));
        TRY(http_req_read_all(rq->http, (size_t)LAYOUT_REFS_MAX * (OBJECT_NAME_MAX + 10), &body));
        for (struct buf_reader in = buf_reader_of(body); in.p != in.end; count++) {
                if (count == LAYOUT_REFS_MAX)
                        return err_new(ERR_MALFORMED, "a list of slices is too long");
                TRY(flow__layout_ref_decode(&in, &ret[count]));
        }
        *ret_count = count;
        return NULL;
}

/* ---- one slice ---- */

struct storing {
        struct data_receiver in;
        struct put *put;
        uint64_t bid, epoch;
        unsigned index;
};

static struct err *write_slice(struct data_receiver *r, const void *p, size_t n)
{
        return store_put_write(CONTAINER_OF(r, struct storing, in)->put, p, n);
}

static struct err *end_slice(struct data_receiver *r, struct err *e)
{
        const struct storing *x = CONTAINER_OF(r, struct storing, in);
        struct node *n = r->rq->ctx;
        if (e != NULL) {
                store_put_abort(x->put);
                return e;
        }
        TRY(flow__slice_commit(n, x->put, x->index, x->epoch));
        stat_came(&n->stats, r->size);
        stat_activity(&n->stats, x->bid, ACTIVITY_EC_RESP, 1, r->size);
        return rpc_reply_bytes(r->rq, STR(""));
}

static struct err *do_store(struct rpc_req *rq)
{
        struct storing *x = arena_new(rq->http->arena, struct storing);
        struct layout_ref ref;
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        x->in = (struct data_receiver){ .rq = rq, .write = write_slice, .end = end_slice };
        TRY(read_ref(rq, &x->bid, &ref));
        TRY(read_index(rq, ref.layout, &x->index));
        TRY(rpc_query_u64(rq, "size", 0, &x->in.size));
        TRY(rpc_query_u64(rq, "epoch", 0, &x->epoch));
        if (x->in.size > INT64_MAX)
                return err_new(ERR_MALFORMED, "a slice is too large");
        TRY(flow__slice_begin(rq->ctx, x->bid, &ref, x->in.size, rpc_query(rq, "moves").n > 0, &x->put));
        x->in.put = x->put;
        flow__receive_data(&x->in);
        return NULL;
}

struct sending {
        struct node *node;
        uint64_t bid, at;
        struct read_ahead ahead;
        bool repairs;
        struct layout_ref ref;
        struct content *content;
        struct direct_range direct;
        struct body_part part;
        struct buf piece; /* of that response, after a direct read has failed */
};

static struct err *note_damage(const struct sending *x, struct err *e)
{
        if (flow__is_damage(e))
                flow__mend_later(x->node, x->bid, &x->ref);
        return e;
}

static struct err *send_next(void *arg, struct buf *out, bool *ret_end)
{
        struct sending *x = arg;
        size_t n = (size_t)MIN(SEND_STEP, x->ahead.end - x->at);
        char *p = buf_reserve(out, n);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        (x->repairs ? content_read_ahead_for_repair : content_read_ahead)(x->content, &x->ahead, x->at);
        TRY(note_damage(x, content_read(x->content, x->at, p, n)));
        out->n += n;
        x->at += n;
        *ret_end = x->at == x->ahead.end;
        return NULL;
}

static struct err *send_direct(void *arg, const struct body_part **ret, unsigned *ret_n)
{
        struct sending *x = arg;
        struct str bytes = direct_range_at(&x->direct, x->at);
        x->at += bytes.n;
        if (bytes.n == 0) {
                buf_clear(&x->piece);
                TRY(send_next(x, &x->piece, &(bool){ false }));
                bytes = buf_str(&x->piece);
        }
        x->part = (struct body_part){ .fd = -1, .mem = bytes.p, .length = (int64_t)bytes.n };
        *ret = &x->part;
        *ret_n = 1;
        return NULL;
}

static void send_end(void *arg)
{
        struct sending *x = arg;
        direct_range_end(&x->direct);
        buf_fini(&x->piece);
        content_unref(x->content);
}

static struct err *do_send(struct rpc_req *rq)
{
        struct sending *x = arena_new(rq->http->arena, struct sending);
        uint64_t length;
        unsigned index;
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        x->node = rq->ctx;
        TRY(read_ref(rq, &x->bid, &x->ref));
        TRY(read_index(rq, x->ref.layout, &index));
        TRY(rpc_query_u64(rq, "offset", 0, &x->at));
        TRY(rpc_query_u64(rq, "length", 0, &length));
        if (length > SEND_STEP) /* the reader of a shorter range takes it at once */
                TRY(flow_hold_for_peer(x->node, rq, STR_NONE, SEND_STEP));
        TRY(note_damage(x, flow__slice_open(x->node, x->bid, &x->ref, index, &x->content)));
        uint64_t size = content_meta(x->content)->size;
        if (length == 0 || x->at > size || length > size - x->at) {
                send_end(x);
                return err_new(ERR_RANGE, "the range is outside the slice");
        }
        x->ahead = (struct read_ahead){ .end = x->at + length };
        x->repairs = rpc_query(rq, "repair").n > 0;
        stat_sent(&x->node->stats, length);
        stat_activity(&x->node->stats, x->bid, ACTIVITY_EC_RESP, 1, length);
        if (!x->repairs) /* direct reads have no share of a busy disk for repairs */
                direct_range_begin(&x->direct, x->content, x->at, x->at + length);
        if (x->direct.content != NULL)
                http_resp_parts(rq->resp, send_direct, (int64_t)length, send_end, x);
        else
                http_resp_gen(rq->resp, send_next, (int64_t)length, send_end, x);
        return NULL;
}

static struct err *do_patch(struct rpc_req *rq)
{
        const struct node *n = rq->ctx;
        char memory[SLICE_NAME_MAX];
        struct layout_ref ref;
        uint64_t bid;
        TRY(read_ref(rq, &bid, &ref));
        const struct obj_key key = flow__slice_key(bid, &ref, memory);
        TRY(store_repair_chunks(n->store, &key, rpc_query(rq, "verify").n > 0));
        return rpc_reply_bytes(rq, STR(""));
}

/* ---- lists ---- */

static struct err *do_survey(struct rpc_req *rq)
{
        struct layout_ref refs[LAYOUT_REFS_MAX];
        char found[LAYOUT_REFS_MAX];
        uint64_t bid, epoch;
        unsigned count;
        TRY(flow__await_caller_epoch(rq, &epoch));
        TRY(read_list(rq, &bid, refs, &count));
        for (unsigned i = 0; i < count; i++) {
                int index;
                TRY(flow__slice_index(rq->ctx, bid, &refs[i], &index));
                found[i] = (char)(index + 1);
        }
        return rpc_reply_bytes(rq, (struct str){ found, count });
}

static struct err *do_release(struct rpc_req *rq)
{
        struct layout_ref refs[LAYOUT_REFS_MAX];
        uint64_t bid;
        unsigned count;
        TRY(read_list(rq, &bid, refs, &count));
        for (unsigned i = 0; i < count; i++)
                TRY(flow__slice_release(rq->ctx, bid, &refs[i]));
        return rpc_reply_bytes(rq, STR(""));
}

/* ---- at the owner ---- */

static struct err *check_owner(const struct snapshot *s, const struct bucket *b, struct str name)
{
        TRY(object_stored_name_check(name));
        return snapshot_owns(s, snapshot_digest(b, name)) ? NULL : err_static(ERR_NOT_OWNER);
}

static struct err *do_repair(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;
        struct layout_ref ref;
        struct str damaged = rpc_query(rq, "damaged");
        uint64_t bid;
        bool complete;
        TRY(read_ref(rq, &bid, &ref));
        TRY(flow__enter_caller_bucket(rq, bid, &s, &b));
        TRY(check_owner(s, b, ref.name));
        TRY(flow__layout_repair(rq->ctx, s, b, &ref, damaged.n > 0 ? snapshot_member(s, damaged) : NULL, &complete));
        return rpc_reply_bytes(rq, (struct str){ complete ? "\1" : "\0", 1 });
}

static struct err *do_convert(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;
        struct str name = rpc_query(rq, "name");
        struct revision unused;
        uint64_t bid;
        TRY(read_bid(rq, &bid));
        TRY(flow__enter_caller_bucket(rq, bid, &s, &b));
        TRY(check_owner(s, b, name));
        TRY(flow__replica_sync(rq->ctx, s, b, name, NULL, &unused, NULL));
        TRY(flow__layout_convert(rq->ctx, s, b, name));
        return rpc_reply_bytes(rq, STR(""));
}

static struct err *do_garbage(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;
        struct layout_ref refs[LAYOUT_REFS_MAX];
        bool garbage[LAYOUT_REFS_MAX] = { false };
        char bytes[LAYOUT_REFS_MAX];
        uint64_t bid;
        unsigned count;
        TRY(read_list(rq, &bid, refs, &count));
        TRY(flow__enter_caller_bucket(rq, bid, &s, &b));
        for (unsigned first = 0, end = 0; first < count; first = end) {
                while (end < count && str_eq(refs[end].name, refs[first].name))
                        end++;
                TRY(check_owner(s, b, refs[first].name));
                TRY(flow__layout_garbage(rq->ctx, s, b, refs + first, end - first, garbage + first));
        }
        for (unsigned i = 0; i < count; i++)
                bytes[i] = garbage[i] ? 1 : 0;
        return rpc_reply_bytes(rq, (struct str){ bytes, count });
}

const struct rpc_route flow__layout_routes[] = {
        { .method = "POST", .path = "/data/layout/slice", .cls = POOL_PEER, .handle = do_store },
        { .method = "GET", .path = "/data/layout/slice", .cls = POOL_PEER, .handle = do_send },
        { .method = "PUT", .path = "/data/layout/survey", .cls = POOL_PEER, .handle = do_survey },
        { .method = "PUT", .path = "/data/layout/release", .cls = POOL_PEER, .handle = do_release },
        /* Its callers occupy workers of the class JOBS, and it waits for those of PEER. */
        { .method = "PUT", .path = "/data/layout/patch", .cls = POOL_BACKEND, .handle = do_patch },
        { .method = "PUT", .path = "/data/layout/repair", .cls = POOL_JOBS, .handle = do_repair },
        { .method = "PUT", .path = "/data/layout/convert", .cls = POOL_JOBS, .handle = do_convert },
        { .method = "PUT", .path = "/data/layout/garbage", .cls = POOL_JOBS, .handle = do_garbage },
        { .method = NULL },
};
