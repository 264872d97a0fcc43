/* store/atime.h: when the time of an object's last read is stored. Threads: any.
 *
 * A read should cause no write. So the time is stored at most once a day, except in buckets that
 * evict by it, where the interval is ten minutes. */
#ifndef ORLOP_STORE_ATIME_H
#define ORLOP_STORE_ATIME_H

#include "os/clock.h"
#include "store/store.h"

#define ATIME_LAG_NS (86400 * NS_PER_SEC)
/* A reported read is stored only if it is this much later than the access time. A mirror copy keeps
 * its old time, so its reads are reported again whenever it is opened. */
#define ATIME_SLACK_NS (3600 * NS_PER_SEC)
#define ATIME_REPORT_NS (ATIME_LAG_NS - ATIME_SLACK_NS)
#define STORE_READS_MAX ((size_t)16 << 20) /* bytes of a list of reads */

/* An entry of a list of reads (docs/format/replica.md). */
struct store_read {
        struct obj_key key;
        int64_t time_ns;
};
/* Appends an entry to a list. */
void store_read_add(struct buf *list, const struct store_read *r);
/* Takes the next entry, whose name is borrowed. False: no entry is left, or in->bad is set. */
bool store_read_next(struct buf_reader *in, struct store_read *ret);
/* Takes the list of the reads that have found an access time older than ATIME_REPORT_NS. The caller
 * frees the list. *ret_lost counts the reads for which it had no room. */
struct buf store_take_reads(struct store *s, uint64_t *ret_lost);
/* Raises the access times of the listed objects that this node has. Workers only. */
MUST_CHECK struct err *store_apply_reads(struct store *s, struct str list);

/* Sets whether a bucket evicts objects by their access times. */
MUST_CHECK struct err *store_bucket_evicts(struct store *s, uint64_t bid, bool evicts);
/* The latest time at which an object with this access time may have been read. It is later only if
 * this process has left reads unrecorded, because the bucket did not evict then. */
int64_t store_latest_read_ns(struct store *s, uint64_t bid, int64_t atime_ns);
/* Inside store: whether a read at this time is worth a write. If not, it counts as unrecorded. */
bool content__atime_is_due(const struct content *c, int64_t atime_ns);
/* Inside store: lists a read for store_take_reads(), unless the read before it was on the same day. */
void content__queue_read(const struct content *c, int64_t before_ns, int64_t now_ns);

#endif
