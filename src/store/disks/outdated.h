/* store/disks/outdated.h (inside store): keeps a disk that was declared lost from bringing deleted objects back.
 *
 * While a disk is absent, its node keeps tombstones, so the disk can return. That protection ends when
 * the node completes a rebalance without it, because other nodes then hold some of its names and purge
 * their tombstones. It also ends when the node purges its own. The disk is marked as outdated first.
 * It is also marked after the repair of its loss, because it may have last copies that its return would destroy.
 *
 * An outdated disk returns only if the other disks have a record of each of its replicated versions. Any
 * other one may have been deleted or lost, and only the operator can know which.
 *
 * Buckets with one copy have their own mark, "unsure", because their objects are never on the other disks
 * unless they are mirrored. It is set only when a delete may have left no tombstone on this node. */
#ifndef ORLOP_STORE_DISKS_OUTDATED_H
#define ORLOP_STORE_DISKS_OUTDATED_H

#include "store/disks/mountpath.h"
#include "store/engine.h"

/* Marks all absent disks as outdated, durably. The caller holds store.lock. */
MUST_CHECK struct err *outdated__mark(struct store *s);
/* Checks the disk at `path` if it is marked, and removes the mark. CONFLICT: it could bring a deleted object
 * back. This reads all of its records, so the caller must not hold store.lock. */
MUST_CHECK struct err *outdated__check(struct store *s, const char *path);
/* BUSY if a disk that was just opened is still marked in `p`, which was loaded before. */
MUST_CHECK struct err *outdated__refuse(const struct peers *p, const struct mountpath *mp);
/* Counts a disk that has joined the set. The caller holds store.lock. */
void outdated__joined(struct store *s);
/* At startup: disables the outdated disks. They cannot be checked yet, because the buckets are unknown. */
MUST_CHECK struct err *outdated__disable(struct store *s);

#endif
