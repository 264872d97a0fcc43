/* gateway/body.c: see body.h. */
#include "gateway/body.h"

/* Where the next bytes go. A body that is dropped passes through its first buffer. */
static char *find_room(struct kept_body *b, size_t *ret_size)
{
        uint64_t index = b->received / BUFFER_SIZE;
        bool may_keep = gateway__body_is_short(b) || b->rq->body_length < 0;
        if (b->buffers[0] == NULL)
                b->buffers[0] = gateway__buffer_take(b->pool);
        if (index > 0 && !b->dropped && may_keep && index < KEPT_BUFFERS &&
            b->buffers[index] == NULL)
                b->buffers[index] = gateway__buffer_take_spare(b->pool);
        b->dropped = b->dropped || index >= KEPT_BUFFERS || b->buffers[index] == NULL;
        *ret_size = b->dropped ? BUFFER_SIZE : BUFFER_SIZE - b->received % BUFFER_SIZE;
        return b->dropped ? b->buffers[0] : b->buffers[index] + b->received % BUFFER_SIZE;
}

static struct err *receive(struct kept_body *b, struct str *ret)
{
        size_t n;
        char *room = find_room(b, &n);
        if (room == NULL)
                return err_static(ERR_OVERLOAD);
        TRY(http_req_read(b->rq, room, n, &n));
        b->received += n;
        *ret = (struct str){ room, n };
        return NULL;
}

struct err *gateway__body_at(struct kept_body *b, uint64_t offset, struct str *ret)
{
        if (b->rq->body_mem.p != NULL || b->rq->body_length == 0) {
                *ret = str_skip(b->rq->body_mem, offset);
                return NULL;
        }
        if (offset < b->received) {
                ASSERT(!b->dropped && offset % BUFFER_SIZE == 0);
                *ret = (struct str){ b->buffers[offset / BUFFER_SIZE],
                                     (size_t)MIN(b->received - offset, (uint64_t)BUFFER_SIZE) };
                return NULL;
        }
        ASSERT(offset == b->received);
        struct err *e = receive(b, ret);
        b->failed = e != NULL;
        return e;
}

void gateway__body_fini(struct kept_body *b)
{
        for (unsigned i = 0; i < KEPT_BUFFERS; i++) {
                gateway__buffer_give(b->pool, b->buffers[i]);
                b->buffers[i] = NULL;
        }
        b->dropped = true;
}
