/* store/copies.h: the disks that have the mirror copies of an object. Threads: workers. */
#ifndef ORLOP_STORE_COPIES_H
#define ORLOP_STORE_COPIES_H

#include "store/store.h"

#define STORE_COPY_DISKS_MAX 33u

/* Writes the indexes of the mountpaths on which store_head() has found `m`, in ascending order.
 * Returns their number. */
unsigned store_copy_disks(struct store *s, const struct obj_key *key, const struct obj_meta *m,
                          unsigned ret[static STORE_COPY_DISKS_MAX]);

#endif
