/* flow/batch/batch.c: see batch.h.
 *
 * Finding goes in rounds: owners are asked by the newest map; what has another owner by then, or must first be settled
 * there, is asked for again in the next round, until the deadline. A stream that breaks off is replaced in the same way:
 * what it still owed is found again, and goes on where it stopped if it is the same version. */
#define LOG_FOLDER "flow"
#include "flow/batch/batch_priv.h"

#include "base/log_limit.h"
#include "os/clock.h"
#include "os/stop.h"
#include "os/thread.h"

#define ROOM_LEFT ((size_t)16 * 1024) /* parts are full with less */
#define READ_AT_ONCE ((uint64_t)4 << 20)
#define ROUND_NS (50 * NS_PER_MS) /* before a target that did not answer is asked again */
#define LONG_BATCH 4096u
#define LONG_BATCH_PATIENCE_NS NS_PER_SEC /* for memory at another target, whose own long batch may wait for ours */
#define CORRUPT_ROUNDS 3u /* more than one, because a file that was just replaced also counts as corrupt */

static bool any_is(const struct flow_batch *b, unsigned from, enum batch_state state)
{
        for (unsigned i = from; i < b->count; i++)
                if (b->entries[i].state == state)
                        return true;
        return false;
}

static bool owns_all(const struct snapshot *s)
{
        return s->placement.n == 1 && s->target && strcmp(s->placement.ids[0], s->target->id) == 0;
}

/* Finds everything from an item on that is not known yet. */
static struct err *find(struct flow_batch *b, unsigned from, bool opening)
{
        int64_t begun = clock_mono_ns(), deadline = begun + b->o.wait_ns;
        int64_t memory_deadline = opening && b->count > LONG_BATCH ? begun + LONG_BATCH_PATIENCE_NS : deadline;
        for (unsigned corruptions = 0;;) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(b->node->cluster);
                AUTO_ERR struct err *failed = NULL;
                b->has_other_source = false;
                if (!b->o.here && !owns_all(s)) {
                        TRY(flow__batch_ask_owners(b, s, from, &failed));
                        b->work.waited_ns += clock_mono_ns() - begun;
                } else {
                        flow__batch_find_here(b, s, from);
                }
                bool unknown = any_is(b, from, BATCH_UNKNOWN);
                if (!unknown && !any_is(b, from, BATCH_UNSETTLED))
                        return NULL;
                begun = clock_mono_ns();
                /* A target that is down may return with an intact copy. */
                bool corrupt = err_code(failed) == ERR_CORRUPT && !snapshot_misses_target(s);
                corruptions += corrupt;
                if (corruptions == CORRUPT_ROUNDS || begun >= deadline || stop_requested() ||
                    (err_code(failed) == ERR_OVERLOAD && begun >= memory_deadline)) {
                        struct err *e = failed;
                        failed = NULL;
                        if (corrupt)
                                return e;
                        return e ? err_recode(e, ERR_UNAVAILABLE, "some objects of the batch are unavailable at the moment") :
                                   err_new(ERR_UNAVAILABLE, "the cluster's targets are changing");
                }
                if (!unknown || b->has_other_source)
                        continue; /* it is known whom to ask */
                clock_sleep_ns(MIN(ROUND_NS, deadline - begun));
                err_free(cluster_sync(b->node->cluster, MIN(deadline, begun + NS_PER_SEC)));
        }
}

struct err *flow_batch_open(struct node *n, const struct flow_batch_item *items, unsigned count,
                            const struct flow_batch_options *o, struct flow_batch **ret)
{
        ASSERT_MAY_BLOCK();
        if (count > FLOW_BATCH_MAX)
                return err_new(ERR_TOO_LARGE, "a batch of %u items (at most %u)", count, FLOW_BATCH_MAX);
        struct flow_batch *b = calloc(1, sizeof(*b));
        if (!b)
                return err_static(ERR_NO_MEMORY);
        b->node = n;
        b->items = items;
        b->count = count;
        b->o = *o;
        arena_init(&b->scratch, 4096, 0);
        arena_init(&b->records, 4096, 0);
        b->entries = calloc(count, sizeof(*b->entries));
        struct err *e = b->entries ? find(b, 0, true) : err_static(ERR_NO_MEMORY);
        if (e) {
                flow_batch_close(b);
                return e;
        }
        *ret = b;
        return NULL;
}

void flow_batch_close(struct flow_batch *b)
{
        if (!b)
                return;
        for (unsigned i = b->released; b->entries && i < b->count; i++)
                flow__batch_release(b, &b->entries[i]);
        for (unsigned i = 0; b->entries && i < b->count; i++) {
                err_free(b->entries[i].err);
                if (b->entries[i].failed_copy)
                        content_unref(b->entries[i].failed_copy);
        }
        while (b->streams) {
                b->streams->n = 1;
                flow__batch_stream_done(b, b->streams);
        }
        flow__batch_shard_end(b);
        flow__batch_window_end(b);
        flow_spool_free(b->changed);
        arena_fini(&b->scratch);
        arena_fini(&b->records);
        free(b->entries);
        free(b);
}

const struct err *flow_batch_err(const struct flow_batch *b, unsigned i)
{
        return b->entries[i].err;
}

uint64_t flow_batch_size(const struct flow_batch *b, unsigned i)
{
        return b->entries[i].err || b->entries[i].omitted ? 0 : b->entries[i].size;
}

int64_t flow_batch_mtime_ns(const struct flow_batch *b, unsigned i)
{
        return b->entries[i].mtime_ns;
}

uint64_t flow_batch_omitted(const struct flow_batch *b, unsigned i)
{
        return b->entries[i].omitted ? b->entries[i].size : 0;
}

size_t flow_batch_held(const struct flow_batch *b)
{
        return b->held_bytes;
}

struct flow_batch_work flow_batch_work(const struct flow_batch *b)
{
        return b->work;
}

/* ---- taking ---- */

static struct err *find_again(struct flow_batch *b)
{
        TRY(find(b, b->cur, false));
        if (b->entries[b->cur].stream)
                b->entries[b->cur].stream->skip = b->at;
        for (unsigned i = b->cur; i < b->count; i++) /* what was promised must be there */
                if (b->entries[i].err && b->entries[i].promised)
                        return err_new(ERR_CONFLICT, "item %u of the batch is gone: %s", i, b->entries[i].err->msg);
        return NULL;
}

/* A stream broke off: what it owed is found again. */
static struct err *replace_stream(struct flow_batch *b, struct err *e)
{
        struct batch_stream *s = b->entries[b->cur].stream;
        if (b->work.again >= b->o.again)
                return e;
        b->work.again++;
        log_err_limited(LOG_WARN, LOG_FOLDER, e, "batch: retrying the request to %s", s->peer.id);
        for (unsigned i = b->cur; i < b->count; i++) {
                struct batch_entry *x = &b->entries[i];
                if (x->stream != s)
                        continue;
                flow__batch_stream_done(b, s);
                x->stream = NULL;
                x->state = BATCH_UNKNOWN;
        }
        return find_again(b);
}

/* This target has failed to read an item that it offered to read, so the owner sends the rest. Parts that have not
 * left yet may refer to the local copy, which therefore stays open. */
static struct err *withdraw_offer(struct flow_batch *b, struct err *e)
{
        struct batch_entry *x = &b->entries[b->cur];
        log_err_limited(LOG_INFO, LOG_FOLDER, e, "batch: requesting an item from its owner");
        x->failed_copy = x->content ? content_ref(x->content) : NULL;
        flow__batch_release(b, x);
        x->place.object_size = 0;
        x->offer_failed = true;
        x->state = BATCH_UNKNOWN;
        return find_again(b);
}

struct err *flow__batch_note(struct batch_entry *x, uint64_t size, struct stamp stamp)
{
        if (x->promised && (size != x->size || stamp_cmp(stamp, x->stamp) != 0))
                return err_new(ERR_CONFLICT, "the object has been replaced meanwhile");
        x->promised = true;
        x->state = BATCH_FOUND;
        x->size = size;
        x->stamp = stamp;
        return NULL;
}

const struct flow_open_options *flow__batch_how(const struct batch_entry *x)
{
        static const struct flow_open_options owned = { .place = FLOW_AT_HOLDER },
                                              alone = { .place = FLOW_ALONE },
                                              again = { .place = FLOW_AT_HOLDER, .anywhere = true };
        if (!x->alone)
                return &owned;
        return x->state == BATCH_FOUND ? &again : &alone; /* a promised item is read also if this node cannot answer any more */
}

void flow__batch_fail(struct batch_entry *x, struct err *e)
{
        err_free(x->err);
        x->err = e;
        x->state = BATCH_FAILED;
}

static struct err *take(struct flow_batch *b, struct flow_parts *to, uint64_t *ret_n)
{
        struct batch_entry *x = &b->entries[b->cur];
        if (b->changed)
                return flow__batch_take_changed(b, to, ret_n);
        if (x->place.object_size > 0) {
                uint64_t before = to->bytes;
                struct err *e = flow__batch_take_here(b, to, ret_n);
                if (!e || to->bytes != before)
                        return e;
                TRY(withdraw_offer(b, e));
        }
        while (x->stream) {
                struct err *e = flow__batch_take_stream(b, to, ret_n);
                if (!e)
                        return NULL;
                TRY(replace_stream(b, e));
        }
        return flow__batch_take_here(b, to, ret_n);
}

struct err *flow_batch_take(struct flow_batch *b, struct flow_parts *to, bool *ret_end)
{
        while (b->entries[b->cur].err)
                b->cur++;
        struct batch_entry *x = &b->entries[b->cur];
        uint64_t n = 0;
        if (x->omitted || (b->o.here && x->place.object_size > 0)) /* the client or the asking target reads it */
                b->at = x->size;
        if (b->at < x->size) {
                TRY(take(b, to, &n));
                if (n == 0)
                        return err_static(ERR_NO_MEMORY);
        }
        b->at += n;
        *ret_end = b->at == x->size;
        if (!*ret_end)
                return NULL;
        if (x->stream)
                flow__batch_stream_done(b, x->stream);
        x->stream = NULL;
        b->cur++;
        b->at = 0;
        return NULL;
}

void flow_batch_sent(struct flow_batch *b)
{
        for (; b->released < b->cur; b->released++)
                flow__batch_release(b, &b->entries[b->released]);
        arena_reset(&b->scratch);
}

/* ---- parts ---- */

void flow_parts_clear(struct flow_parts *p)
{
        p->n = 0;
        p->bytes = p->read = 0;
        p->used = 0;
        p->must_leave = false;
}

bool flow_parts_full(const struct flow_parts *p)
{
        return p->n + 1 >= FLOW_PARTS_MAX || p->used > FLOW_PARTS_ROOM - ROOM_LEFT ||
               p->read >= READ_AT_ONCE || p->must_leave;
}

void flow_parts_fini(struct flow_parts *p)
{
        free(p->room);
        p->room = NULL;
        flow_parts_clear(p);
}

char *flow_parts_reserve(struct flow_parts *p, size_t n)
{
        if (!p->room)
                p->room = malloc(FLOW_PARTS_ROOM);
        return p->room && p->n < FLOW_PARTS_MAX && n <= FLOW_PARTS_ROOM - p->used ? p->room + p->used : NULL;
}

void flow_parts_commit(struct flow_parts *p, size_t n)
{
        p->list[p->n++] = (struct body_part){ -1, 0, (int64_t)n, p->room + p->used };
        p->used += n;
        p->bytes += n;
}
