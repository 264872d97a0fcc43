/* store/erase.h: removes the data of deleted objects from the files of this node's disks
 * (docs/design/store.md#erasing). Threads: one worker; it takes as long as rewriting the databases. */
#ifndef ORLOP_STORE_ERASE_H
#define ORLOP_STORE_ERASE_H

#include "store/store.h"

/* Fails if the disks may have deleted data that store_erase() cannot tell from the last copy of an
 * object. The error names the remedy, and what that would lose. */
MUST_CHECK struct err *store_check_erasable(struct store *s);
/* Covers the deletes before the call. It erases every disk that it can, and fails if an
 * attached disk is left, or if the thread's token is stopped. BUSY: another erase is running. */
MUST_CHECK struct err *store_erase(struct store *s);

#endif
