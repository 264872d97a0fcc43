/* flow/layout/routes.c: see routes.h and docs/format/layout.md. Routes of the class PEER call no other
 * target. */
#include "flow/layout/routes.h"

#include "flow/layout/calls.h"
#include "flow/layout/convert.h"
#include "flow/layout/later.h"
#include "flow/layout/repair.h"
#include "flow/layout/specs.h"
#include "flow/own/damage.h"
#include "flow/own/held.h"
#include "flow/replica/receive.h"
#include "flow/replica/routes.h"
#include "flow/replica/sync.h"
#include "store/chunks.h"
#include "store/direct_range.h"

#define SEND_STEP ((uint64_t)256 * 1024)

static struct err *check_layout(const struct node *n, const struct layout_ref *ref)
{
        return n->store != NULL ? flow__layout_ref_check(ref) : err_static(ERR_NOT_OWNER);
}

static struct err *check_slice(const struct node *n, const struct layout_ref *ref, unsigned index)
{
        TRY(check_layout(n, ref));
        return index < layout_width(ref->layout) ? NULL : err_new(ERR_MALFORMED, "the layout has no slice with this index");
}

static struct err *read_list(struct rpc_req *rq, const struct rpc_spec *spec, struct layout_list_args *ret_args,
                             struct layout_ref ret[static LAYOUT_REFS_MAX], unsigned *ret_count)
{
        const struct node *n = rq->ctx;
        struct str body;
        unsigned count = 0;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(RPC_READ(rq, spec, ret_args));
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
        struct slice_store_args q;
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(RPC_READ(rq, &flow__slice_store_spec, &q));
        TRY(check_slice(rq->ctx, &q.of.ref, q.index));
        if (q.size > INT64_MAX)
                return err_new(ERR_MALFORMED, "a slice is too large");
        *x = (struct storing){ .in = { .rq = rq, .size = q.size, .streamed = q.streamed, .write = write_slice, .end = end_slice },
                               .bid = q.of.bid, .epoch = q.epoch, .index = q.index };
        TRY(flow__slice_begin(rq->ctx, q.of.bid, &q.of.ref, q.size, q.moves ? SPACE_FOR_REPAIR : SPACE_FOR_CLIENT, &x->put));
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
        struct slice_read_args q;
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(RPC_READ(rq, &flow__slice_read_spec, &q));
        TRY(check_slice(rq->ctx, &q.of.ref, q.index));
        *x = (struct sending){ .node = rq->ctx, .bid = q.of.bid, .at = q.offset, .repairs = q.repair, .ref = q.of.ref };
        uint64_t length = q.length;
        if (length > SEND_STEP) /* the reader of a shorter range takes it at once */
                TRY(flow_hold_for_peer(x->node, rq, STR_NONE, SEND_STEP));
        TRY(note_damage(x, flow__slice_open(x->node, x->bid, &x->ref, q.index, &x->content)));
        uint64_t size = content_meta(x->content)->size;
        if (length == 0 || x->at > size || length > size - x->at) {
                send_end(x);
                return err_new(ERR_RANGE, "the range is outside the slice");
        }
        x->ahead = (struct read_ahead){ .end = x->at + length };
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
        struct slice_patch_args q;
        TRY(RPC_READ(rq, &flow__slice_patch_spec, &q));
        TRY(check_layout(n, &q.of.ref));
        const struct obj_key key = flow__slice_key(q.of.bid, &q.of.ref, memory);
        TRY(store_repair_chunks(n->store, &key, q.verify));
        return rpc_reply_bytes(rq, STR(""));
}

/* ---- lists ---- */

static struct err *do_survey(struct rpc_req *rq)
{
        struct layout_ref refs[LAYOUT_REFS_MAX];
        char found[LAYOUT_REFS_MAX];
        struct layout_list_args q;
        unsigned count;
        TRY(read_list(rq, &flow__layout_survey_spec, &q, refs, &count));
        TRY(flow__await_epoch(rq->ctx, q.epoch));
        for (unsigned i = 0; i < count; i++) {
                int index;
                TRY(flow__slice_index(rq->ctx, q.bid, &refs[i], &index));
                found[i] = (char)(index + 1);
        }
        return rpc_reply_bytes(rq, (struct str){ found, count });
}

static struct err *do_release(struct rpc_req *rq)
{
        struct layout_ref refs[LAYOUT_REFS_MAX];
        struct layout_list_args q;
        unsigned count;
        TRY(read_list(rq, &flow__layout_release_spec, &q, refs, &count));
        for (unsigned i = 0; i < count; i++)
                TRY(flow__slice_release(rq->ctx, q.bid, &refs[i]));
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
        struct layout_repair_args q;
        bool complete;
        TRY(RPC_READ(rq, &flow__layout_repair_spec, &q));
        TRY(check_layout(rq->ctx, &q.of.ref));
        TRY(flow__enter_bucket(rq->ctx, q.epoch, q.of.bid, &s, &b));
        TRY(check_owner(s, b, q.of.ref.name));
        TRY(flow__layout_repair(rq->ctx, s, b, &q.of.ref, q.damaged.n > 0 ? snapshot_member(s, q.damaged) : NULL, &complete));
        return rpc_reply_bytes(rq, (struct str){ complete ? "\1" : "\0", 1 });
}

static struct err *do_convert(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;
        struct revision unused;
        struct epoch_key q;
        TRY(RPC_READ(rq, &flow__layout_convert_spec, &q));
        TRY(flow__enter_bucket(rq->ctx, q.epoch, q.key.bid, &s, &b));
        TRY(check_owner(s, b, q.key.name));
        TRY(flow__replica_sync(rq->ctx, s, b, q.key.name, NULL, &unused, NULL));
        TRY(flow__layout_convert(rq->ctx, s, b, q.key.name));
        return rpc_reply_bytes(rq, STR(""));
}

static struct err *do_garbage(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;
        struct layout_ref refs[LAYOUT_REFS_MAX];
        bool garbage[LAYOUT_REFS_MAX] = { false };
        char bytes[LAYOUT_REFS_MAX];
        struct layout_list_args q;
        unsigned count;
        TRY(read_list(rq, &flow__layout_garbage_spec, &q, refs, &count));
        TRY(flow__enter_bucket(rq->ctx, q.epoch, q.bid, &s, &b));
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
        { RPC_ROUTE(flow__slice_store_spec), .cls = POOL_PEER, .handle = do_store },
        { RPC_ROUTE(flow__slice_read_spec), .cls = POOL_PEER, .handle = do_send },
        { RPC_ROUTE(flow__layout_survey_spec), .cls = POOL_PEER, .handle = do_survey },
        { RPC_ROUTE(flow__layout_release_spec), .cls = POOL_PEER, .handle = do_release },
        /* Its callers occupy workers of the class JOBS, and it waits for those of PEER. */
        { RPC_ROUTE(flow__slice_patch_spec), .cls = POOL_BACKEND, .handle = do_patch },
        { RPC_ROUTE(flow__layout_repair_spec), .cls = POOL_JOBS, .handle = do_repair },
        { RPC_ROUTE(flow__layout_convert_spec), .cls = POOL_JOBS, .handle = do_convert },
        { RPC_ROUTE(flow__layout_garbage_spec), .cls = POOL_JOBS, .handle = do_garbage },
        { .method = NULL },
};
