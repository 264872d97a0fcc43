/* store/disks/reclaim.h (inside store): frees the space that deleted objects take in a disk's
 * database (docs/design/store.md). Threads: the disk's slow background thread. */
#ifndef ORLOP_STORE_DISKS_RECLAIM_H
#define ORLOP_STORE_DISKS_RECLAIM_H

#include "store/engine.h"

/* All zero at first. */
struct reclaim {
        bool compacted;      /* since the start, so mountpath.dead_bytes counts all deletes */
        uint64_t to_rewrite; /* bytes of blob files that the current round has not reached yet */
        int64_t gap_due_ns;  /* clock_mono: no range of deleted keys is compacted before then */
};
/* Does one step, if it is worth its cost. Returns whether another one should follow soon. */
bool reclaim_step(struct reclaim *r, struct mountpath *mp, enum space_state state);
/* Whether a step would be worth its cost on a full disk. Any thread that has entered the mountpath. */
bool reclaim_is_due(struct mountpath *mp);

#endif
