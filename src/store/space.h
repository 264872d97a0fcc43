/* store/space.h: free space, for callers that decide before they write (docs/design/store.md).
 * Threads: workers. */
#ifndef ORLOP_STORE_SPACE_H
#define ORLOP_STORE_SPACE_H

#include "store/store.h"

/* Checks that a put of this size could begin now, and reserves nothing. NO_SPACE, as from store_put_begin(). */
MUST_CHECK struct err *store_admit(struct store *s, const struct obj_key *key, uint64_t size,
                                   enum space_purpose purpose);
/* Whether all writes are refused: a disk is at the limit, or has spent its reserve. */
bool store_is_full(struct store *s);
/* Whether a lack of inodes is the reason. */
bool store_lacks_inodes(struct store *s);
/* How many more bytes this node accepts if they are spread evenly over its disks, as of the last sample. */
uint64_t store_room(struct store *s);
/* The same if a further `pct` percent of each disk must stay free. It can be negative. It is measured now, unless the last
 * sample has far more room than `wanted`. */
int64_t store_room_below(struct store *s, int pct, uint64_t wanted);
/* How many more files this node accepts if `pct` percent of each disk's inodes must stay free, besides the reserve.
 * The number can be negative. It is exact unless it is large. */
int64_t store_inodes_below(struct store *s, int pct);
/* How many more bytes this node can store. */
struct store_forecast {
        uint64_t room;            /* store_room(), or less if the inodes will run out first */
        uint64_t room_below_high; /* the part of it that is below space.highwm */
        uint64_t file_systems; /* a digest: nodes of one machine with the same share their room */
};
/* Returns the figures of the last sample, or with `measure`, of a new sample. */
struct store_forecast store_forecast(struct store *s, bool measure);
/* The store_room() that a recently refused write requires for its retry, or 0. */
uint64_t store_room_wanted(struct store *s);
/* Deletes the unfinished appends whose last piece was added before this time (wall clock). */
MUST_CHECK struct err *store_expire_appends(struct store *s, int64_t before_ns);

#endif
