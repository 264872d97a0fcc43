/* flow/write/writer.c: see writer.h.
 *
 * The first attempt receives the body, into a stream or a local put. Every further attempt reads
 * it from body.h, in the loop of repeat(). */
#include "flow/write/writer.h"

#include "base/log_limit.h"
#include "cluster/gateway.h"
#include "flow/cloud/forward.h"
#include "flow/own/begin.h"
#include "flow/own/limits.h"
#include "flow/write/commit.h"
#include "flow/write/stream.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "s3/seal.h"
#include "store/put_direct.h"
#include "store/put_hold.h"
#include "store/unstored.h"

#define REPEAT_PAUSE_NS (20 * NS_PER_MS)

/* ---- the steps ---- */

static void move(struct flow_writer *w, enum writer_step to)
{
        enum { ENDS = 1 << WRITER_ABANDONED | 1 << WRITER_DONE };
        static const unsigned allowed[] = {
                [WRITER_RECEIVING] = 1 << WRITER_PLACED | ENDS,
                [WRITER_PLACED] = 1 << WRITER_REQUESTED | 1 << WRITER_ABANDONED,
                [WRITER_REQUESTED] = ENDS,
                [WRITER_ABANDONED] = 1 << WRITER_RECEIVING,
                [WRITER_DONE] = 0,
        };
        ASSERT(allowed[w->step] & 1u << to);
        w->step = to;
}

/* Returns the attempt's error. */
static struct err *end_attempt(struct flow_writer *w, struct commit_outcome o)
{
        ASSERT((o.result == WRITE_COMMITTED) == (o.err == NULL));
        ASSERT(w->step == WRITER_REQUESTED ||
               (o.result != WRITE_COMMITTED && o.result != WRITE_UNKNOWN));
        move(w, o.result == WRITE_NOTHING_STORED ? WRITER_ABANDONED : WRITER_DONE);
        return o.err;
}

static struct commit_outcome refused(struct err *e)
{
        return (struct commit_outcome){ WRITE_REFUSED, e };
}

static struct commit_outcome nothing_stored(struct err *e)
{
        return (struct commit_outcome){ WRITE_NOTHING_STORED, e };
}

/* ---- the begin ---- */

struct write_plan flow__writer_plan(struct node *n, const struct bucket *b, enum write_kind kind,
                                    int64_t size)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return flow__write_plan(&(struct write_facts){
                .kind = kind,
                .size = size,
                .small_max = flow__small_max(n),
                .targets = s->placement.n,
                .is_proxy = (n->store == NULL || s->target == NULL) && !snapshot_is_gateway(s),
                .is_redundant = b->props.redundancy > 1,
                .is_sliced = b->props.data_slices > 0,
                .is_cloud = !flow__commits_in_place(b),
                .is_fast = b->props.fast,
        });
}

bool flow_can_stream(struct node *n, const struct bucket *b, int64_t size)
{
        return flow__writer_plan(n, b, WRITE_OBJECT, size).streams;
}

bool flow_can_resend(const struct bucket *b, uint64_t size)
{
        return size > 0 && flow__commits_in_place(b);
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

/* A failure is only counted. The owner's local put then waits for a failover, or finds the reason
 * for a refusal. */
static bool begin_stream(struct flow_writer *w)
{
        bool has_slot = flow__stream_slot_take(w->node);
        AUTO_ERR struct err *e = has_slot
                                         ? flow__write_stream_open(w->node, &w->subject, &w->stream)
                                         : err_static(ERR_BUSY);
        stat_add(&w->node->stats, counter_of_begin(err_code(e)), 1);
        if (e == NULL)
                flow__body_keep_stream(&w->body, w->stream);
        else if (has_slot)
                flow__stream_slot_give(w->node);
        return e == NULL;
}

struct err *flow__writer_begin(struct flow_writer *w, struct node *n, const struct bucket *b,
                               const struct write_subject *subject, const struct write_plan *plan)
{
        struct str name = subject->object.name;
        ASSERT(subject->object.bid == b->bid);
        *w = (struct flow_writer){ .node = n, .subject = *subject, .repeat = plan->repeat };
        if (plan->streams) {
                if (begin_stream(w))
                        return NULL;
                TRY(flow__check_owner(n, b, name));
        }
        if (subject->size > 0 && !subject->moves) /* else a client sends much for nothing */
                TRY(flow__room_check(n, b, name, (uint64_t)subject->size));
        TRY(flow__object_err(flow__store_put_begin(n, &subject->key, subject->size, &w->put), b,
                             name));
        flow__guard_background_put(w->put);
        store_put_set_direct(w->put, plan->is_direct);
        if (plan->memory_max > 0)
                store_put_buffer(w->put, s3_sealed_size(plan->memory_max));
        return NULL;
}

/* ---- receiving ---- */

struct put *flow__writer_copy(const struct flow_writer *w)
{
        return w->stream != NULL ? w->stream->chain.put : w->put;
}

struct lent flow__writer_lend(struct flow_writer *w)
{
        struct put *copy = flow__writer_copy(w);
        return copy != NULL ? store_put_lend(copy) : flow_held_body_lend(&w->body.held);
}

static bool has_lost_copy(const struct flow_writer *w)
{
        return flow__body_place(&w->body) == BODY_AT_HOLDERS;
}

struct err *flow__writer_write(void *writer, const void *p, size_t n)
{
        struct flow_writer *w = writer;
        ASSERT(w->step == WRITER_RECEIVING);
        if (w->stream == NULL)
                return store_put_write(w->put, p, n);
        flow_held_body_add(&w->body.held, p, n);
        struct err *e = flow__write_stream_add(w->stream, p, n, flow__body_is_here(&w->body));
        if (e == NULL || !has_lost_copy(w) || !flow__write_stream_drop_copy(w->stream))
                return e;
        log_err_limited(LOG_INFO, "flow", e, "a write continues at its other holders");
        return NULL;
}

/* ---- one attempt ---- */

/* A client that has stopped waiting may have written again, and this write must not follow that
 * one. Only this node can tell, so it checks before each attempt that another node may commit. */
static struct err *check_awaited(const struct flow_writer *w)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(w->node->cluster);
        return flow__check_fence(w->node, s);
}

static struct commit_outcome commit_put(struct flow_writer *w, struct write_record *r,
                                        struct arena *a)
{
        struct put *put = w->put;
        w->put = NULL;
        w->subject.size = (int64_t)store_put_size(put);
        if (w->repeat != REPEAT_NEVER)
                flow__body_keep_put(&w->body, put);
        move(w, WRITER_PLACED);
        move(w, WRITER_REQUESTED);
        return flow__write_commit_put(w->node, &w->subject, put, r, a);
}

static struct commit_outcome commit_stream(struct flow_writer *w, struct write_stream *x,
                                           struct write_record *r, struct arena *a)
{
        bool is_first = x == w->stream;
        struct err *e = flow__write_stream_end(x, !is_first || flow__body_is_here(&w->body), r, a);
        if (e != NULL)
                return e->code == ERR_NOT_OWNER ? nothing_stored(e) : refused(e);
        move(w, WRITER_PLACED);
        if (flow__write_stream_has_lost_owner(x) ||
            (is_first && flow__write_stream_is_at_owner(x) && has_lost_copy(w))) {
                flow__write_stream_abandon(x);
                return nothing_stored(err_static(ERR_NOT_OWNER));
        }
        move(w, WRITER_REQUESTED);
        return flow__write_stream_commit(x, r, a);
}

static struct commit_outcome first_attempt(struct flow_writer *w, struct write_record *r,
                                           struct arena *a)
{
        if (w->stream == NULL)
                return commit_put(w, r, a);
        if (w->stream->written != w->stream->size)
                return refused(err_new(ERR_INVALID, "the data is shorter than announced"));
        bool only_here = w->repeat == REPEAT_NEVER; /* the call could not carry its options */
        if (only_here && !flow__write_stream_is_at_owner(w->stream))
                return nothing_stored(err_static(ERR_NOT_OWNER));
        struct err *e = only_here ? NULL : check_awaited(w);
        return e != NULL ? refused(e) : commit_stream(w, w->stream, r, a);
}

/* If this owner fails too, the attempt ends at once. */
static struct err *to_stream(void *stream, const void *p, size_t n)
{
        return flow__write_stream_add(stream, p, n, false);
}

static struct commit_outcome failed_to_send(struct err *e)
{
        if (e->code == ERR_NOT_OWNER || e->code == ERR_UNAVAILABLE || e->code == ERR_CONFLICT)
                return nothing_stored(e);
        return refused(e->code == ERR_IO ? store_unstored(e) : e);
}

static struct commit_outcome stream_again(struct flow_writer *w, const struct flow_source *body,
                                          struct write_record *r, struct arena *a)
{
        struct write_stream *x;
        struct err *e = flow__write_stream_open(w->node, &w->subject, &x);
        if (e != NULL)
                return failed_to_send(e);
        e = flow__source_each(body, to_stream, x);
        struct commit_outcome o = e != NULL ? failed_to_send(e) : commit_stream(w, x, r, a);
        flow__write_stream_free(x);
        return o;
}

/* One call carries both the data and the request to commit it. */
static struct commit_outcome forward(struct flow_writer *w, const struct flow_source *body,
                                     struct write_record *r, struct arena *a)
{
        r->meta = (struct obj_meta){ .cksum_type = r->cksum_type, .cksum = str_arena(a, r->cksum) };
        move(w, WRITER_PLACED);
        move(w, WRITER_REQUESTED);
        return flow__commit_outcome(flow__cloud_forward(w->node, r->bucket, w->subject.object.name,
                                                        r->options, body, a, &r->meta));
}

/* ---- the commit ---- */

/* Makes further attempts for as long as nothing is stored and a failover may take. */
static struct err *repeat(struct flow_writer *w, const struct flow_source *body,
                          struct write_record *r, struct arena *a)
{
        struct backoff retry = { .first_ns = REPEAT_PAUSE_NS };
        ASSERT(w->repeat != REPEAT_NEVER && body->size == (uint64_t)w->subject.size);
        for (;;) {
                TRY(check_awaited(w));
                move(w, WRITER_RECEIVING);
                struct err *e =
                        end_attempt(w, w->repeat == REPEAT_FORWARD ? forward(w, body, r, a)
                                                                   : stream_again(w, body, r, a));
                if (w->step == WRITER_DONE)
                        return e;
                if (retry.deadline_ns == 0)
                        retry.deadline_ns = clock_mono_ns() + FLOW_WAIT_NS;
                if (cluster_is_ending(w->node->cluster) || !backoff_retry(&retry, &e))
                        return err_recode(e, ERR_UNAVAILABLE,
                                          "no target has taken over the write: repeat it");
        }
}

/* `e` is the reason why the first attempt has stored nothing. */
static bool can_repeat(const struct flow_writer *w, const struct write_record *r,
                       const struct err *e)
{
        if (flow__body_place(&w->body) == BODY_NOWHERE)
                return false;
        if (w->repeat == REPEAT_FORWARD) /* only a new owner helps, and it has other timestamps */
                return err_code(e) == ERR_NOT_OWNER && r->options.cond.kind != COND_STAMP;
        return w->repeat == REPEAT_STREAM && w->subject.size > 0;
}

struct err *flow__writer_commit(struct flow_writer *w, struct write_record *r, struct arena *a)
{
        struct err *e = end_attempt(w, first_attempt(w, r, a));
        if (w->step == WRITER_ABANDONED && can_repeat(w, r, e)) {
                struct flow_source body;
                err_free(e);
                e = flow__body_open(&w->body, &body);
                if (e == NULL)
                        e = repeat(w, &body, r, a);
        }
        /* A stream is replicated, so it fails with IO only before its record is written. */
        bool is_clients_stream = w->stream != NULL && w->repeat != REPEAT_NEVER;
        return is_clients_stream && err_code(e) == ERR_IO ? store_unstored(e) : e;
}

struct err *flow__writer_take_over(struct node *n, const struct obj_key *object,
                                   const struct flow_source *data, struct write_record *r,
                                   struct arena *a)
{
        struct flow_writer w = {
                .node = n,
                .subject = { .object = *object, .key = *object, .size = (int64_t)data->size },
                .repeat = REPEAT_STREAM,
                .step = WRITER_ABANDONED
        };
        return repeat(&w, data, r, a);
}

void flow__writer_fini(struct flow_writer *w)
{
        ASSERT(w->step != WRITER_PLACED && w->step != WRITER_REQUESTED);
        flow__body_fini(&w->body);
        store_put_abort(w->put);
        if (w->stream == NULL)
                return;
        flow__write_stream_free(w->stream);
        flow__stream_slot_give(w->node);
}
