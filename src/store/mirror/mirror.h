/* store/mirror/mirror.h (inside store): further copies of an object on other mountpaths (docs/design/disks.md).
 *
 * A copy is a record of the same key, stamp and metadata with `copy` set, and a content of its own. The object's own
 * record lies on the mountpath with the largest weight (its home), the copies on the next ones. A change is decided at
 * home; an intent goes into the same batch; the copies follow; then the intent goes and the caller gets his answer.
 * All changes of a key that has copies are made one after the other, under the key's lock.
 *
 * Whoever calls stands in the set; a key's lock is taken inside, never outside. Threads: workers, and commit threads
 * where it says so. */
#ifndef ORLOP_STORE_MIRROR_MIRROR_H
#define ORLOP_STORE_MIRROR_MIRROR_H

#include "store/cache.h"
#include "store/chunk/disks.h"
#include "store/disks/reservation.h"

#define MIRROR_MAX 32u /* copies of an object, its own record counted */

/* How many copies, the object's own record counted: wanted, and how many there may be until a pass has removed what is
 * too much. want <= most. */
struct mirror_number {
        unsigned want, most;
};

/* ---- set.c, numbers.c: numbers, places, locks ---- */

/* Makes and ends the store's part. */
MUST_CHECK struct err *mirror__new(struct store *s, struct mirror **ret);
/* See mirror__new. Null is fine. */
void mirror__free(struct mirror *m);
/* Of a bucket. Any thread that stands in a set. */
struct mirror_number mirror__number(const struct mp_set *set, uint64_t bid);
/* Reads the numbers that a mountpath remembers; nobody stands in a set. */
MUST_CHECK struct err *mirror__load(struct store *s, struct mountpath *mp);
/* Has all active mountpaths remember them; nobody stands in a set. */
MUST_CHECK struct err *mirror__save(struct store *s);
/* Whether a bucket is mirrored. The caller holds store.lock, or is opening the store. */
bool mirror__any(const struct store *s);
/* The disks and the numbers with which a pass over the records began. The pass proves nothing for later ones. */
struct mirror_pass {
        const struct mp_set *set;
        uint64_t changes;
};
/* Waits for a change of the disks that is under way. */
struct mirror_pass mirror__pass_begin(struct store *s);
/* A pass has shown that every object of a bucket has its copies, and none has more. */
MUST_CHECK struct err *mirror__all_have(struct store *s, uint64_t bid, struct mirror_pass pass);
/* The next three calls save the numbers durably. The caller holds store.lock, and has withdrawn the set. */
/* A resilver has given the objects of all buckets their copies. Its set is still the current one. */
MUST_CHECK struct err *mirror__resilvered(struct store *s, struct mirror_pass pass);
/* Call this before a disk serves again. Each object on it may be the only copy, until a resilver has finished. */
MUST_CHECK struct err *mirror__returns(struct store *s, struct mountpath *mp);
/* Call this before the store stops counting on a disk. takes_copies: its copies were not made again elsewhere.
 * `readable` is that disk, or null if it has failed. */
MUST_CHECK struct err *mirror__leaves(struct store *s, struct mountpath *readable, unsigned remaining, bool takes_copies);
/* The first n mountpaths of a key by weight, home first; how many there are. */
unsigned mirror__places(const struct mp_set *set, uint64_t digest, unsigned n, struct mountpath *ret[static MIRROR_MAX]);
/* Waits for a key's lock. */
void mirror__lock(struct store *s, uint64_t digest);
/* False instead of waiting: loops. */
bool mirror__trylock(struct store *s, uint64_t digest) MUST_CHECK;
/* Gives it back; another thread may do it. */
void mirror__unlock(struct store *s, uint64_t digest);

/* ---- mirror.c: changes ---- */

/* Contents that were written along with the object's own; where `mp` is null it was used or there is none. */
struct mirror_file {
        struct mountpath *mp;
        struct content_id id;
};
/* As store__commit at the key's home; returns when the copies have followed. files (may be null) has one for each
 * further copy; what is not used stays the caller's. */
MUST_CHECK struct err *mirror__commit(struct mp_set *set, struct mountpath *home, struct commit_op *op,
                                      struct mirror_file *files, unsigned nfiles);
/* As mirror__commit for a PUT of a small content, with op->done, never waiting (async.c). False: nothing was taken.
 * Loops may call it. */
bool mirror__commit_async(struct mp_set *set, struct mountpath *home, struct commit_op *op) MUST_CHECK;
struct placing;
/* Has the copies follow the record at home; the key's lock is held. */
MUST_CHECK struct err *mirror__follow(struct mp_set *set, const struct obj_key *key, struct mirror_number n, struct placing how);
/* The row of an intent that the copies of a key follow; the key's bytes in b. */
MUST_CHECK struct err *mirror__intent(const struct obj_key *key, struct buf *b, struct commit_row *ret);
/* Removes an intent without waiting; one that stays is harmless. Commit threads too. */
void mirror__intent_done(struct mountpath *home, const struct obj_key *key);

/* Removes what a mountpath has of a key if it carries this stamp. */
MUST_CHECK struct err *mirror__forget(struct mountpath *mp, const struct obj_key *key, struct stamp stamp, bool fast);

/* ---- mend.c ---- */

/* Says whether mirror__arrange() makes missing copies. The resilver makes the others. */
enum missing_copies {
        COPIES_MAKE,
        COPIES_LEAVE_IF_IN_ORDER, /* before a change: they are made only if a stale or misplaced copy has to go */
        COPIES_LEAVE_IF_AT_HOME,  /* before a change of role: they are made only if the newest record has to move */
};
struct placements;
struct grouped_key;
struct arrangement {
        enum missing_copies missing;
        bool versions; /* all versions of the key's name */
        bool locked;   /* the caller holds the key's lock */
        /* May be null. The new records are not synced, most wait here, and no copy is removed. The caller keeps the lock
         * until it has placed them. If *ret_has_rest is set, it then syncs the key's places and calls mirror__forget_rest(). */
        struct placements *later;
        bool *ret_has_rest;
        struct grouped_key *grouped; /* the key's files that are copied already; may be null */
};
/* Puts a key in order: see mend.c. Every new file is admitted through `space`, which must not be null. NO_SPACE.
 * CORRUPT: no intact data is left. */
MUST_CHECK struct err *mirror__arrange(struct mp_set *set, const struct obj_key *key, struct reservation *space,
                                       struct arrangement how);
/* Removes the copies on other mountpaths than the key's places, and marks those mountpaths in `unsynced`, by index. */
MUST_CHECK struct err *mirror__forget_rest(struct mp_set *set, const struct obj_key *key, bool unsynced[static STORE_MOUNTPATHS_MAX]);
/* Whether the change only confirms an object, or makes this node its owner or another holder. A repair does that to many
 * names without reserving space. Such a change therefore leaves missing copies to the resilver. */
bool mirror__changes_only_role(const struct commit_op *op);
/* Reads what a mountpath has of a key. NOT_FOUND, CORRUPT, IO. */
MUST_CHECK struct err *mirror__check(struct mountpath *mp, const struct obj_key *key);
/* Reads what a mountpath has of a key, and if that is bad puts in its place what another one has. CORRUPT, IO: no other has it. */
MUST_CHECK struct err *mirror__mend(struct mp_set *set, struct mountpath *mp, const struct obj_key *key);
/* As mirror__mend, then mirror__arrange, for what a reader met (background_mend); a failure is said to the log. */
void mirror__mend_told(struct store *s, struct mountpath *mp, const struct obj_key *key);
/* Puts the keys in order of which a mountpath holds an intent; what fails is said to the log, and stays an intent. */
void mirror__recover(struct store *s, struct mountpath *mp);

/* ---- copy.c ---- */

/* Has `to` hold what `from` holds as `source`: contents that prove bad there are read from other copies. copy: as record.copy.
 * The copy is admitted through how.space, which must not be null. */
MUST_CHECK struct err *mirror__copy(struct mountpath *from, struct mountpath *to, const struct obj_key *key,
                                    const struct record *source, bool copy, struct placing how);
/* Reading c ended with e (taken): tries `read` with the same content of other mountpaths. */
MUST_CHECK struct err *mirror__elsewhere(struct content *c, struct err *e,
                                         struct err *(*read)(void *arg, struct content *spare), void *arg);
/* Whether an error says that a content is bad. */
bool mirror__is_bad(const struct err *e);
/* Has other nodes repair the data (store_set_mend), and returns the code of the logged error. The caller holds no lock or set. */
enum err_code mirror__make_anew(struct store *s, const struct obj_key *key);
/* Opening the content with this stamp on `bad` ended with e (taken): opens another copy. */
MUST_CHECK struct err *mirror__open_other(struct mp_set *set, struct mountpath *bad, const struct obj_key *key,
                                          struct stamp stamp, struct err *e, struct content **ret);

/* ---- put_copies.c: one pass over the bytes for all copies ---- */

/* Begins files on the mountpaths where copies of the put's object will lie; *ret is null if there will be none. The put's own file has begun. */
MUST_CHECK struct err *put_copies_new(const struct put *p, int64_t size_hint, struct put_copies **ret);
/* Adds bytes. A file that fails is dropped: its copy is made from the object's own at the end, or the put fails then.
 * NO_SPACE. Null is fine, here and below. */
MUST_CHECK struct err *put_copies_write(struct put *p, const void *data, size_t n);
/* Ends the files; self describes each of them. */
void put_copies_finish(struct put_copies *c, struct str self, bool fast);
/* store__commit_versions with these files. */
MUST_CHECK struct err *put_copies_commit(struct put_copies *c, struct mp_set *set, struct commit_op *op);
/* Drops what was not used. */
void put_copies_free(struct put_copies *c);
/* Whether a record with these chunks may be committed in this set. A mirrored object has no guests, because they could
 * share a disk with their copy. */
static inline bool mirror__allows_chunks(const struct mp_set *set, uint64_t bid, struct str chunks)
{
        return !record_is_spread(&(struct record){ .where = RECORD_CHUNKS, .chunks = chunks }) ||
               (mirror__number(set, bid).want <= 1 && chunks_are_within(set, chunks));
}

#endif
