/* store/engine.h: the store itself, its mountpaths, and the set of them that is active. For this folder alone.
 *
 * Locks, outer first: store.lock (mountpaths, sets, dropped buckets), committer.lock (its queue), cache shard,
 * background.lock. No lock is held while records are read or written, store.lock aside (changes of the set of
 * mountpaths). */
#ifndef ORLOP_STORE_ENGINE_H
#define ORLOP_STORE_ENGINE_H

#include <stdatomic.h>

#include "base/list.h"
#include "base/log.h"
#include "os/clock.h"
#include "os/fault.h"
#include "os/progress.h"
#include "os/thread.h"
#include "store/chunks.h"
#include "store/content/identity.h"
#include "store/disks/read_queue.h"
#include "store/records/record.h"
#include "store/records/records.h"
#include "store/store.h"

#ifndef LOG_FOLDER
#define LOG_FOLDER "store"
#endif

#define STORE_MOUNTPATHS_MAX 256

struct commit_op;
struct commit_row;
struct put;
struct put_copies;
struct content;
struct committer;
struct cache;
struct background;
struct buffers; /* os/buffers.h */
struct pool;
struct space;   /* disks/space.c: watermarks and samples */
struct uploads; /* upload/upload.c, upload/append.c: what is open in memory */
struct hints;   /* chunk/hints.h */
struct mirror;  /* mirror/set.c: numbers of copies, locks of keys that have some */

/* What lies on a mountpath, by bucket: commit/counts.h. */
struct bucket_held {
        uint64_t bid; /* 0: an empty place */
        int64_t bytes, objects;
};
struct counts {
        struct mutex lock; /* RANK_LEAF: guards the table, which the commit thread alone changes */
        struct bucket_held *table;
        unsigned size, n;
        _Atomic bool known; /* they are complete */
        _Atomic bool due;   /* all records are to be counted */
};

/* One directory. Lives as long as the store; `records`, `contents` and `committer` only from mountpath open to close
 * (see users). */
struct mountpath {
        struct store *store;
        unsigned index;
        char path[512], label[64], disk[32];
        char id[32];     /* of the identity file: text, also the key of placement */
        uint64_t digest; /* of id */
        dev_t dev;
        uint64_t size;          /* of its file system; under store.lock */
        _Atomic unsigned share; /* its weight in the last set that had it, 1 to 1024 */
        int orlop_fd; /* <path>/orlop, locked */
        struct records *records;
        struct content_dir *contents;
        struct committer *committer;
        struct counts counts;
        _Atomic int state;      /* enum mountpath_state; FAILED: reads go on, writes are refused */
        _Atomic unsigned users; /* scans, puts in progress, background: close waits for them */
        _Atomic unsigned reading; /* threads that read its data files now */
        struct read_queue read_queue;
        _Atomic bool rotational; /* says the kernel */
        _Atomic int speed_score; /* disks/runs.c */
        _Atomic uint64_t unrepaired; /* see mountpath_info */
        _Atomic uint64_t postponed;  /* store_scrub_postponed() */
        /* lost.c: a count of added notes, and its value when the disk was last seen to have none. */
        _Atomic uint64_t lost_changes, lost_none_at;
        _Atomic int64_t scrubbed_ns; /* the date of the last whole scrub; 0: not read yet */
        _Atomic bool closing;   /* disabled: closed when the last user leaves */
        _Atomic bool open;
        _Atomic int64_t uncleaned_ns; /* wall clock of the opening whose cleaning is to come; 0: none */
        struct mutex spills_lock;     /* RANK_LEAF: guards `spills` */
        struct list spills;           /* scratch.c */
        struct mutex reserve_lock; /* RANK_LEAF: changes of orlop/reserve, disks/reserve.c */
        _Atomic unsigned probes;   /* odd while the reserve is made; see store__disk_usage() */
        _Atomic uint64_t unprobed; /* the free bytes that the last such attempt was to leave */
        _Atomic bool reserved;  /* it was made */
        _Atomic bool starved;   /* and has been used since */
        _Atomic int64_t credit;    /* bytes that may be written before the free space is measured again; disks/space.c */
        _Atomic bool near_repair_mark; /* so repairs cannot use the credit */
        _Atomic uint64_t promised; /* bytes that are admitted and not written yet; disks/reservation.c */
        _Atomic uint64_t dead_bytes; /* replaced or deleted in the database since disks/reclaim.c compacted it */
        _Atomic unsigned reclaim_rests; /* how often that file has found no further step to do */
        _Atomic uint64_t swept; /* chunk/sweep.c: store.joined + 1 at its last sweep */
        _Atomic uint64_t pulse; /* disks/pulses.c */
        uint64_t pulse_commits; /* the background's: of the store, at the last one */
        _Atomic int64_t commit_ns, tend_ns; /* when the commit thread and the background last made progress; 0: idle */
        _Atomic int64_t batch_ns; /* when the commit thread began its last batch */
        struct backlog backlog;
        _Atomic bool read_is_slow; /* asks the watch to sample the backlog */
        _Atomic int64_t hangs_ns; /* since when the disk has not answered, monotonic; 0: it does. disks/health.c */
        _Atomic unsigned stuck_reads, stuck_writes; /* abandoned calls that have not ended; disks/handover.h */
        _Atomic bool full;      /* FAILED for want of space: opened again when there is some */
        _Atomic bool detached;  /* not listed; the place is kept for its index and for another attach */
        _Atomic bool unopened;  /* asked for, and could not be opened, or has failed: what it holds is not known */
        _Atomic int fault;      /* enum disk_fault, except DISK_HUNG; until it is opened again */
        _Atomic unsigned missed;  /* checks in a row that missed its files */
        _Atomic bool abandoned; /* it was taken out for a hang, and has not been opened since */
        _Atomic bool resumes;   /* it was taken out because it hung, and returns when it responds */
        unsigned resumed;       /* how often it has; under store.lock */
        int64_t resume_ns, resume_pause_ns; /* the next try (0: not planned), and the last pause; under store.lock */
        _Atomic unsigned io_errors; /* since the start */
        struct buf
                drops; /* the IDs (u64) that have a marker of drop.c here; under store.drop_lock */
        _Atomic int64_t io_error_ns[STORE_ERRORS_KEPT]; /* monotonic, of the last ones; a ring */
};
/* The disks before a loss, and their weights (disks/homes.h). */
struct homes {
        unsigned n; /* 0: there is no note */
        uint64_t digests[STORE_MOUNTPATHS_MAX];
        uint32_t weights[STORE_MOUNTPATHS_MAX];
        bool lost[STORE_MOUNTPATHS_MAX];
};
/* The active mountpaths at a moment: immutable but for `users`. Whoever reads or changes objects enters the set for
 * that time; a change of the set waits until all left. */
struct mp_set {
        struct mountpath *mp[STORE_MOUNTPATHS_MAX];
        uint64_t digests[STORE_MOUNTPATHS_MAX]; /* of the first n, for meta/placement.h */
        uint32_t weights[STORE_MOUNTPATHS_MAX];
        unsigned n;      /* the first n take new objects */
        unsigned nall;   /* those from n on are being emptied: they are only looked at */
        bool mixed; /* objects may lie on another mountpath than the chosen one: look on all, the largest stamp wins */
        bool tombstones; /* a mountpath is away that may come back: deletes leave a tombstone */
        bool unmarked;   /* one of those is not marked as outdated (disks/outdated.h) */
        bool relies_on_tombstones; /* a disk that was declared lost is not marked as unsure (outdated.h) */
        const struct mountpath *unopened; /* one that could not be opened, or null: what is not found may lie there */
        unsigned nunopened;
        uint64_t losses; /* store_losses() */
        struct homes homes; /* before those losses */
        _Atomic unsigned users;
        struct mp_set *older;
};

struct readers { /* readers.h */
        struct mutex lock; /* RANK_LEAF */
        struct list of[64]; /* contents, by their first file */
        uint64_t held;      /* the bytes of the evicted ones among them */
        uint64_t released;  /* the bytes of those that were closed lately */
        int64_t released_ns;
};
enum { WINDOW_CLASSES = 8, WINDOWS_SPARE = 64 };
struct store {
        struct store_options o; /* texts are owned copies below */
        char cluster_uuid[64], target_id[64];
        struct records_env *env;
        bool crashed;      /* disks/trust.h; set at the opening */
        struct mutex lock; /* RANK_STORE: mountpaths, changes of the set */
        struct mountpath *mp[STORE_MOUNTPATHS_MAX]; /* by index; filled upwards, never emptied */
        _Atomic unsigned nmp;
        _Atomic(struct mp_set *) set; /* null while it is being changed */
        struct mp_set *sets;          /* all there ever were, freed at close */
        _Atomic uint64_t resilver_due; /* store_resilver_due(); changed under lock */
        uint64_t resilver_requests;    /* lock */
        /* RANK_STORE_MPATH: held while a copy is placed and the old one forgotten, so that a scan sees one of them. */
        struct mutex move_lock;
        _Atomic uint64_t hlc;         /* last stamp given or observed */
        _Atomic uint64_t epoch;       /* what changes record */
        _Atomic bool tombstones;      /* deletes leave one */
        struct cache *cache;
        size_t (*resize_other)(void *arg, size_t limit); /* memory.c: see memory_share.h */
        void *other_cache;
        size_t other_bytes;
        uint64_t let_go; /* memory.c: of the cache's bytes, those that were given back */
        _Atomic size_t window_bytes; /* memory.c */
        char *_Atomic spare_windows[WINDOW_CLASSES][WINDOWS_SPARE]; /* memory.c */
        struct recent *recent;                                      /* recent.h */
        struct buffers *buffers;
        _Atomic unsigned direct_readers; /* they share the buffers; large_read.c */
        _Atomic uint64_t watched_bytes; /* of the contents with watched_whole; large_read.c */
        struct readers readers;
        _Atomic unsigned content_files; /* open in contents, cached or not */
        unsigned content_files_max;     /* beyond it reads are refused, so that the records never lack a descriptor */
        struct pool *helpers; /* disks/handover.h */
        struct background *background;
        struct space *space;
        struct {
                struct mutex lock; /* RANK_LEAF: guards the next two members */
                struct list list;
                struct task *evictor;
                _Atomic uint64_t served;   /* waits that have found room */
                _Atomic unsigned freeing;  /* callers of store_await_freeing() */
        } waits;                           /* disks/waits.c */
        struct mutex repairs_lock;         /* RANK_LEAF: orders the reservations of repairs */
        _Atomic uint64_t repairs_admitted; /* bytes reserved by repairs since the start; disks/reservation.c */
        _Atomic(struct mountpath *) starved; /* one whose reserve is used, or null: puts are refused */
        struct uploads *uploads;
        struct mirror *mirror;
        struct mutex drop_lock; /* RANK_LEAF */
        uint64_t *dropped;      /* bucket ids dropped since the start, sorted */
        _Atomic unsigned ndropped;
        _Atomic uint64_t dropped_bits[4096]; /* a bit for the hash of each, so that other buckets need no lock */
        uint64_t *replicated;   /* store_set_replicated(), sorted; under drop_lock */
        _Atomic unsigned nreplicated;
        uint64_t *verifying;    /* store_bucket_verifies(), sorted; under drop_lock */
        _Atomic unsigned nverifying;
        uint64_t *refetching;   /* store_bucket_refetches(), sorted; under drop_lock */
        _Atomic unsigned nrefetching;
        uint64_t *evicting;     /* store_bucket_evicts(), sorted; under drop_lock */
        _Atomic unsigned nevicting;
        _Atomic int64_t unrecorded_reads_ns[1021]; /* atime.c; buckets that share an entry only evict later */
        struct mutex reads_lock; /* RANK_LEAF: guards the next two members, which belong to atime.c */
        struct buf reads;
        uint64_t reads_lost;
        struct name_changes {
                struct mutex lock; /* RANK_LEAF */
                struct list list;  /* struct name_change of names.h */
        } name_changes[256];       /* by digest */
        _Atomic unsigned nname_changes;
        _Atomic uint64_t name_tombstones;
        struct {
                _Atomic uint64_t made; /* name_tombstones when the last purge began */
                _Atomic uint64_t young,
                        stuck; /* what it has left, for its age or for another reason */
                _Atomic uint64_t records, removed;
        } purge;                        /* purge.c */
        _Atomic uint64_t losses, whole; /* whole: of which losses this node's own keys are here again */
        _Atomic uint64_t joined;        /* store_disks_joined() */
        unsigned returning;             /* under lock: outdated disks that are being checked */
        unsigned accepted;              /* under lock: those that have passed, and have not joined yet */
        _Atomic uint64_t returns;       /* store_outdated_returns() */
        _Atomic bool relies_on_tombstones; /* of the current set */
        _Atomic bool may_return;        /* a disk that is away was not given up */
        _Atomic bool needs_away;        /* store_set_needs_away() */
        _Atomic bool notes_homes;       /* store_note_homes() */
        _Atomic int64_t losses_ns;      /* wall clock: when the last of them was met */
        store_mend_fn *mend; /* null: nobody can; set once */
        void *mend_arg;
        bool (*bucket_name)(void *arg, uint64_t bid, struct buf *out); /* bucket_names.h; may be null; set once */
        void *bucket_name_arg;
        struct chunk_hooks chunk_hooks;
        struct hints *hints;
        _Atomic unsigned chunk_syncs; /* running; chunk/writer.c */
        _Atomic(void (*)(void *)) batch_hook;
        _Atomic(void *) batch_hook_arg;
        _Atomic unsigned batch_hook_users; /* commit threads that may be inside the hook */
        _Atomic uint64_t stat_commits, stat_batches, stat_io_errors, stat_corrupt, stat_verify_bytes;
        _Atomic uint64_t stat_passed, stat_continued;
        _Atomic bool stopping;
};

/* disks/set.c */
/* Enters the current set; waits while it is being changed. Pairs with store__set_leave. */
struct mp_set *store__set_enter(struct store *s);
/* As store__set_enter, null instead of waiting: loops. */
struct mp_set *store__set_try_enter(struct store *s);
/* Leaves a set. */
void store__set_leave(struct mp_set *set);
/* Takes the set away and waits until all left it (new ones wait); store.lock held. Pairs with store__set_publish.
 * UNAVAILABLE: requests wait for a disk in service that hangs, and the set stays. */
MUST_CHECK struct err *store__set_withdraw(struct store *s);
/* Makes a set the current one; it belongs to the store. store.lock held. */
void store__set_publish(struct store *s, struct mp_set *set);
/* The mountpath that HRW gives to this digest (obj_key_digest). */
struct mountpath *store__set_choose(const struct mp_set *set, uint64_t digest);
/* Takes a hold on a mountpath beyond a set: false when it is not open. */
bool mountpath_enter(struct mountpath *mp);
/* Gives the hold back. */
void mountpath_leave(struct mountpath *mp);
/* The next stamp of this node: after every stamp given or observed before and not before the clock (options). */
struct stamp store__stamp_next(struct store *s);
/* Makes sure that later stamps are after this one. */
void store__stamp_seen(struct store *s, struct stamp st);
/* INVALID for a stamp that no clock gave: none, or so late that the clock would run out. */
MUST_CHECK struct err *store__stamp_check(struct stamp st);

/* Whether what is missing of a bucket is asked of other nodes. */
bool store__is_elsewhere(struct store *s, uint64_t bid);
/* The word of dropped_bits for a bucket, and its bit. */
static inline _Atomic uint64_t *store__dropped_bit(struct store *s, uint64_t bid, uint64_t *ret_bit)
{
        uint64_t hash = hash_mix(bid);
        *ret_bit = UINT64_C(1) << hash % 64;
        return &s->dropped_bits[hash / 64 % ARRAY_LEN(s->dropped_bits)];
}
/* The list in which an open change of this name would be. */
static inline struct name_changes *store__name_changes(struct store *s, const struct obj_key *key)
{
        return &s->name_changes[obj_key_digest(key) % ARRAY_LEN(s->name_changes)];
}
/* Whether a bucket is replicated: store_set_replicated(). */
bool store__is_replicated(struct store *s, uint64_t bid);
/* Whether every read of a bucket is verified: store_bucket_verifies(). */
bool store__verifies(struct store *s, uint64_t bid);
/* See store_bucket_refetches(). */
bool store__refetches(struct store *s, uint64_t bid);
/* See store_bucket_evicts(). */
bool store__evicts(struct store *s, uint64_t bid);
/* Makes store__dropped() true for a bucket. */
MUST_CHECK struct err *store__note_dropped(struct store *s, uint64_t bid);
/* Whether a bucket was dropped. */
bool store__dropped(struct store *s, uint64_t bid);

#endif
