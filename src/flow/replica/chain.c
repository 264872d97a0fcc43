/* flow/replica/chain.c: see chain.h and docs/format/replica.md. */
#include "flow/replica/chain.h"

#include <sys/resource.h>

#include "flow/own/ask.h"
#include "flow/replica/failing.h"
#include "flow/replica/receive.h"
#include "flow/replica/specs.h"
#include "flow/replica/stage.h"
#include "flow/work.h"
#include "os/clock.h"
#include "os/lane.h"
#include "os/limit.h"
#include "os/memory_shares.h"
#include "os/pool_groups.h"
#include "store/put_direct.h"

#define GROUPS_MAX (LANES / 2) /* more groups get too unequal shares of the calls (os/lane.h) */
#define SLOTS_WITHOUT_POOL 128u
#define FILES_PER_SLOT 128u
/* A link waits longer than the links after it, so that only the holder that hangs is blamed. */
#define SILENCE_NS (25 * NS_PER_SEC)
#define SILENCE_PER_LINK_NS (5 * NS_PER_SEC)

/* A stream can hold a worker while it waits for the next node. Half of those for other nodes' calls stay free. */
void flow__stream_slots_init(struct node *n)
{
        uint64_t slots = SLOTS_WITHOUT_POOL;
        struct rlimit files;
        if (n->pool != NULL)
                slots = (uint64_t)pool_quota(n->pool, POOL_PEER) / 2 *
                        MIN(pool_groups(n->pool), GROUPS_MAX);
        slots = MIN(slots, (uint64_t)memory_shares()->streams);
        if (getrlimit(RLIMIT_NOFILE, &files) == 0)
                slots = MIN(slots, (uint64_t)files.rlim_cur / FILES_PER_SLOT);
        atomic_store(&n->work->stream_slots, (int)slots);
}

bool flow__stream_slot_take(struct node *n)
{
        if (atomic_fetch_sub(&n->work->stream_slots, 1) > 0)
                return true;
        flow__stream_slot_give(n);
        limit_reached(LIMIT_STREAMS);
        return false;
}

void flow__stream_slot_give(struct node *n)
{
        atomic_fetch_add(&n->work->stream_slots, 1);
}

/* ---- sending ---- */

static struct err *call_next(struct chain *c, const struct obj_key *key, struct str targets)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c->node->cluster);
        AUTO_BUF struct buf target = BUF_INIT;
        struct rpc_request rq = flow__data_request(c->size);
        rq.idle_timeout_ns = SILENCE_NS;
        for (size_t i = 0; i < targets.n; i++)
                rq.idle_timeout_ns += targets.p[i] == ',' ? SILENCE_PER_LINK_NS : 0;
        const struct cluster_member *m = snapshot_member(s, str_cut(&targets, ','));
        if (m == NULL)
                return err_new(ERR_UNAVAILABLE, "a target has left the cluster");
        c->peer = cluster_peer_of(m);
        str_copy(c->next, sizeof(c->next), str_of(m->target));
        const struct stage_args q = { *key, c->ticket, c->size, .streamed = true, .next = targets };
        TRY(flow__prepare(c->node, RPC_ARGS(&flow__stage_spec, &q), &target, &rq));
        return flow__write_step(c->node,
                                rpc_begin(cluster_rpc(c->node->cluster), &c->peer, &rq, &c->call),
                                c->next);
}

void flow__chain_connect(struct chain *c, const struct obj_key *key, struct str targets)
{
        ASSERT(c->call == NULL && c->broken == NULL && c->crc == 0); /* no byte has passed yet */
        c->broken = targets.n > 0 ? call_next(c, key, targets) : NULL;
}

static void push(struct chain *c, const void *p, size_t n)
{
        if (c->call == NULL)
                return;
        ASSERT(c->broken == NULL); /* a holder that has missed bytes gets no further ones */
        c->broken = flow__write_step(c->node, http_client_push(c->call, p, n), c->next);
        if (c->broken == NULL)
                return;
        http_reply_close(c->call);
        c->call = NULL;
}

struct err *flow__chain_write(struct chain *c, const void *p, size_t n)
{
        if (c->call != NULL)
                c->crc = hash_crc32c(c->crc, p, n);
        push(c, p, n);
        return c->put != NULL ? store_put_write(c->put, p, n) : NULL;
}

unsigned flow__chain_end(struct chain *c)
{
        AUTO_BUF struct buf response = BUF_INIT;
        if (c->put != NULL)
                store_put_write_back(c->put);
        push(c, &c->crc, sizeof(c->crc));
        if (c->call == NULL)
                return 0;
        c->broken =
                flow__write_step(c->node, rpc_finish(&c->peer, c->call, 64, &response), c->next);
        c->call = NULL;
        if (c->broken != NULL)
                return 0;
        stat_sent(&c->node->stats, c->size);
        return 1u + (response.n == 1 ? (unsigned char)response.p[0] : 0u);
}

struct err *flow__chain_keep(struct chain *c)
{
        struct put *put = c->put;
        ASSERT(c->call == NULL); /* the chain has ended */
        c->put = NULL;
        return put != NULL ? flow__staged_keep(c->node, c->ticket, put) : NULL;
}

void flow__chain_fini(struct chain *c)
{
        store_put_abort(c->put);
        http_reply_close(c->call);
        err_free(c->broken);
}

/* ---- at a holder ---- */

struct holder {
        struct data_receiver in;
        struct chain chain;
        bool has_slot;
};

static struct err *write_copy(struct data_receiver *r, const void *p, size_t n)
{
        push(&CONTAINER_OF(r, struct holder, in)->chain, p, n);
        return store_put_write(r->put, p, n);
}

static struct err *stage_copy(struct holder *h)
{
        ASSERT(h->chain.put != NULL && h->chain.put == h->in.put);
        ASSERT(h->has_slot || h->chain.call == NULL);
        h->chain.crc = h->in.sent_crc; /* every holder compares the first sender's checksum */
        char further = (char)flow__chain_end(&h->chain);
        TRY(flow__chain_keep(&h->chain));
        stat_came(&h->chain.node->stats, h->in.size);
        return rpc_reply_bytes(h->in.rq, (struct str){ &further, 1 });
}

static struct err *end_copy(struct data_receiver *r, struct err *e)
{
        struct holder *h = CONTAINER_OF(r, struct holder, in);
        if (e == NULL)
                e = stage_copy(h);
        if (h->has_slot)
                flow__stream_slot_give(h->chain.node);
        flow__chain_fini(&h->chain);
        return e;
}

static struct err *do_stage(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        struct holder *h = arena_new(rq->http->arena, struct holder);
        struct stage_args q;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        if (h == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(RPC_READ(rq, &flow__stage_spec, &q));
        if (q.ticket == 0 || q.size > INT64_MAX)
                return err_new(ERR_MALFORMED, "staged data needs a ticket and a size");
        h->in = (struct data_receiver){ .rq = rq,
                                        .size = q.size,
                                        .streamed = q.streamed,
                                        .write = write_copy,
                                        .end = end_copy };
        h->chain = (struct chain){ .node = n, .ticket = q.ticket, .size = q.size };
        TRY(store_put_begin(n->store, &q.key, (int64_t)q.size, SPACE_FOR_CLIENT, &h->chain.put));
        store_put_set_direct(h->chain.put, true);
        h->in.put = h->chain.put;
        h->has_slot = q.next.n > 0 && flow__stream_slot_take(n);
        if (h->has_slot)
                flow__chain_connect(&h->chain, &q.key, q.next);
        flow__receive_data(&h->in);
        return NULL;
}

const struct rpc_route flow__chain_routes[] = {
        { RPC_ROUTE(flow__stage_spec), .cls = POOL_PEER, .handle = do_stage },
        { .method = NULL },
};
