/* store/chunk/relink.h (inside store): a new list of chunks for the same data. It serves to move a record to another
 * disk, to empty a disk, and to repair. Every file gets a new ID, so no two records ever share one. Records that share
 * the bytes of a file keep doing so (sharing.h). Threads: workers. */
#ifndef ORLOP_STORE_CHUNK_RELINK_H
#define ORLOP_STORE_CHUNK_RELINK_H

#include "store/chunk/joined.h"
#include "store/chunk/plan.h"

struct relink {
        struct mountpath *from, *to; /* the old and the new home, both held */
        const struct obj_key *key;
        const struct record *record;
        const struct joined
                *uncommitted; /* not null: it has the record's files, and no other node is asked */
        bool verify;          /* a chunk is read before it is linked */
};
/* Links each chunk where it is stored. A chunk that cannot stay is copied, and one that cannot be read is fetched from
 * other nodes. All is durable on success. The caller sets into->spreads, and ends `into` in any case. */
MUST_CHECK struct err *chunks_relink(const struct relink *r, struct joined *into);
/* The same for a record that shares files, with the bounds of `plan`. */
MUST_CHECK struct err *chunks_recut(const struct relink *r, const struct chunk_plan *plan,
                                    struct joined *into);

#endif
