/* flow/write/body.c: see body.h. */
#include "flow/write/body.h"

#include "flow/layout/read.h"
#include "flow/write/stream.h"
#include "store/put_hold.h"

void flow__body_keep_put(struct write_body *b, struct put *put)
{
        ASSERT(b->put == NULL);
        b->put = store_put_hold(put);
}

void flow__body_keep_stream(struct write_body *b, struct write_stream *x)
{
        struct node *n = x->node;
        ASSERT(b->stream == NULL && x->written == 0);
        b->stream = x;
        if (x->chain.put != NULL)
                flow__body_keep_put(b, x->chain.put);
        else if (x->slices == NULL)
                flow_held_body_init(&b->held, n->store, &n->memory, n->scratch_dir, x->size,
                                    flow_held_buffers());
}

enum body_place flow__body_place(const struct write_body *b)
{
        if (b->put != NULL && store_put_is_complete(b->put))
                return BODY_IN_PUT;
        if (b->stream == NULL)
                return BODY_NOWHERE;
        if (b->put != NULL)
                return BODY_AT_HOLDERS;
        if (b->stream->slices != NULL)
                return BODY_IN_SLICES;
        return flow_held_body_exists(&b->held) ? BODY_HELD : BODY_NOWHERE;
}

bool flow__body_is_here(const struct write_body *b)
{
        enum body_place place = flow__body_place(b);
        return place == BODY_IN_PUT || place == BODY_HELD;
}

struct err *flow__body_open(struct write_body *b, struct flow_source *ret)
{
        struct write_stream *x = b->stream;
        enum body_place place = flow__body_place(b);
        ASSERT(place != BODY_NOWHERE && b->slices.ops == NULL);
        if (place == BODY_IN_SLICES) {
                struct err *e =
                        flow__slices_source(x->node, x->subject->key.bid, &x->ref, x->size, ret);
                b->slices = ret->reader;
                return e;
        }
        if (place == BODY_AT_HOLDERS) {
                store_put_abort(b->put); /* the disk can then leave service */
                b->put = NULL;
                *ret = flow__staged_source(&x->staged, x->size);
                return NULL;
        }
        if (x != NULL)
                flow__write_stream_unstage(x);
        *ret = place == BODY_IN_PUT ? flow__put_source(b->put) : flow_held_body_source(&b->held);
        return NULL;
}

void flow__body_fini(struct write_body *b)
{
        flow_reader_close(b->slices);
        store_put_abort(b->put);
        flow_held_body_fini(&b->held);
}
