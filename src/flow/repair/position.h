/* flow/repair/position.h: what a target's rebalances remember from one epoch to the next.
 *
 * This decides only the order of the work, and never whether the target is clean. A restart forgets it. */
#ifndef ORLOP_FLOW_REPAIR_POSITION_H
#define ORLOP_FLOW_REPAIR_POSITION_H

#include <stddef.h>
#include <stdint.h>

#define REPAIR_KEY_MAX 1056u /* a longer key is cut off, which gives an earlier position */

enum repair_phase {
        PHASE_SINGLE, /* the objects of all buckets with one copy */
        PHASE_NAMES,  /* the names of one replicated bucket */
        PHASE_SLICES, /* the slices of that bucket */
};
/* All zero: the beginning. */
struct repair_position {
        enum repair_phase phase;
        uint64_t bid;
        size_t n;
        char key[REPAIR_KEY_MAX];
};
struct repair_memory {
        struct repair_position main_walk;
        struct last_copies {
                struct repair_position at;
                uint64_t failures;   /* a digest of the failures that the walk is for */
                unsigned walks_left; /* how often the walk has yet to reach the last name */
                bool prolonged;      /* the failures have changed before it ended */
                int64_t owed_ns;     /* the main walk's share of the time since then */
        } last_copies;
        uint64_t
                last_copies_epoch; /* the last epoch in which that walk has ended, or was not needed */
};

#endif
