/* store/commit/commit.h: a change of records on its way to a commit thread. For this folder alone. */
#ifndef ORLOP_STORE_COMMIT_COMMIT_H
#define ORLOP_STORE_COMMIT_COMMIT_H

#include <semaphore.h>

#include "store/engine.h"
#include "store/unstored.h"
#include "store/names.h"

struct mirror_file;

enum commit_kind {
        COMMIT_PUT,    /* a new content, or the same with other attributes */
        COMMIT_DELETE,
        COMMIT_DROP,   /* one version for good: that with the id `version`; the next older one may become the current one */
        COMMIT_CUSTOM, /* attrs->custom and custom_mode only */
        COMMIT_RENAME, /* key → to, both on this mountpath */
        COMMIT_PLACE,  /* `record` as it is, if no record here has a stamp as large (resilver, restored copies) */
        COMMIT_FORGET, /* remove the record and content here if its stamp is cond.stamp: it lives elsewhere now */
        COMMIT_PURGE,  /* remove the record if it is no object and its stamp is cond.stamp */
        COMMIT_MOVED,  /* a moved marker instead of the record whose stamp is cond.stamp */
        COMMIT_TOMBSTONE, /* `record`, a tombstone that another node sent */
        COMMIT_CONFIRM, /* raise the epoch to `epoch` if the stamp is cond.stamp */
        COMMIT_REPACK, /* the same object in other files, as `record` says, if the stamp is cond.stamp */
        COMMIT_ATIME,  /* lazily kept access time, if the stamp still is cond.stamp */
        COMMIT_DEMOTE, /* the current version here becomes a noncurrent one, if its stamp is cond.stamp */
        COMMIT_RESTAMP, /* the current version here gets a new stamp, if its stamp is cond.stamp */
        COMMIT_REPLACE, /* `name_rows` as they are, if the head has the revision `expect` */
        COMMIT_ROWS,   /* nothing but `rows` */
        COMMIT_COUNT,  /* a step of `recount` */
};
struct commit_row {
        enum records_family family;
        struct str key, value;
        bool remove;
};
/* Whether a change that failed may be on the disk all the same: its contents must stay. */
static inline bool store__may_have_happened(const struct err *e)
{
        enum err_code code = err_code(e);
        return code == ERR_IO || code == ERR_NO_SPACE || code == ERR_UNAVAILABLE;
}
/* Takes e. Once the data files of a change are settled, UNCOMMITTED is UNAVAILABLE to the store's callers. */
static inline MUST_CHECK struct err *store__for_caller(struct err *e)
{
        return err_code(e) == ERR_UNCOMMITTED ? err_recode(e, ERR_UNAVAILABLE, "nothing was changed") : e;
}
/* Adds them to a batch. */
void store__add_rows(struct records_batch *b, struct records *r, const struct commit_row *rows, unsigned n);
/* One change. All pointers are borrowed until `done`, or until store__commit returns. */
struct commit_op {
        struct list link; /* the queue's */
        enum commit_kind kind;
        bool fast; /* the answer need not wait for stable storage */
        struct obj_key key;
        struct obj_key to; /* RENAME; PLACE: the older version of the name that changes places with the current one; name null: none */
        const struct put_attrs *attrs;  /* PUT, CUSTOM */
        const struct obj_cond *cond;    /* DELETE, DROP, FORGET, PURGE, MOVED, CONFIRM, REPACK, ATIME, DEMOTE, RESTAMP; may be null for the first two */
        uint64_t version;               /* DROP */
        uint64_t size;                  /* PUT: of the whole content */
        enum record_where where; /* PUT: FILE or CHUNKS; SMALL and EMPTY are chosen by size when `small` is set */
        struct str small;               /* PUT, PLACE, REPACK: bytes of a small content */
        struct content_id id;           /* PUT: content file */
        struct str chunks;              /* PUT: packed, see record_chunk_next */
        uint32_t nchunks;
        uint64_t max_chunk_size;
        const struct record *record;    /* PLACE, TOMBSTONE, REPACK */
        bool again;                     /* PLACE: also in place of a record with the same stamp */
        uint64_t epoch;                 /* CONFIRM */
        int64_t atime_ns;               /* ATIME */
        const struct revision *expect;  /* REPLACE; CONFIRM of a replicated name, else null */
        const struct name_row *name_rows; /* REPLACE */
        size_t nname_rows;
        struct recount *recount;        /* COUNT */
        const struct commit_row *rows;  /* further rows of the same batch, written only if the change happens */
        unsigned nrows;
        struct mp_set *set;             /* entered by the caller; left by him after the change (null for ROWS, COUNT, ATIME) */
        struct reservation *space;      /* PUT: the mirror copies use it up; may be null */
        struct mountpath *disk;         /* in a page: where it is committed */
        /* Outcome. After an I/O error (code IO, mountpath FAILED) nobody knows whether it happened: contents must not
         * be removed then. */
        struct err *err;
        struct put_result result;
        bool happened; /* it is in the records (not a no-op, no error) */
        _Atomic bool ended; /* in a page: the outcome is complete */
        bool behind;   /* it happened, and a full disk has not taken a copy of it yet: err is IO */
        bool revised;  /* it gave the head of its name a new revision */
        uint64_t older[NAME_TOUCHED_MAX]; /* older versions of the name that it may have made, changed or ended, by birth */
        unsigned nolder;
        uint64_t exchanged; /* the one of them that was the current version, or is it now; 0: none */
        /* Completion: called on the commit thread, once; the op belongs to the callee again. */
        void (*done)(struct commit_op *op);
        void *done_arg;
        size_t bytes; /* commit/commit.c's: size in the queue */
};
/* Whether a write may turn the current version of its name into a noncurrent one. */
static inline bool store__put_keeps(const struct put_attrs *a)
{
        return a->keep != VERSIONS_OFF || (a->given && a->has_id);
}
/* Hands over a change and waits for its outcome. Contents of the record that it replaced are removed in the background
 * afterwards. Returns op->err. */
MUST_CHECK struct err *store__commit(struct mountpath *mp, struct commit_op *op);
/* Queues several changes at once, so that they share a batch, and waits for all. On success each has its outcome in `err`. */
MUST_CHECK struct err *store__commit_all(struct mountpath *mp, struct commit_op *ops, unsigned n);
/* Changes on any disks for which one thread waits. It must stay in place until the wait has returned true. */
struct commit_page {
        sem_t ended;
        _Atomic unsigned pending;
        struct mp_set *set;
};
/* Queues each change at its op->disk, and skips those without one. The changes of one disk share a batch. A disk that
 * is known to hang or has failed refuses them in op->err. If `set` is not null, the page takes the caller's place in it,
 * and leaves it with the last change. */
void store__page_queue(struct commit_page *page, struct mp_set *set, struct commit_op *ops, unsigned n);
/* Returns true, once, when all changes have their outcomes. False: `patience_ns` has passed, and only changes with
 * op->ended may be looked at. A patience of 0 has no end. */
bool store__page_wait(struct commit_page *page, int64_t patience_ns);
/* As store__commit with op->done; false when the queue is full or the mountpath can not be written. Never blocks. */
bool store__commit_async(struct mountpath *mp, struct commit_op *op) MUST_CHECK;
/* As store__commit on the key's mountpath, for writes of objects and COMMIT_DROP: in buckets that keep versions all those
 * of the name are brought there first. The caller stands in the set. files: as mirror__commit. versions.c */
MUST_CHECK struct err *store__commit_versions(struct mp_set *set, struct commit_op *op, struct mirror_file *files,
                                              unsigned nfiles);
/* Calls fn for each older version of a name that a mountpath of the set holds, dead ones too, the newest first; what it does
 * with them is its own. Its error ends it. versions.c */
typedef struct err *store_older_fn(void *arg, struct mp_set *set, struct mountpath *mp, const struct obj_key *key);
MUST_CHECK struct err *store__each_older(struct mp_set *set, struct mountpath *mp, const struct obj_key *name, store_older_fn *fn,
                                         void *arg);
/* In a mixed set, moves the older versions of a name to the mountpath that the name chooses. versions.c */
MUST_CHECK struct err *store__gather_older(struct mp_set *set, const struct obj_key *name);
/* As store__commit_async, but a full queue takes it too: for the copies of a change that had its place in a queue. */
bool store__commit_after(struct mountpath *mp, struct commit_op *op) MUST_CHECK;
/* Writes rows alone: for uploads and appends. */
MUST_CHECK struct err *store__commit_rows(struct mountpath *mp, const struct commit_row *rows, unsigned n, bool fast);
/* Starts and ends the commit thread of an open mountpath. */
MUST_CHECK struct err *committer_start(struct mountpath *mp, struct committer **ret);
/* Has what was written without sync synced soon. Any thread; never blocks. */
void committer_sync_soon(struct committer *c);
/* As committer_sync_soon, for a mountpath that is held. */
void store__sync_fast(struct mountpath *mp);
/* For a disk that hangs: completes the queued changes, and those that are being written, with UNAVAILABLE on the
 * caller's thread. The mountpath becomes FAILED. */
void committer_abandon(struct committer *c);
/* Commits what is queued, then ends. Null is fine. */
void committer_stop(struct committer *c);

#endif
