/* store/timings.h: how long each disk takes for its commits. Threads: workers. */
#ifndef ORLOP_STORE_TIMINGS_H
#define ORLOP_STORE_TIMINGS_H

#include "store/store.h"

/* Slot i counts durations from 2^i to 2^(i+1) microseconds. The first and the last are open. */
#define STORE_TIMING_SLOTS 24
/* The synced commits of the mountpath with this index, since it was opened. False: it is not open. */
bool store_commit_timings(struct store *s, unsigned index, uint64_t ret[static STORE_TIMING_SLOTS]);

#endif
