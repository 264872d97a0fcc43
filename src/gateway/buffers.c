/* gateway/buffers.c: see buffers.h. */
#include "gateway/buffers.h"
#include "os/limit.h"

#include <stdlib.h>

#define PAGE 4096u

void gateway__buffers_init(struct buffer_pool *p, size_t memory)
{
        p->limit = memory / BUFFER_SIZE;
        mutex_init(&p->lock, "gateway.buffers", RANK_LEAF);
}

void gateway__buffers_fini(struct buffer_pool *p)
{
        ASSERT(p->used == 0);
        while (p->idle_count > 0)
                free(p->idle[--p->idle_count]);
        mutex_fini(&p->lock);
}

static char *take_below(struct buffer_pool *p, size_t limit)
{
        LOCK_SCOPE(&p->lock);
        if (p->used >= limit)
                return NULL;
        char *buffer =
                p->idle_count > 0 ? p->idle[--p->idle_count] : aligned_alloc(PAGE, BUFFER_SIZE);
        p->used += buffer != NULL;
        return buffer;
}

char *gateway__buffer_take(struct buffer_pool *p)
{
        char *buffer = take_below(p, p->limit);
        if (buffer == NULL)
                limit_reached(LIMIT_GATEWAY_BUFFERS);
        return buffer;
}

char *gateway__buffer_take_spare(struct buffer_pool *p)
{
        return take_below(p, p->limit / 2);
}

size_t gateway__buffers_bytes(struct buffer_pool *p)
{
        LOCK_SCOPE(&p->lock);
        return (p->used + p->idle_count) * BUFFER_SIZE;
}

void gateway__buffer_give(struct buffer_pool *p, char *buffer)
{
        if (buffer == NULL)
                return;
        LOCK_SCOPE(&p->lock);
        p->used--;
        if (p->idle_count < BUFFERS_IDLE_MAX)
                p->idle[p->idle_count++] = buffer;
        else
                free(buffer);
}
