/* store/disks/reclaim.h (inside store): frees the space that deleted objects take in a disk's
 * database (docs/design/store.md). Threads: the disk's slow background thread, or an erase that
 * has taken its place (erase.h). */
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
/* Whether the disk has space to compact a family, of whose tables `dead` bytes are deleted. */
bool reclaim_may_compact(struct mountpath *mp, enum records_family f, uint64_t dead);
/* Rewrites the oldest blob files, as far as the free space allows, and returns their former size. */
uint64_t reclaim_rewrite(struct mountpath *mp);

#endif
