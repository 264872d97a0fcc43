/* store/lost.h: remembers the versions that have no intact copy anywhere, for the health report.
 *
 * A read, a scrub or a repair finds such a version. Its note survives restarts, and counts until the
 * version is deleted or gets other data, or a scrub finds it intact. Notes never affect reads.
 * A reader leaves a provisional note if the repair may succeed later, as when a holder is down.
 * Threads: workers. */
#ifndef ORLOP_STORE_LOST_H
#define ORLOP_STORE_LOST_H

#include "store/store.h"

/* Gets the name of a lost version, and returns whether to continue. */
typedef bool store_lost_fn(void *arg, struct str name);
/* Visits the lost versions of a bucket, or of all buckets with the ID 0, and deletes outdated notes. */
MUST_CHECK struct err *store_each_lost(struct store *s, uint64_t bid, store_lost_fn *fn, void *arg);
/* Whether a version of this name is known to be lost. It reads only the disks that have notes. */
bool store_is_lost(struct store *s, const struct obj_key *name);
/* Leaves a provisional note if the key's data is corrupt, without trying a repair. */
void store_postpone_repair(struct store *s, const struct obj_key *key);
/* The number of corrupt copies with a provisional note. */
uint64_t store_count_postponed(struct store *s);
/* Repeats the repair of some of those. An error says that some remain. */
MUST_CHECK struct err *store_repair_postponed(struct store *s);

/* Whether the version with this timestamp is corrupt beyond repair: it was read to the damage, no mirror
 * copy is intact, and no disk is out of service. It is then noted as lost. */
bool store_proves_corrupt(struct store *s, const struct obj_key *key, struct stamp stamp);
/* Stores a record without data for a corrupt version on another node, whose record `given` describes.
 * Reads get CORRUPT. The placeholder's timestamp is the next smaller one, so an intact copy replaces it,
 * and the other node's record still counts as newer. Conditions accept either timestamp. */
MUST_CHECK struct err *store_put_placeholder(struct store *s, const struct obj_key *key,
                                             const struct put_attrs *given, uint64_t size);

/* ---- inside store; the caller holds the mountpath ---- */

struct mountpath;
struct record;
/* Notes that this record's data is corrupt, if that is due after a repair that ended with `failure`.
 * An error is logged. */
void store__note_corrupt(struct mountpath *mp, const struct obj_key *key, const struct record *r,
                         enum err_code failure);
/* The same for the key's present record, if its data is corrupt. The caller holds nothing. */
void store__note_if_corrupt(struct store *s, const struct obj_key *key, enum err_code failure);
/* Deletes the note of a record whose data is intact, if there is one. */
void store__note_intact(struct mountpath *mp, const struct obj_key *key);
/* Whether a repair that ended with this code has found that no intact copy exists. */
static inline bool store__is_beyond_repair(enum err_code code)
{
        return code == ERR_CORRUPT || code == ERR_UNSUPPORTED;
}
/* Whether a repair that ended with this code has failed, but may succeed later. */
static inline bool store__repair_can_pass(enum err_code code)
{
        return code != ERR_NONE && code != ERR_IO && code != ERR_NOT_FOUND &&
               !store__is_beyond_repair(code);
}

#endif
