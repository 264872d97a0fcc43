/* flow/write/stream.c: see stream.h. */
#include "flow/write/stream.h"

#include "flow/layout/later.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/damage.h"
#include "flow/write/calls.h"
#include "store/put_direct.h"
#include "store/unstored.h"

bool flow__write_stream_is_at_owner(const struct write_stream *x)
{
        return flow__is_self(x->snap, x->owner->target);
}

/* The owner comes first in the chain. It later sends the data to any holder that the chain has not
 * reached, so only its own failure counts. */
static struct err *check_owner_has_copy(struct write_stream *x, bool can_repeat)
{
        struct err *e = flow__write_stream_is_at_owner(x) ? NULL : x->chain.broken;
        if (e == NULL || (e->code == ERR_UNAVAILABLE && can_repeat))
                return NULL;
        x->chain.broken = NULL;
        return e;
}

static struct err *begin_copies(struct write_stream *x, const struct bucket *into)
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
        if (x->chain.put != NULL) {
                flow__guard_background_put(x->chain.put);
                store_put_set_direct(x->chain.put, true);
        }
        flow__chain_connect(&x->chain, &key, buf_str(&x->holders));
        return check_owner_has_copy(x, false);
}

static struct err *begin(struct write_stream *x)
{
        const struct bucket *into = snapshot_bucket_by_id(x->snap, x->subject->key.bid);
        if (into == NULL || snapshot_bucket_by_id(x->snap, x->subject->object.bid) == NULL)
                return err_static(ERR_BUCKET_NOT_FOUND);
        TRY(flow__owner_of(x->snap, into, x->ref.name, &x->owner));
        if (flow__write_stream_is_at_owner(x))
                TRY(flow__write_id_open(x->node, x->snap, x->subject, &x->ref.layout));
        else
                TRY(flow__call_open(x->node, x->owner, x->snap->placement.epoch, x->subject,
                                    &x->ref.layout));
        x->placed.id = x->ref.layout;
        bool sliced = (x->ref.layout & LAYOUT_SHAPE_MASK) != 0;
        x->pin.home =
                flow__pin_home(x->snap, &x->subject->key, sliced ? layout_width(x->ref.layout) : 0);
        flow__pin(x->node, &x->pin, x->ref.layout, x->owner);
        if (!sliced)
                return begin_copies(x, into);
        return flow__slice_stream_begin(x->node, x->snap, into, &x->ref, x->size, &x->slices);
}

struct err *flow__write_stream_open(struct node *n, const struct write_subject *subject,
                                    struct write_stream **ret)
{
        ASSERT(subject->size > 0);
        struct write_stream *x = malloc(sizeof(*x));
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        *x = (struct write_stream){ .node = n,
                                    .subject = subject,
                                    .snap = cluster_pin(n->cluster),
                                    .size = (uint64_t)subject->size,
                                    .ref.name = subject->key.name };
        struct err *e = begin(x);
        if (e != NULL)
                flow__write_stream_free(x);
        else
                *ret = x;
        return e;
}

struct err *flow__write_stream_add(struct write_stream *x, const void *p, size_t n, bool can_repeat)
{
        ASSERT(x->state == STREAM_OPEN);
        if (n > x->size - x->written)
                return err_new(ERR_INVALID, "the data is longer than announced");
        x->written += n;
        struct err *e = x->slices != NULL ? flow__slice_stream_write(x->slices, p, n)
                                          : flow__chain_write(&x->chain, p, n);
        TRY(flow__is_damage(e) ? store_unstored(e) : e);
        return check_owner_has_copy(x, can_repeat);
}

bool flow__write_stream_drop_copy(struct write_stream *x)
{
        if (x->chain.put == NULL || x->chain.call == NULL)
                return false;
        store_put_abort(x->chain.put);
        x->chain.put = NULL;
        return true;
}

static struct err *end_chain(struct write_stream *x, bool can_repeat)
{
        struct str unreached = buf_str(&x->holders);
        ASSERT(x->written == x->size && x->slices == NULL && x->state == STREAM_OPEN);
        x->state = STREAM_ENDED;
        for (unsigned reached = flow__chain_end(&x->chain); reached > 0; reached--)
                (void)str_cut(&unreached, ',');
        x->holders.n -= unreached.n;
        x->staged.node = x->node;
        x->staged.staging = flow__staging_of(x->node, x->ref.layout, buf_str(&x->holders));
        return check_owner_has_copy(x, can_repeat);
}

static struct err *end_copies(struct write_stream *x, bool can_repeat)
{
        TRY(end_chain(x, can_repeat));
        if (x->chain.put != NULL)
                buf_printf(&x->holders, "%s,", x->snap->target->id);
        TRY(buf_err(&x->holders));
        x->placed.staged = buf_str(&x->holders);
        return flow__chain_keep(&x->chain);
}

static struct err *end_slices(struct write_stream *x, struct write_record *r, struct arena *a)
{
        unsigned stored = 0;
        ASSERT(x->written == x->size && x->state == STREAM_OPEN);
        x->state = STREAM_ENDED;
        struct err *e = flow__slice_stream_end(x->slices, &stored);
        if (e != NULL) /* the owner refuses a commit of no slices, and releases those that exist */
                return err_first(e, flow__write_stream_commit(x, r, a).err);
        x->placed.slices = stored;
        return NULL;
}

struct err *flow__write_stream_end(struct write_stream *x, bool can_repeat, struct write_record *r,
                                   struct arena *a)
{
        return x->slices != NULL ? end_slices(x, r, a) : end_copies(x, can_repeat);
}

bool flow__write_stream_has_lost_owner(const struct write_stream *x)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(x->node->cluster);
        const struct bucket *into = snapshot_bucket_by_id(x->snap, x->subject->key.bid);
        const struct cluster_node *owner = snapshot_owner_of(s, snapshot_digest(into, x->ref.name));
        if (owner == NULL || strcmp(owner->id, x->owner->target) != 0)
                return true;
        if (flow__write_stream_is_at_owner(x))
                return false;
        return x->slices != NULL ? flow__slice_stream_missed(x->slices, x->owner)
                                 : x->chain.broken != NULL;
}

struct commit_outcome flow__write_stream_commit(struct write_stream *x, struct write_record *r,
                                                struct arena *a)
{
        ASSERT(x->state == STREAM_ENDED);
        x->state = STREAM_REQUESTED;
        struct commit_outcome o =
                flow__write_stream_is_at_owner(x)
                        ? flow__write_id_commit(x->node, &x->placed, r, a)
                        : flow__call_commit(x->node, x->owner, x->size, &x->placed, r, a);
        if (o.result == WRITE_NOTHING_STORED)
                store_put_abort(flow__staged_take(x->node, x->placed.id));
        else
                x->staged.staging.n = 0; /* only the owner releases the data now */
        return o;
}

void flow__write_stream_abandon(struct write_stream *x)
{
        ASSERT(x->state == STREAM_ENDED);
        x->state = STREAM_ABANDONED;
        store_put_abort(flow__staged_take(x->node, x->placed.id));
}

void flow__write_stream_unstage(struct write_stream *x)
{
        if (x->staged.staging.n > 0)
                flow__unstage(x->node, &x->staged.staging);
        x->staged.staging.n = 0;
}

void flow__write_stream_free(struct write_stream *x)
{
        if (x == NULL)
                return;
        if (x->state == STREAM_ABANDONED && x->slices != NULL)
                flow__release_later(x->node, x->subject->key.bid, &x->ref);
        flow__write_stream_unstage(x);
        flow__slice_stream_free(x->slices);
        flow__chain_fini(&x->chain);
        flow__unpin(x->node, &x->pin);
        cluster_unpin(x->snap);
        buf_fini(&x->holders);
        free(x);
}
