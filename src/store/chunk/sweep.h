/* store/chunk/sweep.h (inside store): deletes guests that no record refers to. They are left by crashes, and by deletes
 * while their disk was away. Threads: any that may block, outside of a set. */
#ifndef ORLOP_STORE_CHUNK_SWEEP_H
#define ORLOP_STORE_CHUNK_SWEEP_H

#include "store/engine.h"

/* Succeeds if the disk is in service, and all of its earlier changes are decided and durable. */
MUST_CHECK struct err *sweep_barrier(struct mountpath *home);
/* Sweeps the guests of one home, which the caller holds, on all other disks. Adds to the two counts. */
MUST_CHECK struct err *chunks_sweep(struct mountpath *home, uint64_t *files, uint64_t *bytes);
/* Does that once after the start, and once after any disk has joined. */
void chunks_sweep_if_due(struct mountpath *home);

#endif
