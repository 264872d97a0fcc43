/* store/disks/openings.h (inside store): recognises older copies of disks, and disks that were mounted elsewhere.
 * docs/design/disks.md. Caller holds store.lock, or is alone. */
#ifndef ORLOP_STORE_DISKS_OPENINGS_H
#define ORLOP_STORE_DISKS_OPENINGS_H

#include "store/disks/mountpath.h"

typedef void openings_fn(void *arg, struct str id, uint64_t number, struct str path);
/* The entries of a row "openings"; false: it is damaged behind them. Pure. */
bool openings__read(struct str row, openings_fn *fn, void *arg);
/* At the start: of the disks that were opened, closes those that are copies of others here, or older copies of
 * themselves; forgets directories whose disk is here under another path. */
MUST_CHECK struct err *openings__begin(struct store *s);
/* Whether a mountpath that was just opened may be used beside the others. CONFLICT: it is a copy. */
MUST_CHECK struct err *openings__check(struct store *s, struct mountpath *mp);
/* For a mountpath that is attached, and was just opened. CONFLICT: the disk that was last at its path is another one,
 * and is still missing. */
MUST_CHECK struct err *openings__check_place(struct store *s, struct mountpath *mp);
/* Marks as detached the missing mountpath that was waiting for the disk that is being attached. */
MUST_CHECK struct err *openings__forget_moved(struct store *s, const struct mountpath *attached);
/* Whether a disk that returns was waited for all the time, and was thus never declared lost. */
MUST_CHECK struct err *openings__was_awaited(struct store *s, struct mountpath *mp, bool *ret);
/* The open mountpath that was in use most recently; null if all are new. */
MUST_CHECK struct err *openings__newest(struct store *s, struct mountpath **ret);
/* Notes on all active mountpaths that this set was opened now, durably. */
MUST_CHECK struct err *openings__save(struct store *s, const struct peers *p);

#endif
