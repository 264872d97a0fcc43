/* store/commit/commit_priv.h: what commit.c (queue and thread) and decide.c (what a change does to the records) share. */
#ifndef ORLOP_STORE_COMMIT_COMMIT_PRIV_H
#define ORLOP_STORE_COMMIT_COMMIT_PRIV_H

#include "store/cache.h"
#include "store/commit/counts.h"
#include "store/timings.h"

/* A key as this batch sees it: what is stored, then what the changes of the batch made of it. */
struct entry {
        struct obj_key key;
        uint64_t digest;
        struct str k;           /* encoded key */
        bool present;           /* a record, perhaps a tombstone */
        bool touched;           /* changed by this batch: cache_change_begin was called */
        bool everywhere;        /* mixed: all mountpaths were asked, not only this one */
        struct record record;   /* texts in the batch's arena */
        struct str small;       /* small content that this batch writes; null p: see the database */
        struct mountpath *other;  /* mixed: the record above lies there */
        struct mountpath *forget; /* where an older copy lies that this batch made superfluous */
        struct stamp forget_stamp;
        bool counts;            /* counts.h: what lies here does, with so many bytes */
        uint64_t counted;
};
/* A content that became garbage by a change of this batch. */
struct garbage {
        struct content_id id, first; /* first: of the same content */
};
struct committer {
        struct mountpath *mp;
        struct thread *thread;
        struct mutex lock; /* guards the queue */
        struct cond work, room;
        struct list queue;
        struct list *writing; /* the changes of the batch that is being written, or null */
        unsigned queued;
        size_t queued_bytes;
        bool stop;
        _Atomic bool failed; /* a write or sync failed: nothing is written any more */
        _Atomic bool unsynced; /* written without sync since the last sync */
        _Atomic uint64_t timings[STORE_TIMING_SLOTS];
        /* the commit thread's alone */
        struct records_batch *batch;
        struct arena arena;
        struct buf encoded;
        struct entry **table;
        unsigned table_size, entries, entries_cap;
        struct entry **list;
        struct garbage *garbage; /* contents to discard once this batch is on stable storage */
        size_t ngarbage, garbage_cap;
        struct name_change *change; /* of the op that is being decided, or null */
        bool spoiled;            /* memory was short for what a decision wanted to write: nothing of the batch may be */
        struct bucket_held *held;       /* counts.h: by how much the batch changes what buckets hold */
        unsigned nheld, held_cap;
        bool miscounted;         /* a record that can not be read went */
        bool recounted;          /* the batch ends a recount */
        bool stamped;            /* the batch gives stamps: it carries the high-water too */
};

/* batch_key.c */
/* Ready for a batch of n changes. */
MUST_CHECK struct err *decide_begin(struct committer *c, unsigned n);
/* After the batch was written or not: ends the changes of the cache. */
void decide_end(struct committer *c);
/* The entry of a key, loaded if it is new. set null: only what lies on this mountpath counts. */
MUST_CHECK struct err *entry_get(struct committer *c, const struct obj_key *key, const struct mp_set *set,
                                 struct entry **ret);
/* Whether there is an object. */
bool entry_alive(const struct entry *en);
/* Whether there is a version: an object or a delete marker. */
bool entry_kept(const struct entry *en);
/* Has a record's texts live as long as the batch. */
MUST_CHECK struct err *entry_keep_texts(struct committer *c, struct record *r);
/* Makes `r` the entry's record, here; small: the bytes of a small content that is new, else null. */
void entry_set(struct committer *c, struct entry *en, const struct record *r, struct str small);
/* Removes the entry's record here. */
void entry_remove(struct committer *c, struct entry *en);
/* A new stamp, larger than the entry's. */
struct stamp entry_stamp(struct committer *c, const struct entry *en);
/* Notes a stamp that another node gave, so that this one's will be larger, after a restart too. */
void entry_observe(struct committer *c, struct stamp stamp);

/* decide.c */
/* Decides one change: adds to c->batch and sets op->happened, or sets op->err or op->result.noop. */
void decide(struct committer *c, struct commit_op *op);
/* Whether an older copy of what goes may come back, from another node or mountpath. */
bool decide_leaves_traces(const struct committer *c, const struct commit_op *op);
/* The record goes; a tombstone takes its place then. */
void decide_bury(struct committer *c, const struct commit_op *op, struct entry *en, struct stamp stamp, int64_t now_ns);
/* null_version: the tombstone counts for all copies of the version called "null" that are older, whatever their keys. */
void decide_bury_as(struct committer *c, const struct commit_op *op, struct entry *en, struct stamp stamp, int64_t now_ns, bool null_version);
/* The bytes of an entry's small content, as of this batch; in the arena or borrowed from an op. Null p: it has none. */
MUST_CHECK struct err *decide_small_of(struct committer *c, const struct entry *en, struct str *ret);
/* The record has taken its content along to another key. */
void decide_content_moved(struct entry *en);
/* Whether a condition holds: PRECONDITION; IO where that is not known. */
MUST_CHECK struct err *decide_cond(const struct entry *en, const struct mp_set *set, const struct obj_cond *cond);
/* What the caller learns: this record. */
void decide_report(struct commit_op *op, const struct record *r, uint64_t old_version, bool noop, bool replaced);

/* decide_versions.c: buckets that keep versions */
struct keeping {
        struct entry *to;     /* where the current version goes on; null: it does not */
        struct str small;     /* its small content */
        struct entry *unnamed; /* an older version called "null" that the new one replaces; null: none */
        struct entry *trace;  /* where a copy of what is replaced must not come back; null: nowhere */
        bool ended;           /* nothing is replaced; the trace is of the version called "null" that was deleted before */
};
/* What a write does to the versions of the name whose current record is en's. BUSY: it lies on another mountpath. */
MUST_CHECK struct err *decide_keep(struct committer *c, struct commit_op *op, struct entry *en, struct keeping *ret);
/* Does it; before the entry gets its new record. */
void decide_keep_apply(struct committer *c, struct commit_op *op, struct entry *en, const struct keeping *k);
/* COMMIT_PLACE of a copy, beside which an older version of the name changes places with the current one, as it did at home:
 * the current one goes on under op->to, or the one that lies there gives its content to the new record r. */
MUST_CHECK struct err *decide_exchange(struct committer *c, struct commit_op *op, struct entry *en, struct record *r, struct str *small);
/* As decide_given_wins for a write, whose place may be among the older versions: then *en is that entry. */
MUST_CHECK struct err *decide_given_place(struct committer *c, struct commit_op *op, struct entry **en, bool *ret_wins);
/* UNAVAILABLE: a client's write could not keep its predecessor. */
MUST_CHECK struct err *decide_can_keep(const struct commit_op *op, const struct entry *en);
/* Checks a write that brings its own `born`. Under the name it must be the newest version, and under the key of an older
 * version it must be a missing one. Else PRECONDITION. */
MUST_CHECK struct err *decide_dated(struct committer *c, struct commit_op *op, struct entry *en);
/* COMMIT_DEMOTE and COMMIT_RESTAMP (mirror/rescue.c). PRECONDITION. */
MUST_CHECK struct err *decide_rescue(struct committer *c, struct commit_op *op);
/* COMMIT_DROP. NOT_FOUND, PRECONDITION, BUSY. */
MUST_CHECK struct err *decide_drop(struct committer *c, struct commit_op *op);

/* decide_names.c: buckets that are replicated across nodes */
struct revising {
        struct entry *head; /* null: the change makes no revision */
        struct name_change *change;
};
/* Loads the head of the name before a change is decided. UNAVAILABLE: it is not what the owner
 * expects, as after the loss of a disk. */
MUST_CHECK struct err *decide_revision_begin(struct committer *c, const struct commit_op *op, struct revising *ret);
/* Gives the head its new, unconfirmed revision after the change has happened. */
void decide_revision_end(struct committer *c, struct commit_op *op, const struct revising *v);
/* COMMIT_REPLACE. PRECONDITION, CONFLICT. */
MUST_CHECK struct err *decide_replace(struct committer *c, struct commit_op *op);

/* decide_given.c: what other nodes hand over, and what is handed to them */
/* Whether what another node sent with this stamp takes the place of the entry's record. If not, that is reported, and
 * an equal record's epoch raised. */
bool decide_given_wins(struct committer *c, struct commit_op *op, struct entry *en, struct stamp stamp, uint64_t epoch);
/* COMMIT_TOMBSTONE. */
MUST_CHECK struct err *decide_tombstone(struct committer *c, struct commit_op *op);
/* COMMIT_MOVED. BUSY: the record lies on another mountpath. */
MUST_CHECK struct err *decide_moved(struct committer *c, struct commit_op *op);
/* COMMIT_CONFIRM. BUSY: the record lies on another mountpath. */
MUST_CHECK struct err *decide_confirm(struct committer *c, struct commit_op *op);
/* COMMIT_PURGE. NOT_FOUND. */
MUST_CHECK struct err *decide_purge(struct committer *c, struct commit_op *op);

#endif
