/* store/headroom.h: repairs and rebalances leave the last of a disk's room to clients (docs/design/store.md).
 * Threads: workers. */
#ifndef ORLOP_STORE_HEADROOM_H
#define ORLOP_STORE_HEADROOM_H

#include "store/store.h"

#define STORE_HEADROOM_PCT 2

/* Precedes the put of data that moves to this node. NO_SPACE, with the numbers. */
MUST_CHECK struct err *store_admit_move(struct store *s, const struct obj_key *key, uint64_t size);
/* Whether that has refused data in the last minute. */
bool store_refuses_moves(struct store *s);

#endif
