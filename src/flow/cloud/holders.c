/* flow/cloud/holders.c: see holders.h.
 *
 *   GET  /data/cache/room?bid&size  → nothing, or NO_SPACE
 *   POST /data/cache/evict?bid&name → nothing */
#include "flow/cloud/holders.h"

#include "flow/layout/layout.h"
#include "flow/cloud/cache.h"
#include "flow/cloud/copy.h"
#include "flow/own/call.h"
#include "flow/own/kept_index.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/replica/holders.h"
#include "meta/placement.h"
#include "os/clock.h"
#include "store/slices.h"

#define ROOM_WAIT_NS (2 * NS_PER_SEC)

/* ---- admission ---- */

struct room_args {
        uint64_t bid, size;
};
static const struct rpc_field room_fields[] = {
        { RPC_FIELD(struct room_args, "bid", bid) },
        { RPC_FIELD(struct room_args, "size", size) },
        { .key = NULL },
};
static const struct rpc_spec room_spec = {
        RPC_SPEC("GET", "/data/cache/room", struct room_args, room_fields),
};
static const struct rpc_spec evict_spec = {
        RPC_SPEC("POST", "/data/cache/evict", struct obj_key, flow__key_fields),
};

bool flow__holders_have_room(struct node *n, const struct bucket *b, struct str name, uint64_t size)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct placement *p = &s->placement;
        if (!flow__is_replicated(s, b) || p->n < 2)
                return true;
        uint64_t shape = flow__shape_for_write(s, b, size, store_small_max(n->store));
        unsigned at[LAYOUT_SLICES_MAX], count = 0;
        unsigned all =
                placement_spread(p->digests, p->weights, p->domains, p->n, snapshot_digest(b, name),
                                 shape != 0 ? layout_width(shape) : bucket_copies(&b->props), at);
        AUTO_FREE struct rpc_fan *calls = calloc(all, sizeof(*calls));
        AUTO_BUF struct buf target = BUF_INIT;
        const struct room_args q = { b->bid,
                                     shape != 0 ? size / MAX(layout_data(shape), 1u) : size };
        struct rpc_request rq = { .method = NULL };
        AUTO_ERR struct err *e = flow__prepare(n, RPC_ARGS(&room_spec, &q), &target, &rq);
        if (calls == NULL || e != NULL)
                return false;
        for (unsigned i = 1; i < all; i++, count++) {
                calls[count].peer = cluster_peer_of(snapshot_member(s, str_of(p->ids[at[i]])));
                calls[count].rq = rq;
        }
        rpc_fanout(cluster_rpc(n->cluster), calls, count, clock_mono_ns() + ROOM_WAIT_NS);
        bool room = true; /* the commit deals with a holder that does not respond */
        for (unsigned i = 0; i < count; i++) {
                room = room && err_code(calls[i].err) != ERR_NO_SPACE;
                err_free(calls[i].err);
                buf_fini(&calls[i].body);
        }
        return room;
}

/* ---- eviction ---- */

/* A position among the copies, and then the slices, that this target stores for other owners. */
struct held {
        bool in_slices, found;
        struct buf name;
        uint64_t size;
};

static void consider(const struct snapshot *s, const struct bucket *b, struct str name,
                     uint64_t size, struct held *h)
{
        if (str_eq(name, buf_str(&h->name)) || snapshot_owns(s, snapshot_digest(b, name)))
                return;
        buf_clear(&h->name);
        buf_adds(&h->name, name);
        h->size = size;
        h->found = true;
}

/* Each step opens its own scan, so that none stays open during a call to another node. */
static struct err *next_held(struct node *n, const struct bucket *b, struct held *h)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        h->found = false;
        if (!flow__is_replicated(s, b))
                return NULL;
        if (!h->in_slices) {
                struct scan *scan;
                struct str name;
                struct obj_meta m;
                TRY(store_scan_open(n->store, b->bid, STR(""), buf_str(&h->name), &scan));
                while (!h->found && store_scan_next(scan, true, &name, &m))
                        if (m.layout == 0 && !m.deferred)
                                consider(s, b, name, m.size, h);
                TRY(store_scan_close(scan));
                if (h->found)
                        return buf_err(&h->name);
                h->in_slices = true;
                buf_clear(&h->name);
        }
        struct slices *it;
        struct store_slice slice;
        TRY(store_slices_open(n->store, b->bid | BID_LAYOUTS, buf_str(&h->name), false, &it));
        while (!h->found && store_slices_next(it, &slice))
                consider(s, b, slice.name, slice.size, h);
        return err_first(store_slices_close(it), buf_err(&h->name));
}

bool flow_cache_holds_for_others(struct node *n, const struct bucket *b)
{
        struct held h = { .name = BUF_INIT };
        err_free(next_held(n, b, &h));
        buf_fini(&h.name);
        return h.found;
}

static struct err *ask_to_evict(struct node *n, const struct bucket *b, struct str name)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct obj_key key = { b->bid, name };
        const struct cluster_member *owner;
        TRY(flow__owner_of(s, b, name, &owner));
        const struct rpc_request rq = { .body = STR(""),
                                        .deadline_ns = clock_mono_ns() + FLOW_WAIT_NS,
                                        .max = 64 };
        return flow__call(n, owner, RPC_ARGS(&evict_spec, &key), rq, NULL);
}

struct err *flow_cache_evict_for_others(struct node *n, const struct bucket *b, uint64_t *wanted,
                                        bool inodes, bool (*evicted)(void *arg, uint64_t size),
                                        void *arg)
{
        struct held h = { .name = BUF_INIT };
        struct err *e = NULL;
        while (*wanted > 0 && (e = next_held(n, b, &h)) == NULL && h.found) {
                if (inodes && h.size <= store_small_max(n->store))
                        continue;
                e = ask_to_evict(n, b, buf_str(&h.name));
                if (e == NULL && !evicted(arg, h.size))
                        e = err_static(ERR_CANCELLED);
                if (e != NULL)
                        break;
                *wanted -= inodes ? 1 : MIN(*wanted, h.size);
        }
        buf_fini(&h.name);
        return e;
}

/* ---- routes ---- */

static struct err *cache_of(struct node *n, uint64_t bid, const struct snapshot **ret_snap,
                            const struct bucket **ret)
{
        TRY(flow__peer_bucket(n, bid, ret_snap, ret));
        if (!flow_is_cache(*ret))
                return err_new(ERR_MALFORMED, "the bucket is not the cache of a cloud");
        return n->store != NULL ? NULL : err_static(ERR_NOT_OWNER);
}

static struct err *serve_room(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;
        struct room_args q;
        TRY(RPC_READ(rq, &room_spec, &q));
        TRY(cache_of(rq->ctx, q.bid, &s, &b));
        return flow__cache_fits(rq->ctx, b, q.size) ? rpc_reply_bytes(rq, STR(""))
                                                    : err_static(ERR_NO_SPACE);
}

static struct err *serve_evict(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;
        struct obj_key key;
        TRY(RPC_READ(rq, &evict_spec, &key));
        TRY(object_stored_name_check(key.name));
        TRY(cache_of(rq->ctx, key.bid, &s, &b));
        TRY(flow__cache_invalidate(rq->ctx, b, key.name));
        flow__index_forget(rq->ctx, b, key.name);
        return rpc_reply_bytes(rq, STR(""));
}

const struct rpc_route flow__cache_routes[] = {
        { RPC_ROUTE(room_spec), .cls = POOL_PEER, .handle = serve_room },
        { RPC_ROUTE(evict_spec), .cls = POOL_BACKEND, .handle = serve_evict },
        { .method = NULL },
};
