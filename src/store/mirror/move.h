/* store/mirror/move.h (inside store): bringing an object from one mountpath of the store to another. */
#ifndef ORLOP_STORE_MIRROR_MOVE_H
#define ORLOP_STORE_MIRROR_MOVE_H

#include "store/engine.h"

struct commit_op;
struct grouped_key;
/* Copies what `from` holds of this key to `to` (contents, then record with its stamp, durable) and then forgets it at
 * `from`. A newer record at `to` wins: then only the old copy is forgotten. NOT_FOUND: nothing lies there.
 * Caller is in the set. */
MUST_CHECK struct err *store__move(struct mountpath *from, struct mountpath *to, const struct obj_key *key);
/* The same in two steps, so that many moves share their syncs. The caller is in the set from the first to the last. */
struct move {
        struct mountpath *from, *to;
        struct obj_key key;
        struct err *err;      /* the outcome, which the caller takes */
        struct record record; /* the new record at `to` */
        struct obj_cond same;
        struct buf text, chunks, small;
        bool may_group;  /* the caller holds no key's lock during store__move_all() */
        bool is_grouped; /* store__move_all() copies the file */
};
/* Reads the record, and copies its files unless a group will. After a success, store__move_all() must follow. */
MUST_CHECK struct err *store__move_prepare(struct move *m);
/* Commits the records at their new places, and only then forgets the old ones. `ops` is scratch memory for n changes.
 * Of each move, only `err` and the record's numbers are valid afterwards. */
void store__move_all(struct move *moves, struct commit_op *ops, unsigned n);
/* Records that wait to be placed together. */
struct placements {
        struct arena arena; /* has the changes, and what they point to */
        struct commit_op *ops;
        unsigned n;
};
/* Commits the waiting records, with one batch for each disk, and frees them. Returns the first error. */
MUST_CHECK struct err *store__place_waiting(struct placements *p);
struct placing {
        bool again;                  /* also in place of a record with the same stamp */
        bool fast;                   /* without waiting for stable storage */
        bool lazy;                   /* files are synced, and the record is not */
        const struct obj_key *older; /* commit_op.to; null: none */
        struct reservation *space;   /* admits the copied files; only mirror__copy() needs it */
        struct placements *later;    /* a record without chunks may wait there; may be null */
        struct grouped_key *grouped; /* has files that are copied already; may be null */
};
/* Has `to` hold this record, whose files, if any, lie there; they are removed if it does not come to that. */
MUST_CHECK struct err *store__place(struct mountpath *to, const struct obj_key *key, const struct record *r,
                                    struct str small, struct placing how);
/* Copies an object under another key to the mountpath that is chosen for that: record with a new stamp, contents with
 * new ids. The old object stays. */
MUST_CHECK struct err *store__copy_as(struct mp_set *set, const struct obj_key *from, const struct obj_key *to,
                                      bool fast, struct stamp *ret_from_stamp);
/* Has the newest copy of an object lie on its chosen mountpath. NOT_FOUND. */
MUST_CHECK struct err *store__bring(struct mp_set *set, const struct obj_key *key);

#endif
