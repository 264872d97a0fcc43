/* flow/layout/routes.c: see routes.h and docs/format/layout.md. Routes of the class PEER call no other
 * target. */
#include "flow/layout/routes.h"

#include "flow/layout/calls.h"
#include "flow/layout/convert.h"
#include "flow/layout/later.h"
#include "flow/layout/repair.h"
#include "flow/layout/send.h"
#include "flow/layout/specs.h"
#include "flow/own/held.h"
#include "flow/replica/receive.h"
#include "flow/replica/routes.h"
#include "flow/replica/sync.h"
#include "store/chunks.h"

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

static struct err *do_send(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        struct slice_read_args q;
        struct content *c;
        TRY(RPC_READ(rq, &flow__slice_read_spec, &q));
        TRY(check_slice(n, &q.of.ref, q.index));
        if (q.length > SLICE_SEND_STEP) /* the reader of a shorter range takes it at once */
                TRY(flow_hold_for_peer(n, rq, STR_NONE, SLICE_SEND_STEP));
        const struct slice_range range = { .node = n,
                                           .bid = q.of.bid,
                                           .ref = q.of.ref,
                                           .offset = q.offset,
                                           .length = q.length,
                                           .repairs = q.repair };
        TRY(flow__slice_damage(n, q.of.bid, &q.of.ref,
                               flow__slice_open(n, q.of.bid, &q.of.ref, q.index, &c)));
        struct err *e = flow_slice_send(&range, c, rq->http->arena, rq->resp);
        content_unref(c);
        TRY(e);
        stat_sent(&n->stats, q.length);
        stat_activity(&n->stats, q.of.bid, ACTIVITY_EC_RESP, 1, q.length);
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
        TRY(flow__replica_sync(rq->ctx, s, b, q.key.name, &unused, NULL));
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
