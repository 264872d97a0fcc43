/* store/headroom.h: repairs and rebalances leave the last of a disk's room to clients (docs/design/store.md).
 * Threads: workers. */
#ifndef ORLOP_STORE_HEADROOM_H
#define ORLOP_STORE_HEADROOM_H

#include "store/store.h"

#define STORE_HEADROOM_PCT 2

/* Whether a repair was refused for lack of space in the last minute. */
bool store_refuses_moves(struct store *s);
/* The bytes that writers have reserved on all disks, and not written yet. */
uint64_t store_reserved(struct store *s);

#endif
