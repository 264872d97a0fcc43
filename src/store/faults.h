/* store/faults.h: disks that fail in part. The store detects the faults; the layers above decide what
 * follows, because they know where other copies are (docs/design/disks.md). Threads: workers. */
#ifndef ORLOP_STORE_FAULTS_H
#define ORLOP_STORE_FAULTS_H

#include "store/store.h"

enum disk_fault {
        DISK_SOUND,
        DISK_DAMAGED,  /* a part of its metadata is unreadable */
        DISK_FAILING,  /* it takes no writes after an error, or has failed its test */
        DISK_HUNG,     /* it does not respond */
        DISK_VANISHED, /* its files are gone */
};
/* The fault of the mountpath with this index. DISK_SOUND if it is out of service or does not exist. Never blocks. */
enum disk_fault store_mountpath_fault(struct store *s, unsigned index);
/* Describes a fault, such as "not responding". */
const char *store_fault_text(enum disk_fault fault);
/* Whether a disk in service has failed or has damaged metadata, also if that was found just now. */
bool store_disk_is_failing(struct store *s);
/* Whether a disk hangs, in service or not. Never blocks. */
bool store_disk_hangs(struct store *s);
/* The same for the disk at this path, which may have been detached. */
bool store_mountpath_hangs(struct store *s, const char *path);
/* Records the result of a test of a disk that stays in service. */
void store_mountpath_tested(struct store *s, const char *path, bool passed);
/* As store_mountpath_fail() for a disk that hangs. Waiting commits end with UNAVAILABLE, and may still reach the
 * disk. BUSY: that is not possible now, as when a request waits for the disk inside the kernel. */
MUST_CHECK struct err *store_mountpath_abandon(struct store *s, unsigned index);
/* Says that the caller holds a key's write lock, or a scarce worker, while it writes this data. The writes then end with
 * UNAVAILABLE if the disk hangs, at the cost of a copy. After a failed write, the put must be aborted. */
void store_put_under_lock(struct put *p);
/* Writes the buffered data, which store_put_read() would otherwise write without a time limit. UNAVAILABLE if the disk
 * hangs. After an error, the put must be aborted. */
MUST_CHECK struct err *store_put_flush(struct put *p);
/* Whether the put's disk was taken out for a hang. That disk cannot return before the put has ended. Never blocks. */
bool store_put_disk_has_left(const struct put *p);
/* Enables the abandoned disks that respond again, and repeats failed tries after a pause. Returns whether there was one. */
bool store_mountpaths_resume(struct store *s);
/* Whether this disk has failed or is missing, so that its objects cannot be moved. */
bool store_mountpath_has_failed(struct store *s, const char *path);
/* Whether the disk with this index is out of service but not detached, and the store has closed it. Any index is allowed. */
bool store_mountpath_is_released(struct store *s, unsigned index);
/* Declares the disks lost that are away, if store_losses_mended() has covered them. The caller knows that no
 * bucket has only one copy. */
MUST_CHECK struct err *store_retire_rebuilt(struct store *s);
/* While this is set, store_lacks() reports a disk that is away although its loss was repaired: that repair did not
 * cover a bucket that is replicated now. */
void store_set_needs_away(struct store *s, bool needed);
/* Sets whether every read of a bucket's data files is verified, also from the page cache. */
MUST_CHECK struct err *store_bucket_verifies(struct store *s, uint64_t bid, bool verifies);
/* Sets whether a bucket is a cache that fetches missing objects again. An object that may be on a disk that is away is
 * then NOT_FOUND, and its delete leaves a tombstone. Listings still fail. */
MUST_CHECK struct err *store_bucket_refetches(struct store *s, uint64_t bid, bool refetches);
/* As store_record_head(), for a comparison with another target's record. If such a cache may have the record on a disk
 * that is away, nobody can tell which copy is the newest. This then stores and returns a tombstone that outranks them all. */
MUST_CHECK struct err *store_record_to_compare(struct store *s, const struct obj_key *key,
                                               struct arena *a, struct obj_meta *ret);

#endif
