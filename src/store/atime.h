/* store/atime.h: when the time of an object's last read is stored. Threads: any.
 *
 * A read should cause no write. So the time is stored at most once a day, except in buckets that
 * evict by it, where the interval is ten minutes. */
#ifndef ORLOP_STORE_ATIME_H
#define ORLOP_STORE_ATIME_H

#include "store/store.h"

/* Sets whether a bucket evicts objects by their access times. */
MUST_CHECK struct err *store_bucket_evicts(struct store *s, uint64_t bid, bool evicts);
/* The latest time at which an object with this access time may have been read. It is later only if
 * this process has left reads unrecorded, because the bucket did not evict then. */
int64_t store_latest_read_ns(struct store *s, uint64_t bid, int64_t atime_ns);
/* Inside store: whether a read at this time is worth a write. If not, it counts as unrecorded. */
bool content__atime_is_due(const struct content *c, int64_t atime_ns);

#endif
