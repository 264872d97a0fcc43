/* store/names.h: objects in buckets that are replicated across nodes (docs/design/redundancy.md).
 *
 * A name is an object's key with all of its versions. Its head is the record under the name itself,
 * which may be a tombstone; its other rows are the older versions. In a replicated bucket every
 * change of a name gives the head a new revision and marks it unconfirmed, in the batch of the
 * change. The caller then copies the result to the other holders, which install it with
 * store_name_replace() and decide nothing themselves.
 *
 * Threads: workers. The caller serializes all changes of one name. */
#ifndef ORLOP_STORE_NAMES_H
#define ORLOP_STORE_NAMES_H

#include "base/list.h"
#include "store/store.h"

/* Sets the buckets that are replicated, and replaces the list. In those, a missing mountpath makes no
 * read fail, because the caller asks other nodes, and unconfirmed tombstones are not purged. */
MUST_CHECK struct err *store_set_replicated(struct store *s, const uint64_t *bids, unsigned n);
/* The same for one bucket. */
MUST_CHECK struct err *store_bucket_replicated(struct store *s, uint64_t bid, bool replicated);
/* Returns how many tombstones replicated buckets have left here since the store was opened. */
uint64_t store_name_tombstones(struct store *s);
/* Returns how often a disk was attached or enabled since the store was opened. */
uint64_t store_disks_joined(struct store *s);
/* Must succeed before the node reports a complete rebalance, which outdates its absent disks. `joined` is
 * store_disks_joined() from before the pass. BUSY: the pass may have missed a disk and must be repeated. */
MUST_CHECK struct err *store_rebalanced(struct store *s, uint64_t joined);
/* Whether a disk that was declared lost relies on the tombstones of buckets with one copy. */
bool store_tracks_deletes(struct store *s);
/* Notes that objects with one copy may be deleted without a tombstone on this node. A disk that was declared
 * lost then returns with such objects only by force. Without such a disk this does not block. */
MUST_CHECK struct err *store_deletes_untracked(struct store *s);
/* Returns how many outdated disks have returned, less those that were announced to the cluster. */
uint64_t store_outdated_returns(struct store *s);
/* Subtracts from that number. */
void store_returns_announced(struct store *s, uint64_t count);
/* As store_purge(), in the replicated buckets only. While a disk that was declared lost is absent,
 * tombstones stay seven days longer. */
MUST_CHECK struct err *store_purge_names(struct store *s, uint64_t hlc_before, uint64_t *ret_n);

#define NAME_TOUCHED_MAX 3u
/* One change of a name at its owner. Any call of store.h that changes the name makes a revision while
 * this is open, or fails with UNAVAILABLE if the head does not have the revision `before`. */
struct name_change {
        struct obj_key key;     /* of the head; borrowed */
        uint64_t epoch;         /* of the new revision */
        struct revision before;
        /* Out: whether a change was decided, and the older versions that it added, altered or
         * removed, by the moment in their keys. */
        bool revised;
        uint64_t touched[NAME_TOUCHED_MAX];
        unsigned ntouched;
        uint64_t released[NAME_TOUCHED_MAX]; /* out: the layouts of the versions that it removed */
        unsigned nreleased;
        struct list link;       /* the store's */
};
/* Opens it. On success it must be closed with store_name_end(). */
MUST_CHECK struct err *store_name_begin(struct store *s, struct name_change *c);
/* Closes it. */
void store_name_end(struct store *s, struct name_change *c);
/* Clears the head's unconfirmed mark and records that the owner has checked it under `epoch`.
 * PRECONDITION: it has another revision. Not synced: after a crash it is confirmed again. */
MUST_CHECK struct err *store_name_confirm(struct store *s, const struct obj_key *key,
                                          struct revision revision, uint64_t epoch);

/* Object data that is ready on this node, but that no record refers to yet. */
struct staged;
/* Ends a put, whatever the outcome, and keeps its data for store_name_replace(). `meta` describes
 * the version. Small data stays in memory unless `to_file` is set. */
MUST_CHECK struct err *store_put_stage(struct put *p, const struct obj_meta *meta, bool to_file,
                                       struct staged **ret);
/* Stages small data in memory, also above the out-of-space mark. The bytes are copied. */
MUST_CHECK struct err *store_stage_small(struct str data, struct staged **ret);
/* Stands for data that is lost: reading the version fails as if its file were missing. */
MUST_CHECK struct err *store_stage_lost(struct store *s, const struct obj_key *key, const struct obj_meta *meta,
                                        struct staged **ret);
/* Frees it, and removes its file unless a record refers to the file now. Null is fine. */
void store_staged_free(struct staged *d);

struct name_row {
        struct str key;
        bool remove;          /* only for older versions */
        struct obj_meta meta;
        /* Null: the version has no data, or its data is here already, under the head's key or under
         * the version's own. The row that has it must then be listed too. */
        struct staged *data;
};
/* Writes rows of one name atomically and durably; rows[0] is the head. Rows that are not listed
 * stay. PRECONDITION: the head here does not have the revision `expect`. CONFLICT: data that was
 * expected here is gone, or the mountpaths have changed. */
MUST_CHECK struct err *store_name_replace(struct store *s, uint64_t bid, struct revision expect,
                                          const struct name_row *rows, size_t n);

#endif
