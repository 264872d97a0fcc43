/* store/disks/homes.h: which names a lost disk can have had (docs/design/redundancy.md).
 *
 * In a store that is not mixed, each record is on its home: the disk that its hash chooses. When such a store loses a
 * disk, the other disks note the previous set. The records whose home has survived are then known to be complete.
 * Threads: workers. */
#ifndef ORLOP_STORE_DISKS_HOMES_H
#define ORLOP_STORE_DISKS_HOMES_H

#include "store/store.h"

struct homes; /* engine.h */

/* Allows the note. Releases before feature level 12 would leave it in place when it is outdated. */
void store_note_homes(struct store *s);
/* Whether the loss that store_lacks() reports has left all records of this key. False if that is not known. */
bool store_home_survives(struct store *s, const struct obj_key *key);

/* Inside the store; the caller holds its lock. `active` has the IDs of the disks that are in service now. */

/* Fills *ret if the published set was neither mixed nor doubtful, and has only lost disks since. */
void homes__note(const struct store *s, const char (*active)[32], unsigned n, struct homes *ret);
/* Whether the surviving disks of the note are exactly these. */
bool homes__fit(const struct homes *h, const char (*active)[32], unsigned n);
/* Adds the value of the row `homes` (docs/format/mountpath.md). */
void homes__encode(const struct homes *h, struct buf *b);
/* A malformed value gives no note. */
void homes__decode(struct str value, struct homes *ret);

#endif
