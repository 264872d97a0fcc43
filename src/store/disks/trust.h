/* store/disks/trust.h: whether this node's records may be incomplete although no disk is missing
 * (docs/design/redundancy.md). Threads: workers. */
#ifndef ORLOP_STORE_DISKS_TRUST_H
#define ORLOP_STORE_DISKS_TRUST_H

#include "store/store.h"

/* Whether the previous run ended without store_note_stop() on some disk. */
bool store_crashed(const struct store *s);
/* Records that this run ends in order. No change may follow. */
MUST_CHECK struct err *store_note_stop(struct store *s);
/* Stores an epoch on every working disk, for the next run (flow/replica/baseline.h). 0 deletes it. */
MUST_CHECK struct err *store_set_baseline(struct store *s, uint64_t epoch);
/* Returns that epoch, or 0 unless all open disks have the same. */
uint64_t store_baseline(struct store *s);
/* Records that some records are missing. store_lacks() reports that like a lost disk, until
 * store_losses_mended(). */
MUST_CHECK struct err *store_doubt(struct store *s);

#endif
