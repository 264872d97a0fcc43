/* gateway/buffers.h (inside gateway): the buffers through which bodies pass. They are reused,
 * because new pages cost more than the copy into them. Unlike os/bulk.h, the pool retains enough
 * for several uploads, and knows how many are in use. Threads: any. */
#ifndef ORLOP_GATEWAY_BUFFERS_H
#define ORLOP_GATEWAY_BUFFERS_H

#include "os/thread.h"

#define BUFFER_SIZE ((size_t)256 << 10)
#define BUFFERS_IDLE_MAX 1024u

struct buffer_pool {
        size_t limit;      /* of the buffers in use */
        struct mutex lock; /* guards the rest */
        size_t used, idle_count;
        char *idle[BUFFERS_IDLE_MAX];
};

/* The pool must be all zero. */
void gateway__buffers_init(struct buffer_pool *p, size_t memory);
/* After all buffers have come back. */
void gateway__buffers_fini(struct buffer_pool *p);
/* Null: the limit is reached. */
char *gateway__buffer_take(struct buffer_pool *p);
/* The same for a buffer that the caller can do without. Those get only half of the limit. */
char *gateway__buffer_take_spare(struct buffer_pool *p);
/* The bytes of the buffers that are in use or idle. */
size_t gateway__buffers_bytes(struct buffer_pool *p);
/* Null is fine. */
void gateway__buffer_give(struct buffer_pool *p, char *buffer);

#endif
