/* store/resilver.h: the mark that a resilver is due. The disks keep the mark until store_resilver()
 * has finished, also across a restart. The store sets the mark when a disk fails, and when a store
 * with mirrored buckets opens with other disks than before. Threads: workers. */
#ifndef ORLOP_STORE_RESILVER_H
#define ORLOP_STORE_RESILVER_H

#include "store/store.h"

/* Sets the mark. After an error, the mark is set in memory only. */
MUST_CHECK struct err *store_resilver_request(struct store *s);
/* The number of the latest request, or 0 if no resilver is due. Never blocks. */
uint64_t store_resilver_due(struct store *s);
/* Removes the mark, unless there has been a later request than this one. */
MUST_CHECK struct err *store_resilver_dismiss(struct store *s, uint64_t request);
/* Whether store_mirror() has yet to add copies to objects of this bucket. False while a disk is
 * away and was not declared lost, because its objects cannot get them. */
bool store_mirror_is_due(struct store *s, uint64_t bid);
/* How many copies every object of the bucket is known to have on the disks in service. 0: a disk that is away may have
 * the only copy of some. */
unsigned store_mirror_copies(struct store *s, uint64_t bid);
/* Whether the disks have changed since the last complete resilver. Copies of deleted objects may remain until then. */
bool store_is_mixed(struct store *s);

#endif
