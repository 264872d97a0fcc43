/* store/records/gaps.h (inside store): the range of deleted keys that costs scans the most.
 *
 * The database steps over each deleted key until a compaction removes it, and an idle database
 * never compacts. Scans report such ranges here, and disks/reclaim.c compacts the worst one.
 * Any thread; nothing waits, and a report that meets another one is dropped. */
#ifndef ORLOP_STORE_RECORDS_GAPS_H
#define ORLOP_STORE_RECORDS_GAPS_H

#include <stdatomic.h>

#include "base/buf.h"
#include "store/records/records.h"

/* All zero at first. */
struct gaps {
        atomic_bool busy; /* guards the rest */
        uint64_t skipped,
                worst; /* deleted keys: in all slow scans, and in the scan of this range */
        struct buf from, to;
};
/* A scan of this range has found and skipped so many keys. An empty bound is no bound. */
void gaps_note(struct gaps *g, struct str from, struct str to, uint64_t found, uint64_t skipped);
/* Appends the bounds of the range and forgets it, if it is worth a compaction. */
bool gaps_take(struct gaps *g, struct buf *ret_from, struct buf *ret_to);
/* Frees the bounds. */
void gaps_fini(struct gaps *g);
/* The gaps of a family; null if no request scans it, or the database retains no deleted keys. */
struct gaps *records_gaps(struct records *r, enum records_family f);
/* Adds to store_skipped_records(). */
void gaps_count(uint64_t skipped);

#endif
