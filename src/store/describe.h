/* store/describe.h (inside store): keeps the self-descriptions of data files current.
 *
 * fsck --rebuild takes an object's metadata from them, including its wrapped data key, legal hold
 * and retention. A failure is only logged: the change has happened, and the next scrub tries again.
 * The caller has entered the mountpath set. Threads: workers. */
#ifndef ORLOP_STORE_DESCRIBE_H
#define ORLOP_STORE_DESCRIBE_H

#include "store/engine.h"

/* Whether this metadata may have been too long for the footer of its data file. */
static inline bool store__footer_may_lack(struct str custom)
{
        return custom.n > RECORD_SELF_MAX - 2 * RECORD_KEY_MAX;
}
/* As record_self_encode(), without its limit on the length. */
void store__description(const struct obj_key *key, const struct record *r, struct buf *to);
/* Replaces the description of the file `id` with the whole record. */
MUST_CHECK struct err *store__describe(struct mountpath *mp, const struct obj_key *key,
                                       const struct record *r, struct content_id id, bool fast);
/* Updates the description on one mountpath, if the metadata or the list of chunks has changed since the upload. */
void store__refresh_description(struct mountpath *mp, const struct obj_key *key);
/* The same for all copies on this node. */
void store__refresh_descriptions(struct mp_set *set, const struct obj_key *key);

#endif
