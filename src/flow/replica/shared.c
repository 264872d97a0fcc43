/* flow/replica/shared.c: see shared.h and docs/format/replica.md. */
#include "flow/replica/shared.h"

#include "flow/own/ask.h"
#include "flow/own/gate.h"
#include "flow/own/pace.h"
#include "flow/replica/ranges.h"
#include "flow/replica/specs.h"
#include "store/shared.h"

#define LIST_WAIT_NS (10 * NS_PER_SEC)

bool flow__moves_shared(struct node *n, const struct parcel *p)
{
        return p->meta.size >= STORE_SHARED_MIN &&
               store_is_shared(n->store, &(struct obj_key){ p->bid, p->name });
}

static struct err *list_files(struct node *n, const struct shared_fetch *f, struct buf *ret)
{
        const struct version_args q = { { f->there->bid, f->there->name }, f->there->meta.stamp };
        const struct rpc_request rq = { .deadline_ns = clock_mono_ns() + LIST_WAIT_NS,
                                        .max = STORE_FILE_LIST_MAX };
        return flow__peer_err(flow__call(n, f->from, RPC_ARGS(&flow__files_spec, &q), rq, ret),
                              f->from->id);
}

struct reading {
        struct node *node;
        const struct shared_fetch *fetch;
        bool source_failed;
};

/* The source may lack a chunk, or a write may have given the version another key there. */
static struct err *read_range(void *reading, uint64_t offset, void *p, size_t n)
{
        struct reading *r = reading;
        const struct shared_fetch *f = r->fetch;
        int64_t began = clock_mono_ns();
        if (!flow__is_newest_epoch(r->node, f->epoch))
                return err_new(ERR_CONFLICT, "the set of targets has changed");
        AUTO_ERR struct err *e =
                r->source_failed ? NULL
                                 : flow__fetch_range_at(r->node, f->from, f->there, offset, p, n);
        r->source_failed |= e != NULL;
        if (r->source_failed)
                TRY(flow__fetch_range(r->node, &(struct obj_key){ f->row->bid, f->row->name },
                                      &f->row->meta, offset, p, n));
        flow__rest(r->node, clock_mono_ns() - began);
        return NULL;
}

struct err *flow__fetch_shared(struct node *n, const struct shared_fetch *f, struct put **ret)
{
        AUTO_BUF struct buf files = BUF_INIT;
        if (f->row->meta.size < STORE_SHARED_MIN)
                return err_static(ERR_UNSUPPORTED);
        TRY(list_files(n, f, &files));
        const struct shared_source source = { buf_str(&files), read_range,
                                              &(struct reading){ n, f, false }, f->purpose,
                                              f->replaces };
        return store_put_shared(n->store, &(struct obj_key){ f->row->bid, f->row->name },
                                &f->row->meta, &source, ret);
}

static struct err *do_files(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        AUTO_BUF struct buf files = BUF_INIT;
        struct version_args q;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(RPC_READ(rq, &flow__files_spec, &q));
        TRY(store_list_files(n->store, &q.key, q.stamp, &files));
        return rpc_reply_bytes(rq, buf_str(&files));
}

const struct rpc_route flow__shared_routes[] = {
        { RPC_ROUTE(flow__files_spec), .cls = POOL_PEER, .handle = do_files },
        { .method = NULL },
};
