/* flow/write/owner.c: see owner.h and docs/format/layout.md.
 *
 * A commit is an ordinary write whose source says what the targets have already. If that is incomplete or belongs to an
 * earlier epoch, the transaction (replica/txn.c) reads the source and stores the data as for any other write. */
#include "flow/write/owner.h"

#include "cluster/gateway.h"
#include "flow/layout/read.h"
#include "flow/layout/write.h"
#include "flow/write/encrypt.h"
#include "flow/object/upload_quota.h"
#include "flow/object/upload_records.h"
#include "flow/own/ask.h"
#include "flow/own/limits.h"
#include "flow/own/pins.h"
#include "flow/replica/routes.h"
#include "flow/replica/stage.h"
#include "flow/work.h"
#include "os/clock.h"
#include "os/random.h"

#define UNPINNED_NS (30 * NS_PER_SEC) /* a new id stays open this long without a pin */
#define CUSTOM_BYTES_MAX ((size_t)1 << 20)

/* Guarded by its stripe's lock while it is listed, and then owned by the thread that took it. */
struct open_write {
        struct list link;
        uint64_t id, epoch, size;
        uint64_t bid; /* of the object */
        int64_t expires_ns;
        struct layout_write slices; /* closed if the data is stored as copies */
        struct obj_key key;
        char name[];
};

static void add(struct node *n, struct open_write *w)
{
        struct flow_stripe *stripe = flow__stripe(n->work, w->id);
        LOCK_SCOPE(&stripe->lock);
        list_append(&stripe->write_ids, &w->link);
}

static struct open_write *take(struct node *n, uint64_t id)
{
        struct flow_stripe *stripe = flow__stripe(n->work, id);
        LOCK_SCOPE(&stripe->lock);
        LIST_FOREACH (at, &stripe->write_ids) {
                struct open_write *w = LIST_ENTRY(at, struct open_write, link);
                if (w->id == id) {
                        list_remove(at);
                        return w;
                }
        }
        return NULL;
}

/* Releases its slices, unless a commit may have listed them. */
static void close_write(struct node *n, struct open_write *w)
{
        flow__layout_abandon(n, &w->slices);
        free(w);
}

struct err *flow__write_id_open(struct node *n, const struct snapshot *s,
                                const struct write_plan *plan, uint64_t *ret)
{
        const struct bucket *into = snapshot_bucket_by_id(s, plan->key.bid);
        if (into == NULL || !snapshot_owns(s, snapshot_digest(into, plan->key.name)))
                return err_static(ERR_NOT_OWNER);
        if (bck_is_removed(&plan->bucket->bck))
                return err_static(ERR_BUCKET_NOT_FOUND);
        TRY(flow__room_check(n, plan->bucket, plan->name, plan->size));
        struct open_write *w = malloc(sizeof(*w) + plan->key.name.n);
        if (w == NULL)
                return err_static(ERR_NO_MEMORY);
        *w = (struct open_write){ .epoch = s->placement.epoch,
                                  .size = plan->size,
                                  .bid = plan->bucket->bid,
                                  .expires_ns = clock_mono_ns() + UNPINNED_NS,
                                  .key = { into->bid, { w->name, plan->key.name.n } } };
        memcpy(w->name, plan->key.name.p, plan->key.name.n);
        uint64_t shape = flow__shape_for_write(s, into, w->size, store_small_max(n->store));
        if (shape != 0)
                flow__layout_open(n, into->bid, w->key.name, shape, &w->slices);
        w->id = w->slices.ref.layout;
        while (w->id == 0)
                w->id = random_u64() & ~LAYOUT_SHAPE_MASK;
        *ret = w->id;
        add(n, w);
        return NULL;
}

void flow__write_ids_expire(struct node *n, int64_t now)
{
        struct list expired;
        list_init(&expired);
        for (unsigned i = 0; i < FLOW_KEY_LISTS; i++) {
                LOCK_SCOPE(&n->work->stripes[i].lock);
                LIST_FOREACH_SAFE (at, next, &n->work->stripes[i].write_ids) {
                        const struct open_write *w = LIST_ENTRY(at, struct open_write, link);
                        if (now < w->expires_ns || (now != INT64_MAX && flow__is_pinned(n, w->id)))
                                continue;
                        list_remove(at);
                        list_append(&expired, at);
                }
        }
        LIST_FOREACH_SAFE (at, next, &expired)
                close_write(n, LIST_ENTRY(at, struct open_write, link));
}

/* ---- the commit ---- */

/* Ends v->put, like the next function. */
static struct err *commit_part(struct node *n, const struct open_write *w,
                               const struct flow_version *v)
{
        struct flow_part p = {
                .put = v->put, .counted = { n, w->bid }, .node = n, .bid = w->key.bid
        };
        str_copy(p.name, sizeof(p.name), w->key.name);
        struct err *e = flow__upload_count(&p, w->size);
        if (e == NULL)
                return flow__upload_part_commit(&p, &v->data, v->cksum_type, str_of(v->cksum));
        store_put_abort(v->put);
        return e;
}

static struct err *commit_data(struct node *n, const struct open_write *w, struct write_report *r,
                               struct flow_version v, struct arena *a)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, w->bid);
        v.options = &r->options;
        v.cksum_type = r->cksum_type;
        v.cksum = str_printf(a, STR_FMT, STR_ARG(r->cksum)).p;
        if (b == NULL || bck_is_removed(&b->bck) || v.cksum == NULL) {
                store_put_abort(v.put);
                return err_static(v.cksum == NULL ? ERR_NO_MEMORY : ERR_BUCKET_NOT_FOUND);
        }
        if (w->key.bid != w->bid)
                return commit_part(n, w, &v);
        TRY(flow__commit_with_current_key(n, b, w->key.name, r->encrypted, &v, a));
        r->meta = v.meta;
        r->same = v.same;
        return NULL;
}

/* Most commits never read the slices, so the first read opens them. */
struct lazy_slices {
        struct node *node;
        const struct open_write *write;
        struct flow_reader reader;
};

static struct err *read_slices(void *arg, uint64_t offset, void *p, size_t n)
{
        struct lazy_slices *x = arg;
        const struct open_write *w = x->write;
        if (x->reader.ops == NULL)
                TRY(flow__slices_open(x->node, w->key.bid,
                                      &(struct layout_ref){ w->key.name, w->id }, w->size,
                                      &x->reader));
        return flow_reader_read(x->reader, offset, p, n);
}

static struct err *commit_slices(struct node *n, struct open_write *w, struct write_report *r,
                                 struct arena *a)
{
        static const struct flow_reader_ops ops = { .read = read_slices };
        struct lazy_slices lazy = { .node = n, .write = w };
        struct flow_source data = { .size = w->size,
                                    .reader = { &ops, &lazy },
                                    .slices = &w->slices };
        if (r->slices < layout_data(w->id))
                return err_new(ERR_UNAVAILABLE, "too few targets have stored their slices");
        if (r->slices == layout_width(w->id))
                w->slices.epoch = w->epoch;
        struct err *e = commit_data(n, w, r, (struct flow_version){ .data = data }, a);
        flow_reader_close(lazy.reader);
        return e;
}

static struct err *commit_copies(struct node *n, const struct open_write *w, struct write_report *r,
                                 struct arena *a)
{
        struct staging staged = flow__staging_of(n, r->id, r->staged);
        struct flow_version v = { .put = flow__staged_take(n, w->id) };
        struct err *e;
        if (v.put == NULL) {
                e = err_new(ERR_UNAVAILABLE,
                            "the owner no longer has the data of the write: repeat it");
        } else {
                v.data = flow__put_source(v.put);
                v.data.staged = &staged;
                e = commit_data(n, w, r, v, a);
        }
        flow__unstage(n, &staged); /* it is empty if a transaction has taken it */
        return e;
}

struct err *flow__write_id_commit(struct node *n, struct write_report *r, struct arena *a)
{
        struct open_write *w = take(n, r->id);
        if (w == NULL)
                return err_new(ERR_UNAVAILABLE,
                               "the write is no longer open at the object's owner");
        struct change_cause cause = flow_cause();
        cause.sent = cause.sent != 0 ? cause.sent : w->epoch;
        CAUSE_SCOPE(cause);
        struct err *e =
                w->id & LAYOUT_SHAPE_MASK ? commit_slices(n, w, r, a) : commit_copies(n, w, r, a);
        close_write(n, w);
        /* A rename that has crossed another one begins again after CONFLICT. */
        return err_code(e) == ERR_CONFLICT && !r->options.moves
                       ? err_recode(e, ERR_UNAVAILABLE, "the cluster's targets are changing")
                       : e;
}

/* ---- calls of other nodes ---- */

static struct err *do_open(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        AUTO_BUF struct buf response = BUF_INIT;
        struct write_plan plan = { .name = rpc_query(rq, "name") };
        uint64_t bid, epoch, id = 0;
        TRY(rpc_query_u64(rq, "bid", 0, &bid));
        TRY(rpc_query_u64(rq, "uploads", bid, &plan.key.bid));
        TRY(rpc_query_u64(rq, "size", 0, &plan.size));
        TRY(object_stored_name_check(plan.name));
        plan.key.name = plan.key.bid != bid ? rpc_query(rq, "part") : plan.name;
        if (plan.size == 0 || plan.size > INT64_MAX ||
            (plan.key.bid != bid && plan.key.name.n != UPLOAD_PART_KEY_SIZE))
                return err_new(ERR_MALFORMED, "a streamed write has an invalid size or part");
        TRY(flow__await_caller_epoch(rq, &epoch));
        TRY(flow__peer_bucket(rq->ctx, bid, &s, &plan.bucket));
        if (s->placement.epoch != epoch)
                return err_new(ERR_CONFLICT, "epoch %lu is outdated", (unsigned long)epoch);
        TRY(flow__write_id_open(rq->ctx, s, &plan, &id));
        buf_add_u64(&response, id);
        TRY(buf_err(&response));
        return rpc_reply_bytes(rq, buf_str(&response));
}

static bool is_set(const struct rpc_req *rq, const char *key)
{
        return str_eq(rpc_query(rq, key), STR("1"));
}

static struct err *read_report(struct rpc_req *rq, struct write_report *ret)
{
        uint64_t hlc, node;
        *ret = (struct write_report){ .staged = rpc_query(rq, "staged"),
                                      .cksum = rpc_query(rq, "cksum"),
                                      .encrypted = is_set(rq, "encrypted"),
                                      .options = { .custom_replace = !is_set(rq, "merge"),
                                                   .verify = is_set(rq, "compare") } };
        TRY(rpc_query_u64(rq, "id", 0, &ret->id));
        TRY(rpc_query_u64(rq, "slices", 0, &ret->slices));
        TRY(rpc_query_u64(rq, "if_hlc", 0, &hlc));
        TRY(rpc_query_u64(rq, "if_node", 0, &node));
        if (is_set(rq, "absent"))
                ret->options.cond.kind = COND_ABSENT;
        if (rpc_query(rq, "if_hlc").n > 0)
                ret->options.cond =
                        (struct obj_cond){ .kind = COND_STAMP, .stamp = { hlc, (uint32_t)node } };
        if (!cksum_type_parse(rpc_query(rq, "cksum_type"), &ret->cksum_type))
                return err_new(ERR_MALFORMED, "a streamed write has an unknown type of checksum");
        return http_req_read_all(rq->http, CUSTOM_BYTES_MAX, &ret->options.custom);
}

static struct err *do_commit(struct rpc_req *rq)
{
        AUTO_BUF struct buf response = BUF_INIT;
        struct write_report r;
        struct change_cause cause;
        TRY(read_report(rq, &r));
        TRY(flow__peer_read_cause(rq, &cause));
        if (cluster_id_is_gateway(
                    rq->peer_id)) /* no epoch tells that it has died, or has given up waiting */
                cause.client = rq->http;
        CAUSE_SCOPE(cause);
        TRY(flow__again_if_unstored(flow__write_id_commit(rq->ctx, &r, rq->http->arena)));
        if (r.meta.size == 0) /* a part */
                return rpc_reply_bytes(rq, STR(""));
        buf_addc(&response, r.same ? '\1' : '\0');
        parcel_encode(&(struct parcel){ .name = STR("-"), .no_content = true, .meta = r.meta },
                      &response);
        TRY(buf_err(&response));
        return rpc_reply_bytes(rq, buf_str(&response));
}

/* They wait for the PEER workers of other targets, so they need another class. */
const struct rpc_route flow__write_id_routes[] = {
        { .method = "PUT", .path = "/data/stream/open", .cls = POOL_DATA, .handle = do_open },
        { .method = "PUT", .path = "/data/stream/commit", .cls = POOL_DATA, .handle = do_commit },
        { .method = NULL },
};
