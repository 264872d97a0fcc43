/* store/memory_share.h: another cache that counts against the limit of the object cache. Any thread. */
#ifndef ORLOP_STORE_MEMORY_SHARE_H
#define ORLOP_STORE_MEMORY_SHARE_H

#include <stddef.h>

struct store;

/* Sets that cache's limit, and returns the bytes that it uses. */
typedef size_t store_resize_fn(void *arg, size_t limit);
/* Calls `resize` now, and every few seconds. The object cache shrinks by what the other one uses.
 * Null ends the calls. */
void store_share_memory(struct store *s, store_resize_fn *resize, void *arg);

#endif
