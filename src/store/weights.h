/* store/weights.h: the sizes by which objects are placed on nodes and disks. Threads: any that may block. */
#ifndef ORLOP_STORE_WEIGHTS_H
#define ORLOP_STORE_WEIGHTS_H

#include "store/store.h"

/* The total size of the distinct file systems of these directories. Those that cannot be examined count as 0. */
uint64_t store_size_of(const char *const *paths, unsigned n);
/* The same for the disks in service, or 0 while one of them hangs. *ret_digest changes with the set of these disks. */
uint64_t store_working_size(struct store *s, uint64_t *ret_digest);
/* Gives each disk in service its present size as its weight, and returns their total size.
 * *ret_moves: a resilver is due. CONFLICT: a disk has failed. */
MUST_CHECK struct err *store_weigh_disks(struct store *s, uint64_t *ret_size, bool *ret_moves);

#endif
