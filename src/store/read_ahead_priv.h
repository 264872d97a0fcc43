/* store/read_ahead_priv.h (inside store): the length of a reader's next request. Threads: any. */
#ifndef ORLOP_STORE_READ_AHEAD_PRIV_H
#define ORLOP_STORE_READ_AHEAD_PRIV_H

#include "store/cache.h"

/* Where that request ends, for a reader at `offset` that reads up to `end`. The disk has been asked
 * for everything before `from`, which is in the slot s. */
uint64_t read_ahead_next_end(const struct content_slot *s, uint64_t offset, uint64_t from,
                             uint64_t end);

#endif
