/* store/headroom.h: repairs and rebalances leave the last of a disk's room to clients (docs/design/store.md).
 * Threads: workers. */
#ifndef ORLOP_STORE_HEADROOM_H
#define ORLOP_STORE_HEADROOM_H

#include "store/store.h"

#define STORE_HEADROOM_PCT 2

/* Precedes the put of data that moves to this node. NO_SPACE, with the numbers. */
MUST_CHECK struct err *store_admit_move(struct store *s, const struct obj_key *key, uint64_t size);
/* Follows the begin of that put. Each of its chunks then goes to a disk that has such room, or is refused. */
void store_put_mark_as_move(struct put *p);
/* Whether either has refused data in the last minute. */
bool store_refuses_moves(struct store *s);

#endif
