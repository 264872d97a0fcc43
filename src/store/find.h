/* store/find.h: records and contents outside the cache. For this folder alone. */
#ifndef ORLOP_STORE_FIND_H
#define ORLOP_STORE_FIND_H

#include "store/engine.h"

/* Whether what is not found in this set does not exist: all mountpaths are there, or fewer are missing than every object
 * of the bucket has copies; or who asks looks elsewhere, too. */
bool store__knows_all(const struct mp_set *set, uint64_t bid);
/* Whether one object that is not found counts as absent. */
static inline bool store__trusts_absence(const struct mp_set *set, uint64_t bid)
{
        return store__knows_all(set, bid) || store__refetches(set->mp[0]->store, bid);
}

/* That nothing was found: NOT_FOUND, or IO while a mountpath could not be opened, since nobody knows what it holds.
 * Never null. */
MUST_CHECK struct err *store__not_found(const struct mp_set *set, const struct obj_key *key);
/* The newest record of a key over the mountpaths of the set (mixed: all; else the chosen one), its mountpath, and its
 * encoded bytes in b, which *ret borrows. NOT_FOUND for tombstones and moved markers too, unless want_dead. */
MUST_CHECK struct err *store__record_get(struct mp_set *set, const struct obj_key *key, bool want_dead,
                                         struct buf *b, struct record *ret, struct mountpath **ret_mp);
/* Whether a head on one disk, with its older rows, gives way to `other` on another disk. */
bool store__head_is_void(struct store *s, uint64_t bid, const struct record *head, const struct record *other);
/* Whether the encoded key `k` on `mp` is an older version that belongs to an outdated copy of a replicated
 * name. A disk that comes back has such rows until the resilver removes them. */
bool store__is_void_version(struct mountpath *const *all, unsigned n, struct mountpath *mp, struct str k);
/* Metadata of a record; texts are borrowed from it. */
void store__meta_of(const struct record *r, const struct mountpath *mp, struct obj_meta *ret);
/* Opens one version for reading outside the cache, from its record: append copies, checksums of completed uploads. The
 * caller content_unref()s. */
MUST_CHECK struct err *store__content_open(struct mountpath *mp, const struct obj_key *key, const struct record *r,
                                           struct content **ret);

#endif
