/* store/chunk/growth.h (inside store): the space that shared files gain when their disk is emptied. Threads: workers. */
#ifndef ORLOP_STORE_CHUNK_GROWTH_H
#define ORLOP_STORE_CHUNK_GROWTH_H

#include "store/engine.h"

/* The most bytes that the other disks need beyond one copy of each file. A record that cannot be spread needs its files
 * on its own disk. It reads all records of the disk. The caller is not in a set. */
MUST_CHECK struct err *shared_growth(struct mountpath *leaving, uint64_t *ret);

#endif
