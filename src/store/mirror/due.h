/* store/mirror/due.h (inside store): the mark that a resilver is due (store/resilver.h). */
#ifndef ORLOP_STORE_MIRROR_DUE_H
#define ORLOP_STORE_MIRROR_DUE_H

#include "store/engine.h"

#define RESILVER_DUE_ROW "resilver"

/* Sets the mark in memory, for the next peers__save(). The caller holds store.lock, or is opening
 * the store. */
void resilver__mark(struct store *s);

#endif
