/* store/blocks.h: data that other nodes store, kept in this node's object cache and within its limit.
 *
 * The bytes of a key never change, so nothing is invalidated. A key's name begins with a zero byte, which
 * no object's name does. Threads: workers. */
#ifndef ORLOP_STORE_BLOCKS_H
#define ORLOP_STORE_BLOCKS_H

#include "store/store.h"

/* Copies n bytes of a block, from `offset` on. With n 0, p may be null. False: it is not cached. */
bool store_block_read(struct store *s, const struct obj_key *key, size_t offset, void *p, size_t n);
/* Caches a block if that is possible. Takes `data`, which comes from malloc(). */
void store_block_take(struct store *s, const struct obj_key *key, char *data, size_t size);

#endif
