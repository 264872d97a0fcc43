/* flow/repair/purge_schedule.h: decides when the tombstones of replicated buckets are purged.
 *
 * All times are cluster_time_ns(), the clock of the tombstones' own stamps. No other clock tells their
 * age, because this one can stand still or run at half speed (docs/design/time.md). Pure. */
#ifndef ORLOP_FLOW_REPAIR_PURGE_SCHEDULE_H
#define ORLOP_FLOW_REPAIR_PURGE_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "os/clock.h"

/* Disks that fall back further are refused at the start (docs/design/disks.md). */
#define TOMBSTONE_AGE_NS (900 * NS_PER_SEC)

/* What the last purge covered. All zero at first. */
struct purge_schedule {
        int64_t age_ns; /* replaces TOMBSTONE_AGE_NS, unless it is 0 */
        int64_t next_ns;
        int64_t early_ns; /* from when on a large backlog ends the rest */
        uint64_t before;
        uint64_t tombstones;
        uint64_t youngest; /* none of those tombstones has a later stamp */
        bool complete;     /* all of them were old enough */
};

/* The node's state before a purge. */
struct purge_facts {
        int64_t now_ns;            /* 0 until the node has heard from a primary */
        uint64_t tombstones;       /* store_name_tombstones() */
        uint64_t last_stamp;       /* store_clock_now(), read after that count */
        uint64_t held_since;       /* flow_hold_tombstones() */
        uint64_t pending, records; /* store_purge_figures() */
};

/* The stamp before which tombstones are to be purged now; 0 if no purge is due. */
uint64_t flow__purge_due(const struct purge_schedule *s, const struct purge_facts *f);
/* Records the purge that was due with these facts. */
void flow__purge_done(struct purge_schedule *s, const struct purge_facts *f, int64_t took_ns,
                      bool succeeded);

#endif
