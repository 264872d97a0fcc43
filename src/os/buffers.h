/* os/buffers.h: a bounded pool of large buffers, which are reused because fresh pages are expensive.
 *
 * Each has LARGE_IO_SIZE bytes, in one huge page if the kernel has one. A caller that gets no buffer
 * uses the page cache, so nobody waits for one. Threads: any. */
#ifndef ORLOP_OS_BUFFERS_H
#define ORLOP_OS_BUFFERS_H

#include "os/large_io.h"

struct buffers;

/* A pool of this size, but of 8 MiB to 8 GiB. It has no buffers yet. Null: out of memory. */
struct buffers *buffers_new(uint64_t bytes);
/* All buffers have been given back. Null is fine. */
void buffers_free(struct buffers *b);
/* A buffer with arbitrary bytes, or null. */
char *buffers_take(struct buffers *b);
/* The same for a caller that needs only a part of a buffer, and has another way. Such callers leave
 * half of the pool to the others, and do not make it grow beyond 32 MiB. */
char *buffers_take_spare(struct buffers *b);
/* Gives one back. Null is fine. */
void buffers_give(struct buffers *b, char *p);
/* The bytes of the buffers that are taken or spare. */
size_t buffers_bytes(struct buffers *b);
/* How many more buffers may be taken. */
unsigned buffers_left(struct buffers *b);
/* How many more buffers may be taken for reading ahead. The last quarter of the pool is excluded. */
unsigned buffers_for_read_ahead(struct buffers *b);
/* How many buffers one of `readers` may have, if it has `own` now. They share what is free in one
 * half of the pool, because a reader that stalls cannot give any back. Each may have two. */
unsigned buffers_share(struct buffers *b, unsigned own, unsigned readers);
/* Unmaps the buffers that were not needed since the last call. Null is fine. */
void buffers_trim(struct buffers *b);

#endif
