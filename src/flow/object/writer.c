/* flow/object/writer.c: see writer.h. docs/format/layout.md lists the calls. */
#include "flow/object/writer.h"

#include "base/log.h"
#include "cluster/gateway.h"
#include "flow/crypt/plaintext.h"
#include "flow/layout/later.h"
#include "flow/layout/read.h"
#include "flow/layout/write.h"
#include "flow/write/commit.h"
#include "flow/write/held_body.h"
#include "flow/own/gate.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/damage.h"
#include "flow/own/pins.h"
#include "flow/replica/chain.h"
#include "flow/replica/ranges.h"
#include "flow/work.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "s3/seal.h"
#include "store/put_direct.h"
#include "store/put_hold.h"
#include "store/unstored.h"

/* A commit is silent while it waits for a failover, and then stores the data again. */
#define COMMIT_WAIT_S 60
#define COMMIT_BYTES_PER_S (UINT64_C(2) << 20)
#define RESEND_AGAIN_NS (20 * NS_PER_MS)

struct flow_stream {
        struct node *node;
        const struct snapshot *snap; /* its placement gets the data */
        const struct cluster_member *owner;
        struct flow_pin pin;
        struct write_plan plan; /* its bucket is that of `snap`, and its names are in `names` */
        uint64_t size, written;
        struct layout_ref ref;       /* the key's name, and the id */
        struct slice_stream *slices; /* null: the data is stored as copies */
        struct chain chain;
        struct buf holders;        /* the chain's targets */
        struct put *kept;          /* for a new owner: the chain's put, or null */
        struct held_body held;     /* instead, if this node is not a holder */
        struct staged_data staged; /* at other targets, while no commit can use it */
        bool has_slot;
        bool ended;     /* the chain has received the end of the data */
        bool resent;    /* the caller has the data, and can send it once more */
        bool abandoned; /* the data has ended, and its commit will never be requested */
        char names[];
};

static uint64_t unstreamed_max(const struct node *n)
{
        return 8 * flow__small_max(n);
}

void flow__choose_direct(struct node *n, const struct bucket *b, struct put *put)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        bool stays_here =
                flow__commits_in_place(b) && (b->props.redundancy < 2 || s->placement.n < 2);
        store_put_set_direct(put, stays_here && !b->props.fast);
}

void flow__keep_for_resend(struct node *n, const struct bucket *b, struct put *put)
{
        if (b->props.redundancy > 1 && flow__commits_in_place(b))
                store_put_buffer(put, s3_sealed_size(unstreamed_max(n)));
}

bool flow_can_stream(struct node *n, const struct bucket *b, int64_t size)
{
        if (b->props.redundancy < 2 || size <= (int64_t)unstreamed_max(n))
                return false;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        /* A proxy has many clients, and slices would multiply the bytes that leave through its one network card. */
        bool is_writer = (n->store != NULL && s->target != NULL) || snapshot_is_gateway(s);
        return s->placement.n > 1 && is_writer && flow__commits_in_place(b);
}

static bool is_owner(const struct flow_stream *x)
{
        return flow__is_self(x->snap, x->owner->target);
}

static bool has_lost_copy(const struct flow_stream *x)
{
        return x->kept != NULL && !store_put_is_complete(x->kept);
}

static bool keeps_data(const struct flow_stream *x)
{
        return x->kept != NULL ? !has_lost_copy(x) : flow_held_body_exists(&x->held);
}

static struct err *call_owner(const struct flow_stream *x, struct buf *target,
                              struct rpc_request rq, struct buf *response)
{
        struct rpc_peer peer = cluster_peer_of(x->owner);
        bool answered = false;
        TRY(buf_err(target));
        rq.method = "PUT";
        rq.target = buf_str(target);
        rq.ret_answered = &answered;
        struct err *e = rpc_call_with(cluster_rpc(x->node->cluster), &peer, &rq, response);
        if (e == NULL || answered)
                return e;
        return err_recode(e, ERR_UNAVAILABLE,
                          "target %s does not respond, and the write may or may not take effect",
                          x->owner->target);
}

/* ---- the begin ---- */

static struct err *open_remotely(struct flow_stream *x, const struct write_plan *plan)
{
        AUTO_BUF struct buf target = BUF_INIT, response = BUF_INIT;
        AUTO_ARENA struct arena a;
        arena_init(&a, 1024, 0);
        flow__peer_target(&target, "/data/stream/open", plan->bucket->bid, plan->name, &a);
        buf_printf(&target, "&size=%lu&epoch=%lu", (unsigned long)x->size,
                   (unsigned long)x->snap->placement.epoch);
        if (plan->key.bid != plan->bucket->bid) {
                buf_printf(&target, "&uploads=%lu&part=", (unsigned long)plan->key.bid);
                buf_add_percent(&target, plan->key.name, false);
        }
        TRY(call_owner(x, &target,
                       (struct rpc_request){ .deadline_ns = clock_mono_ns() + FLOW_WAIT_NS },
                       &response));
        struct buf_reader in = buf_reader_of(buf_str(&response));
        x->ref.layout = buf_get_u64(&in);
        return in.bad ? err_static(ERR_MALFORMED) : NULL;
}

/* The owner comes first in the chain, and later sends the data to the holders that the chain has not reached.
 * A write outlives its owner if this node keeps the data. */
static struct err *check_owner_has_copy(struct flow_stream *x)
{
        struct err *e = is_owner(x) ? NULL : x->chain.broken;
        if (e == NULL || (e->code == ERR_UNAVAILABLE && (keeps_data(x) || x->resent)))
                return NULL;
        x->chain.broken = NULL;
        return e;
}

static struct err *begin_copies(struct flow_stream *x, const struct bucket *into)
{
        const struct placement *p = &x->snap->placement;
        const struct obj_key key = { into->bid, x->ref.name };
        struct holders h = flow__holders(p, into, snapshot_digest(into, key.name));
        x->chain = (struct chain){ .node = x->node, .ticket = x->ref.layout, .size = x->size };
        if (x->size <= flow__small_max(x->node)) /* the others get it with the record */
                h.n = 1;
        for (unsigned i = 0; i < h.n; i++) {
                if (flow__is_self(x->snap, p->ids[h.at[i]]))
                        TRY(flow__store_put_begin(x->node, &key, (int64_t)x->size, &x->chain.put));
                else
                        buf_printf(&x->holders, "%s,", p->ids[h.at[i]]);
        }
        TRY(buf_err(&x->holders));
        if (x->chain.put != NULL)
                store_put_set_direct(x->chain.put, true);
        flow__chain_connect(&x->chain, &key, buf_str(&x->holders));
        return check_owner_has_copy(x);
}

static struct err *begin(struct flow_stream *x)
{
        const struct write_plan *plan = &x->plan;
        const struct bucket *into = snapshot_bucket_by_id(x->snap, plan->key.bid);
        if (into == NULL || plan->bucket == NULL)
                return err_static(ERR_BUCKET_NOT_FOUND);
        TRY(flow__owner_of(x->snap, into, x->ref.name, &x->owner));
        TRY(is_owner(x) ? flow__write_id_open(x->node, x->snap, plan, &x->ref.layout)
                        : open_remotely(x, plan));
        flow__pin(x->node, &x->pin, x->ref.layout, x->owner);
        if ((x->ref.layout & LAYOUT_SHAPE_MASK) == 0)
                return begin_copies(x, into);
        return flow__slice_stream_begin(x->node, x->snap, into, &x->ref, x->size, &x->slices);
}

static struct flow_stream *stream_new(struct node *n, const struct write_plan *plan)
{
        struct flow_stream *x = malloc(sizeof(*x) + plan->key.name.n + plan->name.n);
        if (x == NULL)
                return NULL;
        *x = (struct flow_stream){
                .node = n, .snap = cluster_pin(n->cluster), .plan = *plan, .size = plan->size
        };
        x->plan.bucket = snapshot_bucket_by_id(x->snap, plan->bucket->bid);
        x->plan.key.name.p = memcpy(x->names, plan->key.name.p, plan->key.name.n);
        x->plan.name.p = memcpy(x->names + plan->key.name.n, plan->name.p, plan->name.n);
        x->ref.name = x->plan.key.name;
        return x;
}

static void keep_copy(struct flow_stream *x)
{
        if (x->chain.put != NULL)
                x->kept = store_put_hold(x->chain.put);
        else
                flow_held_body_init(&x->held, x->node->store, &x->node->memory,
                                    x->node->scratch_dir, x->size, flow_held_buffers());
}

static enum flow_stat counter_of_begin(enum err_code code)
{
        switch (code) {
        case ERR_NONE:
                return STAT_WRITE_DIRECT;
        case ERR_BUSY:
        case ERR_NO_MEMORY:
                return STAT_FALLBACK_BUSY;
        case ERR_NO_SPACE:
        case ERR_QUOTA:
                return STAT_FALLBACK_SPACE;
        case ERR_NOT_OWNER:
        case ERR_CONFLICT:
                return STAT_FALLBACK_PLACEMENT;
        default:
                return STAT_FALLBACK_PEER;
        }
}

struct flow_stream *flow__writer_begin(struct node *n, const struct write_plan *plan)
{
        struct flow_stream *x = stream_new(n, plan);
        if (x == NULL)
                return NULL;
        x->has_slot = flow__stream_slot_take(n);
        AUTO_ERR struct err *e = x->has_slot ? begin(x) : err_static(ERR_BUSY);
        stat_add(&n->stats, counter_of_begin(err_code(e)), 1);
        if (e != NULL) {
                flow__writer_free(x);
                return NULL;
        }
        if (x->slices == NULL)
                keep_copy(x);
        return x;
}

/* ---- the data ---- */

struct put *flow__writer_copy(const struct flow_stream *x)
{
        return x->chain.put;
}

struct lent flow__writer_lend(struct flow_stream *x)
{
        return x->chain.put != NULL ? store_put_lend(x->chain.put) : flow_held_body_lend(&x->held);
}

struct err *flow__writer_write(void *stream, const void *p, size_t n)
{
        struct flow_stream *x = stream;
        if (n > x->size - x->written)
                return err_new(ERR_INVALID, "the data is longer than announced");
        flow_held_body_add(&x->held, p, n);
        x->written += n;
        struct err *e = x->slices != NULL ? flow__slice_stream_write(x->slices, p, n)
                                          : flow__chain_write(&x->chain, p, n);
        if (flow__is_damage(e))
                return store_unstored(e);
        if (e != NULL && has_lost_copy(x) && x->chain.call != NULL) {
                log_err(LOG_INFO, "flow", e, "a write continues at its other holders");
                store_put_abort(x->chain.put);
                x->chain.put = NULL;
                return NULL;
        }
        return e != NULL ? e : check_owner_has_copy(x);
}

static struct err *end_chain(struct flow_stream *x)
{
        struct str unreached = buf_str(&x->holders);
        ASSERT(x->written == x->size && x->slices == NULL);
        if (x->ended)
                return NULL;
        x->ended = true;
        for (unsigned reached = flow__chain_end(&x->chain); reached > 0; reached--)
                (void)str_cut(&unreached, ',');
        x->holders.n -= unreached.n;
        x->staged.node = x->node;
        x->staged.staging = flow__staging_of(x->node, x->ref.layout, buf_str(&x->holders));
        return check_owner_has_copy(x);
}

struct err *flow_stream_read_elsewhere(struct flow_stream *x, struct err *e, sink_fn *sink,
                                       void *arg)
{
        const struct flow_source data = flow__staged_source(&x->staged, x->size);
        err_free(e);
        TRY(end_chain(x));
        return flow__source_each(&data, sink, arg);
}

static struct err *end_copies(struct flow_stream *x, struct write_report *r)
{
        TRY(end_chain(x));
        if (x->chain.put != NULL)
                buf_printf(&x->holders, "%s,", x->snap->target->id);
        TRY(buf_err(&x->holders));
        r->staged = buf_str(&x->holders);
        return flow__chain_keep(&x->chain);
}

/* ---- the commit ---- */

static void encode_report(const struct write_report *r, struct buf *target)
{
        const struct flow_put_options *o = &r->options;
        buf_printf(target, "/data/stream/commit?id=%lu&slices=%lu&staged=", (unsigned long)r->id,
                   (unsigned long)r->slices);
        buf_add_percent(target, r->staged, false);
        buf_printf(target, "&cksum_type=%s&cksum=", cksum_type_name(r->cksum_type));
        buf_add_percent(target, r->cksum, false);
        buf_printf(target, "&encrypted=%d&merge=%d&compare=%d&absent=%d", r->encrypted,
                   !o->custom_replace, o->verify && !o->skip_vc, o->cond.kind == COND_ABSENT);
        if (o->cond.kind == COND_STAMP)
                buf_printf(target, "&if_hlc=%lu&if_node=%u", (unsigned long)o->cond.stamp.hlc,
                           o->cond.stamp.node);
        flow__peer_add_cause(target);
}

static struct err *commit_remotely(struct flow_stream *x, struct write_report *r, struct arena *a)
{
        AUTO_BUF struct buf target = BUF_INIT, response = BUF_INIT;
        struct rpc_request rq = { .body = r->options.custom.n > 0 ? r->options.custom : STR(""),
                                  .at_most_once = true,
                                  .idle_timeout_ns = (COMMIT_WAIT_S +
                                                      (int64_t)(x->size / COMMIT_BYTES_PER_S)) *
                                                     NS_PER_SEC };
        struct parcel result;
        encode_report(r, &target);
        TRY(call_owner(x, &target, rq, &response));
        if (response.n == 0) /* a part */
                return NULL;
        TRY(flow__peer_err(flow__peer_decode(str_skip(buf_str(&response), 1), a, &result),
                           x->owner->target));
        r->same = response.p[0] != 0;
        r->meta = result.meta;
        r->meta.copies = 1;
        r->meta.plaintext = flow_is_encrypted(&r->meta);
        return NULL;
}

static struct err *report(struct flow_stream *x, struct write_report *r, struct arena *a)
{
        if (!is_owner(x))
                return commit_remotely(x, r, a);
        return flow__again_if_unstored(flow__write_id_commit(x->node, r, a));
}

static bool has_lost_owner(const struct flow_stream *x)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(x->node->cluster);
        const struct bucket *into = snapshot_bucket_by_id(x->snap, x->plan.key.bid);
        const struct cluster_node *owner = snapshot_owner_of(s, snapshot_digest(into, x->ref.name));
        if (owner == NULL || strcmp(owner->id, x->owner->target) != 0)
                return true;
        return !is_owner(x) && (x->slices != NULL ? flow__slice_stream_missed(x->slices, x->owner)
                                                  : x->chain.broken != NULL);
}

static void unstage(struct flow_stream *x)
{
        flow__unstage(x->node, &x->staged.staging);
        x->staged.staging.n = 0;
}

/* NOT_OWNER: this stream was not committed, and never will be. */
static struct err *end_and_commit(struct flow_stream *x, struct write_report *r, struct arena *a)
{
        unsigned stored = 0;
        ASSERT(x->written == x->size && !x->abandoned);
        r->id = x->ref.layout;
        r->staged = STR_NONE;
        struct err *e =
                x->slices != NULL ? flow__slice_stream_end(x->slices, &stored) : end_copies(x, r);
        r->slices = stored;
        /* A failure is reported too, as no slices, so that the owner releases those that exist. */
        if (e != NULL)
                return x->slices != NULL ? err_first(e, report(x, r, a)) : e;
        x->abandoned = has_lost_owner(x) || (is_owner(x) && has_lost_copy(x));
        e = x->abandoned ? err_static(ERR_NOT_OWNER) : report(x, r, a);
        if (err_code(e) == ERR_NOT_OWNER)
                store_put_abort(flow__staged_take(x->node, r->id));
        else
                x->staged.staging.n = 0; /* only the owner releases it now */
        return e;
}

/* ---- a new owner ---- */

/* NOT_OWNER: try again. */
static struct err *send_once(struct flow_stream *x, const struct flow_source *data,
                             struct write_report *r, struct arena *a)
{
        struct err *e = begin(x);
        if (e == NULL)
                e = flow__source_each(data, flow__writer_write, x);
        if (err_code(e) == ERR_UNAVAILABLE || err_code(e) == ERR_CONFLICT)
                return err_recode(e, ERR_NOT_OWNER, "a target is not ready");
        if (e != NULL)
                return e->code == ERR_IO ? store_unstored(e) : e;
        x->resent = true;
        return end_and_commit(x, r, a);
}

bool flow_can_resend(const struct bucket *b, uint64_t size)
{
        return size > 0 && flow__commits_in_place(b);
}

struct err *flow__resend_if_unstored(const struct bucket *b, const struct put *kept, struct err *e)
{
        bool can = kept != NULL && store_put_is_complete(kept) &&
                   flow_can_resend(b, store_put_size(kept));
        return can ? flow__again_if_unstored(e) : e;
}

struct err *flow__writer_resend(struct node *n, const struct write_plan *plan,
                                const struct flow_source *data, struct write_report *r,
                                struct arena *a)
{
        struct backoff retry = { .first_ns = RESEND_AGAIN_NS };
        ASSERT(data->size == plan->size);
        for (;;) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
                TRY(flow__check_fence(n, s));
                struct flow_stream *x = stream_new(n, plan);
                struct err *e = x != NULL ? send_once(x, data, r, a) : err_static(ERR_NO_MEMORY);
                flow__writer_free(x);
                if (err_code(e) != ERR_NOT_OWNER)
                        return e;
                if (retry.deadline_ns == 0)
                        retry.deadline_ns = clock_mono_ns() + FLOW_WAIT_NS;
                if (cluster_is_ending(n->cluster) || !backoff_retry(&retry, &e))
                        return err_recode(e, ERR_UNAVAILABLE,
                                          "no target has taken over the write: repeat it");
        }
}

static struct err *resend_slices(struct flow_stream *x, struct write_report *r, struct arena *a)
{
        struct flow_source data;
        struct err *e = flow__slices_source(x->node, x->plan.key.bid, &x->ref, x->size, &data);
        if (e == NULL)
                e = flow__writer_resend(x->node, &x->plan, &data, r, a);
        flow_reader_close(data.reader);
        return e;
}

/* This node's disk has lost its copy. */
static struct err *resend_staged(struct flow_stream *x, struct write_report *r, struct arena *a)
{
        const struct flow_source data = flow__staged_source(&x->staged, x->size);
        store_put_abort(x->kept); /* the disk can then leave service */
        x->kept = NULL;
        return flow__writer_resend(x->node, &x->plan, &data, r, a);
}

static struct err *resend_kept(struct flow_stream *x, struct write_report *r, struct arena *a)
{
        const struct flow_source data =
                x->kept != NULL ? flow__put_source(x->kept) : flow_held_body_source(&x->held);
        unstage(x);
        return flow__writer_resend(x->node, &x->plan, &data, r, a);
}

struct err *flow__writer_commit(struct flow_stream *x, struct write_report *r, struct arena *a)
{
        if (x->written != x->size)
                return err_new(ERR_INVALID, "the data is shorter than announced");
        const struct change_cause cause = flow_cause();
        TRY(flow_check_awaited_now(x->node, cause.client, cause.map));
        struct err *e = end_and_commit(x, r, a);
        if (err_code(e) == ERR_NOT_OWNER &&
            (x->slices != NULL || keeps_data(x) || has_lost_copy(x))) {
                err_free(e);
                e = (x->slices != NULL ? resend_slices
                     : keeps_data(x)   ? resend_kept
                                       : resend_staged)(x, r, a);
        }
        return err_code(e) == ERR_IO ? store_unstored(e) : e;
}

struct err *flow__writer_commit_here(struct flow_stream *x, struct write_report *r, struct arena *a)
{
        if (x->written != x->size)
                return err_new(ERR_INVALID, "the data is shorter than announced");
        return is_owner(x) ? end_and_commit(x, r, a) : err_static(ERR_NOT_OWNER);
}

void flow__writer_free(struct flow_stream *x)
{
        if (x == NULL)
                return;
        if (x->abandoned && x->slices != NULL)
                flow__release_later(x->node, x->plan.key.bid, &x->ref);
        if (x->staged.staging.n > 0)
                unstage(x);
        flow__slice_stream_free(x->slices);
        store_put_abort(x->kept);
        flow_held_body_fini(&x->held);
        flow__chain_fini(&x->chain);
        flow__unpin(x->node, &x->pin);
        if (x->has_slot)
                flow__stream_slot_give(x->node);
        cluster_unpin(x->snap);
        buf_fini(&x->holders);
        free(x);
}
