/* store/mirror/read.h (inside store): the record that a reader may see. Threads: workers that stand in the set. */
#ifndef ORLOP_STORE_MIRROR_READ_H
#define ORLOP_STORE_MIRROR_READ_H

#include "store/engine.h"
#include "store/records/record.h"

/* store__record_get() that returns only a state which the mirror copies have too. The caller must not
 * hold a key's lock. UNAVAILABLE: the copies cannot be written. */
MUST_CHECK struct err *mirror__record_get(struct mp_set *set, const struct obj_key *key,
                                          bool want_dead, struct buf *b, struct record *ret,
                                          struct mountpath **ret_mp);

#endif
