/* flow/answer.c: what other members may ask about keys; own/ask.c asks, and own/specs.c declares the calls.
 *
 * Copies are installed under the rules of rebalance: the sender's epoch must be the newest here, and open; this node must
 * own the key; and the sender must still be pending, so that a copy that was delayed on its way can not arrive after
 * everything was settled and its tombstone is gone. Small ones are gathered and committed together: one sync for many.
 *
 * Routes of class PEER never call others; WRITE and HEAD may have to settle first: BACKEND. */
#define LOG_FOLDER "flow"
#include "base/log.h"
#include "flow/batch/batch_priv.h"
#include "flow/crypt/data_key.h"
#include "flow/cloud/fence.h"
#include "flow/cloud/holders.h"
#include "flow/object/page_writes.h"
#include "flow/object/reuse.h"
#include "flow/object/upload_finished.h"
#include "flow/object/upload_quota.h"
#include "flow/object/upload_records.h"
#include "flow/write/calls.h"
#include "flow/list/merge.h"
#include "flow/hub/hub.h"
#include "flow/cloud/object.h"
#include "flow/cloud/transfer.h"
#include "flow/own/ask.h"
#include "flow/own/cause.h"
#include "flow/own/install.h"
#include "flow/own/limits.h"
#include "flow/own/pins.h"
#include "flow/protocol/table.h"
#include "flow/read/stream.h"
#include "flow/replica/shared.h"
#include "flow/single/settle.h"
#include "flow/shard/cache.h"
#include "flow/site/sites.h"
#include "flow/site/transfer.h"
#include "meta/evictable.h"
#include "meta/validation.h"
#include "net/load.h"
#include "os/clock.h"
#include "os/thread.h"
#include "store/faults.h"
#include "store/slices.h"

#define GEN_STEP (256u * 1024u)
#define BATCH_ITEMS 256u
#define BATCH_BYTES (1024u * 1024u)

/* ---- what is asked about ---- */

static struct err *check_key(const struct node *n, const struct obj_key *key)
{
        return n->store != NULL ? object_stored_name_check(object_name_of(key->name)) : err_static(ERR_NOT_OWNER);
}

static struct err *reply_parcel(struct rpc_req *rq, const struct parcel *p)
{
        AUTO_BUF struct buf b = BUF_INIT;
        parcel_encode(p, &b);
        TRY(buf_err(&b));
        return rpc_reply_bytes(rq, buf_str(&b));
}

/* ---- records and contents ---- */

static struct err *do_record(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        struct epoch_key q;
        TRY(RPC_READ(rq, &flow__record_spec, &q));
        TRY(check_key(n, &q.key));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        if (s->placement.epoch < q.epoch) /* until it is here, an older one might still act */
                return err_new(ERR_UNAVAILABLE, "epoch %lu has not reached this target yet", (unsigned long)q.epoch);
        struct parcel p = { .bid = q.key.bid, .name = q.key.name, .no_content = true };
        struct err *e = store_record_to_compare(n->store, &q.key, rq->http->arena, &p.meta);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                e = NULL;
                p.absent = true;
        }
        TRY(e);
        return reply_parcel(rq, &p);
}

static struct err *read_about(struct rpc_req *rq, const struct rpc_spec *spec, struct obj_key *ret, const struct snapshot **ret_snapshot, const struct bucket **ret_bucket)
{
        TRY(RPC_READ(rq, spec, ret));
        TRY(check_key(rq->ctx, ret));
        return flow__peer_bucket(rq->ctx, ret->bid, ret_snapshot, ret_bucket);
}

static struct err *do_head(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;
        struct obj_key q;
        TRY(read_about(rq, &flow__head_spec, &q, &s, &b));
        struct parcel p = { .bid = q.bid, .name = q.name, .no_content = true };
        TRY(flow_head_at_holder(rq->ctx, b, q.name, rq->http->arena, &p.meta));
        return reply_parcel(rq, &p);
}

/* See read/version.h. For validation and eviction this is a read like any other. */
static struct err *do_current(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;
        struct obj_key q;
        struct flow_object o;
        TRY(read_about(rq, &flow__current_spec, &q, &s, &b));
        if (bucket_validates_reads(&b->props))
                TRY(flow_refresh(rq->ctx, b, q.name));
        TRY(flow_open(rq->ctx, b, q.name,
                      FLOW_OPEN(.stored = true, .cached = true, .unaliased = true,
                                .place = FLOW_AT_HOLDER),
                      rq->http->arena, &o));
        if (o.content != NULL) {
                content_touch(o.content);
                flow__pins_retain(rq->ctx, o.content);
        }
        struct err *e = reply_parcel(rq, &(struct parcel){ .bid = q.bid, .name = q.name, .meta = o.meta, .no_content = true });
        flow_object_close(&o);
        return e;
}

static struct err *do_fetch(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;
        struct obj_key q;
        TRY(read_about(rq, &flow__fetch_spec, &q, &s, &b));
        TRY(flow__fetch_for_read(rq->ctx, b, q.name));
        return rpc_reply_bytes(rq, STR(""));
}

static struct err *do_object(struct rpc_req *rq)
{
        struct object_args q;
        TRY(RPC_READ(rq, &flow__object_spec, &q));
        TRY(check_key(rq->ctx, &q.key));
        return flow__stream_serve(rq, &q);
}

/* ---- copies ---- */

/* A small one that waits for the commit of its batch. */
struct item {
        struct receipt *in;
        struct parcel parcel; /* strings and data lie in the batch's arena */
        struct str data;
        uint64_t confirmed;
        unsigned slot;        /* of the results */
};
/* One call. */
struct receipt {
        struct node *node;
        uint64_t epoch;
        struct str from;
        struct parcel_result *results;
        unsigned nresults, cap;
        struct arena arena;   /* of the batch */
        struct item items[BATCH_ITEMS];
        unsigned nitems;
        size_t bytes;
        struct mutex lock;    /* RANK_LEAF; guards the rest, and the results while commits are under way */
        struct cond done;
        unsigned waiting;
        struct err *failed;   /* the first one */
};

/* A cached copy must not replace a newer record that is on a disk that is away. */
static struct err *outrank_if_unknown(struct node *n, const struct bucket *b, struct str name)
{
        AUTO_ARENA struct arena a;
        struct obj_meta unused;
        char path[STORE_PATH_MAX];
        arena_init(&a, 1024, 0);
        if (!bucket_refetches(b) || !store_away(n->store, path))
                return NULL;
        struct err *e = store_record_to_compare(n->store, &(struct obj_key){ b->bid, name }, &a, &unused);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

/* Whether this copy may be taken at all; *ret_confirmed: the epoch that its record gets. */
static struct err *judge(struct receipt *r, const struct parcel *p, bool *ret_bucket, uint64_t *ret_confirmed)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(r->node->cluster);
        if (s->placement.epoch != r->epoch)
                return err_new(ERR_CONFLICT, "epoch %lu is outdated on this target", (unsigned long)r->epoch);
        if (cluster_open_epoch(r->node->cluster) < r->epoch)
                return err_new(ERR_UNAVAILABLE, "epoch %lu is not open yet", (unsigned long)r->epoch);
        if (!snapshot_is_pending(s, r->from))
                return err_new(ERR_CONFLICT, "target " STR_FMT " is not expected to store any objects", STR_ARG(r->from));
        const struct bucket *b = snapshot_bucket_by_id(s, p->bid);
        *ret_bucket = b != NULL;
        if (b == NULL)
                return NULL;
        TRY(flow__check_usable(b));
        uint64_t digest = snapshot_digest(b, p->name);
        if (!snapshot_owns(s, digest))
                return err_new(ERR_CONFLICT, STR_FMT " belongs to another target", STR_ARG(p->name));
        TRY(outrank_if_unknown(r->node, b, p->name));
        char from[NODE_ID_MAX + 1];
        str_copy(from, sizeof(from), r->from);
        /* If nobody else could have anything newer, this is the truth; else who acts on it will ask. */
        *ret_confirmed = flow__others_pending(s, p->bid, digest, 0, from) ? 0 : r->epoch;
        return NULL;
}

static struct err *new_result(struct receipt *r, unsigned *ret)
{
        if (r->nresults == r->cap) {
                unsigned cap = MAX(2 * r->cap, 64u);
                struct parcel_result *more = realloc(r->results, cap * sizeof(*more));
                if (more == NULL)
                        return err_static(ERR_NO_MEMORY);
                r->results = more;
                r->cap = cap;
        }
        r->results[r->nresults] = (struct parcel_result){ .fate = PARCEL_FAILED };
        *ret = r->nresults++;
        return NULL;
}

static void count_taken(struct node *n, const struct parcel *p)
{
        atomic_fetch_add_explicit(&n->received.objects, 1, memory_order_relaxed);
        atomic_fetch_add_explicit(&n->received.bytes, parcel_content_size(p), memory_order_relaxed);
        stat_came(&n->stats, parcel_content_size(p));
}

static void item_done(void *arg, struct err *e, const struct put_result *result)
{
        struct item *it = arg;
        struct receipt *r = it->in;
        if (e == NULL)
                count_taken(r->node, &it->parcel);
        LOCK_SCOPE(&r->lock);
        if (e == NULL)
                r->results[it->slot] = (struct parcel_result){ PARCEL_TAKEN, result->superseded, result->stamp };
        else
                r->failed = err_first(r->failed, e);
        if (--r->waiting == 0)
                cond_signal(&r->done);
}

static struct err *read_item(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct str *rest = arg;
        n = MIN(n, rest->n);
        memcpy(p, rest->p, n);
        *rest = str_skip(*rest, n);
        *ret_n = n;
        return NULL;
}

/* Hands one over to its commit thread; when the queue is full, waits for it alone. */
static void submit(struct receipt *r, struct item *it)
{
        struct obj_key key = { it->parcel.bid, it->parcel.name };
        struct put_attrs attrs;
        struct parcel_result result;
        flow__given_attrs(&it->parcel, it->confirmed, &attrs);
        mutex_lock(&r->lock);
        r->waiting++;
        mutex_unlock(&r->lock);
        if (store_put_small_async(r->node->store, &key, it->data.p, it->data.n, SPACE_FOR_REPAIR, &attrs, item_done, it))
                return;
        struct str rest = it->data;
        struct err *e = flow__install(r->node, &it->parcel, r->epoch, it->confirmed, SPACE_FOR_REPAIR, read_item, &rest, &result);
        struct put_result as_put = { .stamp = result.winner, .superseded = result.superseded };
        item_done(it, e, &as_put);
}

/* Commits what was gathered, together. */
static struct err *flush(struct receipt *r)
{
        struct gate_pass pass;
        if (r->nitems == 0)
                return NULL;
        TRY(flow__enter_epoch(r->node, r->epoch, &pass));
        for (unsigned i = 0; i < r->nitems; i++) {
                store_clock_observe(r->node->store, r->items[i].parcel.meta.stamp.hlc);
                submit(r, &r->items[i]);
        }
        mutex_lock(&r->lock);
        while (r->waiting > 0)
                cond_wait(&r->done, &r->lock);
        struct err *e = r->failed;
        r->failed = NULL;
        mutex_unlock(&r->lock);
        e = flow__end(r->node, pass, e);
        r->nitems = 0;
        r->bytes = 0;
        arena_reset(&r->arena);
        return e;
}

static struct err *copy_parcel(struct arena *a, const struct parcel *p, struct parcel *ret)
{
        *ret = *p;
        ret->name = str_arena(a, p->name);
        ret->meta.cksum = str_arena(a, p->meta.cksum);
        ret->meta.custom = p->meta.custom.n > 0 ? str_arena(a, p->meta.custom) : STR_NONE;
        return ret->name.p != NULL && ret->meta.cksum.p != NULL && (ret->meta.custom.n == 0 || ret->meta.custom.p) ?
                       NULL :
                       err_static(ERR_NO_MEMORY);
}

static struct err *gather(struct receipt *r, struct parcel_stream *in, const struct parcel *p, uint64_t confirmed,
                          unsigned slot)
{
        if (r->nitems == BATCH_ITEMS || r->bytes + p->meta.size > BATCH_BYTES)
                TRY(flush(r));
        struct item *it = &r->items[r->nitems];
        char *data = arena_alloc(&r->arena, p->meta.size + 1);
        if (data == NULL)
                return err_static(ERR_NO_MEMORY);
        *it = (struct item){ .in = r, .data = { data, p->meta.size }, .confirmed = confirmed, .slot = slot };
        TRY(copy_parcel(&r->arena, p, &it->parcel));
        for (size_t at = 0, got = 1; got > 0; at += got)
                TRY(parcel_read(in, data + at, p->meta.size + 1 - at, &got));
        struct cksum_ctx *sum = cksum_new(p->meta.cksum_type);
        if (sum == NULL)
                return err_static(ERR_NO_MEMORY);
        cksum_update(sum, data, p->meta.size);
        struct err *e = parcel_check_sum(p, sum);
        cksum_free(sum);
        if (err_code(e) == ERR_BAD_CHECKSUM) { /* this one's result says so; the others do not suffer */
                log_err(LOG_ERROR, LOG_FOLDER, e, "copy from " STR_FMT, STR_ARG(r->from));
                return NULL;
        }
        TRY(e);
        r->nitems++;
        r->bytes += p->meta.size;
        return NULL;
}

static struct err *read_stream(void *arg, void *p, size_t n, size_t *ret_n)
{
        return parcel_read(arg, p, n, ret_n);
}

/* The sender has left out the data of an object that shares files. */
static struct err *fetch_shared(struct receipt *r, const struct parcel *p, uint64_t confirmed, struct parcel_result *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(r->node->cluster);
        const struct shared_fetch f = { .row = p, .from = snapshot_member(s, r->from), .there = p, .epoch = r->epoch,
                                        .purpose = SPACE_FOR_REPAIR };
        struct put *put;
        if (f.from == NULL)
                return err_static(ERR_CONFLICT);
        store_clock_observe(r->node->store, p->meta.stamp.hlc);
        TRY(flow__fetch_shared(r->node, &f, &put));
        TRY(flow__install_put(r->node, p, r->epoch, confirmed, put, ret));
        atomic_fetch_add_explicit(&r->node->received.objects, 1, memory_order_relaxed);
        atomic_fetch_add_explicit(&r->node->received.bytes, p->meta.size, memory_order_relaxed);
        return NULL;
}

static struct err *receive_one(struct receipt *r, struct parcel_stream *in, struct parcel *p)
{
        unsigned slot;
        uint64_t confirmed = 0;
        bool bucket = false;
        struct parcel_result result;
        if (p->absent || p->meta.moved || (p->no_content && (p->meta.tombstone || p->meta.marker)))
                return err_new(ERR_MALFORMED, "a copy has no object data");
        TRY(new_result(r, &slot));
        TRY(judge(r, p, &bucket, &confirmed));
        if (!bucket) {
                r->results[slot].fate = PARCEL_NO_BUCKET;
                return NULL;
        }
        if (p->no_content)
                return fetch_shared(r, p, confirmed, &r->results[slot]);
        if (!p->meta.tombstone && p->meta.size <= store_small_max(r->node->store))
                return gather(r, in, p, confirmed, slot);
        TRY(flow__install(r->node, p, r->epoch, confirmed, SPACE_FOR_REPAIR, read_stream, in, &result));
        r->results[slot] = result;
        if (result.fate == PARCEL_TAKEN)
                count_taken(r->node, p);
        return NULL;
}

static struct err *receive_all(struct receipt *r, struct parcel_stream *in)
{
        for (;;) {
                struct parcel p;
                bool end;
                TRY(parcel_next(in, &end, &p));
                if (end)
                        return flush(r);
                TRY(receive_one(r, in, &p));
        }
}

static struct err *read_body(void *arg, void *p, size_t n, size_t *ret_n)
{
        return http_req_read(arg, p, n, ret_n);
}

static struct err *reply_results(struct rpc_req *rq, const struct receipt *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        for (unsigned i = 0; i < r->nresults; i++)
                parcel_result_encode(&r->results[i], &b);
        TRY(buf_err(&b));
        return rpc_reply_bytes(rq, buf_str(&b));
}

static struct err *do_objects(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        struct objects_args q;
        TRY(RPC_READ(rq, &flow__objects_spec, &q));
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        struct receipt *r = calloc(1, sizeof(*r));
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        struct parcel_stream in = { .read = read_body, .arg = rq->http };
        r->node = n;
        r->epoch = q.epoch;
        r->from = q.from;
        arena_init(&r->arena, BATCH_BYTES / 4, 16 * BATCH_BYTES);
        mutex_init(&r->lock, "receipt", RANK_LEAF);
        cond_init(&r->done);
        struct err *e = receive_all(r, &in);
        if (e == NULL)
                e = reply_results(rq, r);
        parcel_stream_fini(&in);
        arena_fini(&r->arena);
        cond_fini(&r->done);
        mutex_fini(&r->lock);
        free(r->results);
        free(r);
        return e;
}

/* ---- an ordinary write, sent by a node that has the bytes ---- */

static struct err *write_content(struct flow_put *put, struct parcel_stream *in)
{
        AUTO_FREE char *step = malloc(GEN_STEP);
        if (step == NULL)
                return err_static(ERR_NO_MEMORY);
        for (;;) {
                size_t got;
                TRY(parcel_read(in, step, GEN_STEP, &got));
                if (got == 0)
                        return NULL;
                TRY(flow_put_write(put, step, got));
        }
}

static struct err *write_parcel(struct rpc_req *rq, struct parcel_stream *in, const struct parcel *p,
                                struct parcel *ret)
{
        struct node *n = rq->ctx;
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;
        AUTO_KEY struct data_key key = { .parts = false };
        struct write_args q;
        struct flow_put *put;
        bool noop;
        TRY(RPC_READ(rq, &flow__write_spec, &q));
        TRY(flow__peer_bucket(n, p->bid, &s, &b));
        struct encryption by = encryption_by_name(q.master_key);
        if (q.encrypt)
                TRY(flow_key_new(n, &by, NULL, false, &key));
        struct flow_put_options o = { .size = (int64_t)p->meta.size,
                                      .key = &key,
                                      .custom = p->meta.custom,
                                      .has_custom = true,
                                      .custom_replace = !q.merge,
                                      .moves = q.moves,
                                      .cond = flow__cond_received(&q.cond) };
        struct change_cause cause = flow__cause_received(q.cause);
        if (flow_commit_is_transfer(b)) /* the retries for a cloud end when the caller has left */
                cause.client = rq->http;
        CAUSE_SCOPE(cause);
        *ret = (struct parcel){ .bid = p->bid, .name = p->name, .no_content = true };
        if (q.origin.size > p->meta.size) { /* the data was left out */
                bool reused;
                TRY(flow_put_reusing(n, b, p->name, &o, &q.origin, rq->http->arena, &ret->meta, &reused));
                return reused ? NULL : err_new(ERR_UNSUPPORTED, "this target needs the data of the copy");
        }
        TRY(flow_put_begin(n, b, p->name, &o, &put));
        flow_put_set_origin(put, q.origin.size > 0 ? &q.origin : NULL);
        struct err *e = write_content(put, in);
        if (e != NULL) {
                flow_put_abort(put);
                return e;
        }
        stat_came(&n->stats, parcel_content_size(p));
        return flow_put_commit(put, rq->http->arena, &ret->meta, &noop);
}

static struct err *do_write(struct rpc_req *rq)
{
        struct parcel_stream in = { .read = read_body, .arg = rq->http };
        struct parcel p, done;
        bool end;
        struct err *e = parcel_next(&in, &end, &p);
        if (e == NULL && (end || p.absent || p.no_content || p.meta.moved || p.meta.tombstone))
                e = err_new(ERR_MALFORMED, "a write has no object data");
        if (e == NULL)
                e = object_stored_name_check(p.name);
        if (e == NULL)
                e = write_parcel(rq, &in, &p, &done);
        if (e == NULL)
                e = reply_parcel(rq, &done);
        parcel_stream_fini(&in);
        return flow__again_if_unstored(e);
}

/* read/probes.h, replica/choice.h */
static struct err *do_probe(struct rpc_req *rq)
{
        char load[16];
        snprintf(load, sizeof(load), "%u", net_load());
        return rpc_reply_bytes(rq, str_of(load));
}

const struct rpc_route flow__peer_routes[] = {
        { RPC_ROUTE(flow__record_spec), .cls = POOL_PEER, .handle = do_record },
        { RPC_ROUTE(flow__fetch_spec), .cls = POOL_BACKEND, .handle = do_fetch },
        { RPC_ROUTE(flow__current_spec), .cls = POOL_BACKEND, .handle = do_current },
        { .method = "GET", .path = "/data/probe", .cls = POOL_PEER, .handle = do_probe },
        { RPC_ROUTE(flow__head_spec), .cls = POOL_BACKEND, .handle = do_head },
        { RPC_ROUTE(flow__object_spec), .cls = POOL_PEER, .handle = do_object },
        { RPC_ROUTE(flow__objects_spec), .cls = POOL_BACKEND, .handle = do_objects },
        { RPC_ROUTE(flow__write_spec), .cls = POOL_BACKEND, .handle = do_write },
        { RPC_ROUTE(flow__write_many_spec), .cls = POOL_BACKEND, .handle = flow__page_serve },
        { .method = NULL },
};

struct err *flow_routes(struct node *n, struct rpc_server *s)
{
        TRY(rpc_server_add(s, flow__peer_routes, n));
        TRY(rpc_server_add(s, flow__room_routes, n));
        TRY(rpc_server_add(s, flow__upload_quota_routes, n));
        TRY(rpc_server_add(s, flow__cache_routes, n));
        TRY(rpc_server_add(s, flow__cloud_fence_routes, n));
        TRY(rpc_server_add(s, flow__shard_routes, n));
        TRY(flow__protocols_routes(n, s));
        TRY(rpc_server_add(s, flow__upload_routes, n));
        TRY(rpc_server_add(s, flow__write_id_routes, n));
        TRY(rpc_server_add(s, flow__upload_finished_routes, n));
        TRY(rpc_server_add(s, flow__transfer_routes, n));
        TRY(rpc_server_add(s, flow__site_routes, n));
        TRY(rpc_server_add(s, flow__batch_routes, n));
        TRY(flow__hub_routes(n, s));
        return rpc_server_add(s, flow__list_routes, n);
}
