/* store/store.h: one node's disks.
 *
 * An object is one record {bucket id, name} → {stamp, version, size, checksum, custom metadata, where the content is}
 * in the RocksDB of one mountpath, and its content: small ones in the same RocksDB (a column family of their own, blob
 * files), larger ones in immutable content files, or chunks of them.
 *
 * Commit: content file written and synced, then one batch of records, synced, by the mountpath's commit thread (group
 * commit); only then the call returns or the callback runs. All changes of a mountpath's records go through its commit
 * thread, in order: numbering, conditions and "same content" are decided there, so that each key is a linearizable
 * register without name locks. Readers never wait for writers: they see the record before or after.
 *
 * Cache: contents (record, and bytes or verified descriptors) are shared, immutable, reference-counted, kept in a
 * bounded cache that commits keep coherent: once a write has been acknowledged no reader gets an older content.
 *
 * Threads: any worker unless a comment says "loop". Errors: NOT_FOUND, CORRUPT, IO, NO_SPACE, PRECONDITION, INVALID. */
#ifndef ORLOP_STORE_STORE_H
#define ORLOP_STORE_STORE_H

#include "base/arena.h"
#include "base/buf.h"
#include "os/file.h"
#include "store/object.h"

struct store;

/* ---- life ---- */
#define STORE_SMALL_MAX_DEFAULT (32u * 1024u)
struct store_options {
        const char *const *paths; /* mountpaths: one directory per disk; created if absent */
        const char *const *labels;/* may be null; items may be null */
        unsigned npaths;
        /* May be null. True: the path was in use before, so one where nothing lies (a disk that is not mounted) is not
         * made anew, it could not be opened. */
        const bool *known;
        /* Written into each mountpath's identity at first use; else compared: ERR_FOREIGN. */
        const char *cluster_uuid, *target_id;
        uint32_t node;            /* number in stamps */
        size_t small_max;         /* contents up to this live in RocksDB; 0: 32 KiB */
        size_t cache_bytes; /* bound of the content cache (memory); 0: 64 MiB, and never above 1/8 of the machine's */
        bool cache_grows;         /* … or more, as long as as much memory again is free */
        size_t write_buffers;     /* bytes for the unflushed writes of all disks; 0: no limit */
        uint64_t page_cache;      /* its most: contents of larger buckets pass; 0: none do */
        unsigned cache_files;     /* bound of open descriptors; 0: 1/4 of RLIMIT_NOFILE, at most 8,192 */
        int64_t verify_expiry_ns; /* contents in the cache are verified again after this; 0: 1 min */
        /* The time of the cluster, ns since 1970: the physical part of stamps. now_ns may be null: the wall clock.
         * Called by any thread, often; must not block. It may jump: stamps never go back. */
        struct {
                int64_t (*now_ns)(void *arg);
                void *arg;
        } clock;
        /* Renders bytes that the upper layer wants beside a cached content (ready-made response headers); may be null.
         * Pure, any thread. */
        void (*render)(const struct obj_key *key, const struct obj_meta *meta, struct buf *out);
        bool by_size; /* if all disks are new, they get objects in proportion to their sizes */
};
/* Before anything is opened in a directory that may have been a mountpath: if its disk is full, the space that was kept
 * for this is given back. */
void store_make_room(const char *path);
/* Opens (or makes) all mountpaths, takes their locks (ERR_IN_USE), rolls recovery, starts commit threads and background
 * cleaning. A mountpath that can not be opened is reported and disabled if others remain, and until it is enabled,
 * disabled or detached what is not found elsewhere is an error (UNAVAILABLE), and so are listings; none left is an error. */
MUST_CHECK struct err *store_open(const struct store_options *o, struct store **ret);
/* Whose a directory is: the cluster's and the target's id, as they were given when it was made. Nobody may have it open.
 * NOT_FOUND, CORRUPT, IN_USE. */
MUST_CHECK struct err *store_owner(const char *path, char ret_cluster[static 64], char ret_target[static 64]);
/* Ends background work, waits for commits, syncs, closes. */
void store_close(struct store *s);

/* ---- reading ---- */
struct content; /* one version of one object, pinned */

/* From the cache only: a reference, or null when absent, expired, or not wholly in memory or verified. Never blocks:
 * loops may call it. */
struct content *store_cached(struct store *s, const struct obj_key *key);
/* The current content, through the cache. A small one is verified; of a large one what is asked for is, by
 * content_verify, content_parts or content_read. NOT_FOUND, CORRUPT, IO. The caller content_unref()s. */
MUST_CHECK struct err *store_open_object(struct store *s, const struct obj_key *key, struct content **ret);
/* Brings an object into memory that will be read soon, as far as it is small. */
void store_read_ahead(struct store *s, const struct obj_key *key);
/* Metadata alone (no content is opened); strings are valid until the arena ends. */
MUST_CHECK struct err *store_head(struct store *s, const struct obj_key *key, struct arena *a, struct obj_meta *ret);
/* One more reference. Any thread. */
struct content *content_ref(struct content *c);
/* Gives a reference back. Any thread, loops too (descriptors are closed by the background). */
void content_unref(struct content *c);
/* As content_unref, for body sources. */
void content_release(void *content);
/* Metadata; lives as long as the content. */
const struct obj_meta *content_meta(const struct content *c);
/* What options.render made for it. */
struct str content_rendered(const struct content *c);
/* The bytes when they are in memory, else p null. */
struct str content_mem(const struct content *c);
/* Marks it as read now (atime); cheap; loops too. */
void content_touch(struct content *c);
struct content_part {
        int fd;
        int64_t offset, length;
};
/* Whether a range may be sent straight from descriptors: all of it verified and not expired. Loops may call it. */
bool content_range_ready(const struct content *c, uint64_t offset, uint64_t length);
/* Whether it has too many files to keep them all open. No range of it is ever ready: use content_read. */
bool content_is_streamed(const struct content *c);
/* Has the kernel read what will be asked for soon; does not wait. */
void content_will_need(struct content *c, uint64_t offset, uint64_t length);
/* Descriptor ranges of a byte range, in order, in the arena; they live as long as the content. What of it is not ready
 * is verified first (reads it: ask for a large object piece by piece). Contents in memory have none (ERR_INTERNAL). */
MUST_CHECK struct err *content_parts(struct content *c, uint64_t offset, uint64_t length, struct arena *a,
                                     const struct content_part **ret, unsigned *ret_n);
/* Verifies the blocks of a range (reads them). ERR_CORRUPT, IO. What is bad here but whole in a further copy is fine for
 * content_read, and not ready. */
MUST_CHECK struct err *content_verify(struct content *c, uint64_t offset, uint64_t length);
/* Reads and verifies bytes. Exactly n. */
MUST_CHECK struct err *content_read(struct content *c, uint64_t offset, void *p, size_t n);
#define STORE_WINDOW_MAX ((size_t)8 << 20)
/* Memory for the buffers of many ranges (read_ahead.h), n bytes. Null: windows have a sixteenth of the memory already. */
char *store_window_take(struct store *s, size_t n);
/* Gives it back. Null is fine. Loops may call it. */
void store_window_give(struct store *s, char *window, size_t n);

/* Has a content made anew that is bad here and has no other whole copy (put_attrs.again), by means of its own: other nodes may
 * know it. key: of an object, or of a slice (store_slice_of). Null: it is whole. Called by those who read objects, and by store_scrub, with
 * no lock held; may block. */
typedef struct err *store_mend_fn(void *arg, const struct obj_key *key);
/* Sets it, once, before anything is read that way. */
void store_set_mend(struct store *s, store_mend_fn *fn, void *arg);
/* Reads all of a content from the disk, without help of others. NOT_FOUND; CORRUPT, IO: it is bad. */
MUST_CHECK struct err *store_check(struct store *s, const struct obj_key *key);

/* ---- writing ---- */
struct put; /* a content being written; nobody sees it before commit */

/* Why data is written. The purpose decides how full a disk may get (docs/design/store.md#space). */
enum space_purpose {
        SPACE_FOR_CLIENT,      /* up to space.out_of_space */
        SPACE_FOR_REPAIR,      /* leaves the last STORE_HEADROOM_PCT percent to clients */
        SPACE_FOR_REPLACEMENT, /* as much data is removed afterwards, so one file may pass the limit */
};

/* Begins a put. `size_hint` is in bytes, or -1 if the size is unknown. Small data stays in memory, and larger data goes
 * to a file. A repair reserves its whole size on all of its disks now. NO_SPACE: the purpose has no room. */
MUST_CHECK struct err *store_put_begin(struct store *s, const struct obj_key *key, int64_t size_hint,
                                       enum space_purpose purpose, struct put **ret);
/* Adds bytes. On error the put must be aborted. */
MUST_CHECK struct err *store_put_write(struct put *p, const void *data, size_t n);
/* Bytes so far. */
uint64_t store_put_size(const struct put *p);
/* Reads exactly n of them back, checked: for who must pass them on before the commit. Once that was done, with n 0 too, several threads may do it at once. CORRUPT, IO. */
MUST_CHECK struct err *store_put_read(struct put *p, uint64_t offset, void *buf, size_t n);
/* Adds all data of an open version to a put that has no written bytes, without copying it if it is a file on the same disk.
 * Such a put cannot be read or written afterwards, and its commit is CONFLICT if the mountpaths have changed meanwhile. */
MUST_CHECK struct err *store_put_join(struct put *p, struct content *from);
/* Gives an empty put the size of data that is stored elsewhere. Its commit needs put_attrs.layout. */
void store_put_elsewhere(struct put *p, uint64_t size);
/* The disk may begin to take them: a hint, for who has other things to do before the commit. */
void store_put_write_back(struct put *p);
/* Where bytes that were written can be read by others, without their checksums: the descriptor, which is the put's, and how many it has
 * from the first one on. -1: they are in memory. */
int store_put_file(const struct put *p, uint64_t *ret_size);
/* Makes it the object's content. Ends the put whatever the outcome. */
MUST_CHECK struct err *store_put_commit(struct put *p, const struct put_attrs *a, struct put_result *ret);
/* Drops it. Null is fine. */
void store_put_abort(struct put *p);
/* A whole small content (n <= small_max) in one call that never blocks: loops may call it. key->name and attrs' strings
 * are copied; `data` stays the caller's and must live until `done` is called. `done` runs later on the commit thread,
 * exactly once: it owns e. Returns false when the commit queue is full: nothing was taken.
 * Only workers may pass another purpose than a client's. */
typedef void store_put_done_fn(void *arg, struct err *e, const struct put_result *r);
bool store_put_small_async(struct store *s, const struct obj_key *key, const void *data, size_t n, enum space_purpose purpose,
                           const struct put_attrs *a, store_put_done_fn *done, void *arg) MUST_CHECK;
/* Called on a commit thread after each batch's `done` calls: for batching wake-ups. Null: none; when this returns the
 * one before is not called any more. */
void store_set_batch_hook(struct store *s, void (*fn)(void *arg), void *arg);
/* Largest content for store_put_small_async. */
size_t store_small_max(const struct store *s);

/* Removes the object. NOT_FOUND, PRECONDITION. */
MUST_CHECK struct err *store_delete(struct store *s, const struct obj_key *key, const struct obj_cond *cond, bool fast);
/* Changes custom metadata only; size, version and content stay, the stamp is new. */
MUST_CHECK struct err *store_set_custom(struct store *s, const struct obj_key *key, struct str custom, bool replace,
                                        bool fast);
#define STORE_CHUNKS_MAX 9999u /* wire */
/* Has the content lie in chunks of this size (the last may be shorter), or as one (0). Readers see no difference: stamp,
 * version and times stay. *ret_changed false: it lies so already. NOT_FOUND; TOO_LARGE: more than STORE_CHUNKS_MAX;
 * PRECONDITION: somebody else has changed the object meanwhile. */
MUST_CHECK struct err *store_repack(struct store *s, const struct obj_key *key, uint64_t chunk_size, bool fast,
                                    bool *ret_changed);
/* As store_set_custom, if the record has this stamp; else PRECONDITION. */
MUST_CHECK struct err *store_set_custom_of(struct store *s, const struct obj_key *key, struct stamp only,
                                           struct str custom, bool replace, bool fast);
/* Gives an object another name within its bucket (or another bucket id); an object that has the new name is replaced.
 * Readers see one of the names at any time after a crash, never neither. After another error than NOT_FOUND both may be there: a further
 * call ends it. NOT_FOUND. */
MUST_CHECK struct err *store_rename(struct store *s, const struct obj_key *from, const struct obj_key *to, bool fast);

/* ---- versions: buckets that keep them (put_attrs.keep, meta/version.h) ----
 *
 * The current version lies under the object's name, where ordinary calls find it; older ones under keys that
 * object_version_key() makes, where the same calls read them and change their pairs. A delete marker is a version that
 * ordinary reads, heads, conditions and scans take for absent. */

/* Deletes by a delete marker, whatever is there; older versions stay. PRECONDITION. */
MUST_CHECK struct err *store_put_marker(struct store *s, const struct obj_key *key, enum versions keep,
                                        const struct obj_cond *cond, bool fast, struct put_result *ret);
/* Removes the version with this id (0: the one called "null") for good. When it was the current one, the next older
 * takes its place. only (may be null): the stamp that its record must have, else PRECONDITION. NOT_FOUND. */
MUST_CHECK struct err *store_drop_version(struct store *s, const struct obj_key *key, uint64_t id,
                                          const struct stamp *only, bool fast);

/* ---- many nodes: order, epochs, tombstones, copies from elsewhere ----
 *
 * The larger stamp wins. A record is live (an object), a tombstone, or a moved marker of either; ordinary reads, heads,
 * conditions and scans take the last two for absent. */

/* Stamps given from now on are larger than this. Loops may call it. Kept over a restart with the next change only. */
void store_clock_observe(struct store *s, uint64_t hlc);
/* The largest stamp given or observed. Loops may call it. */
uint64_t store_clock_now(struct store *s);
/* A new stamp, larger than all that: for a write whose stamp others must know before it is committed (given). */
struct stamp store_clock_next(struct store *s);
/* What changes record as their epoch from now on (obj_meta.epoch); 0 at first, not kept over a restart. */
void store_set_epoch(struct store *s, uint64_t epoch);
/* While on, a delete, or a rename for the old name, leaves a tombstone. Off at first, not kept over a restart. */
void store_set_tombstones(struct store *s, bool on);
/* Removes tombstones and moved markers with stamp.hlc < hlc_before, one by one. None go while a mountpath is away that may
 * come back, or objects may lie on the wrong one (store_resilver). CANCELLED: the thread's token is stopped. */
MUST_CHECK struct err *store_purge(struct store *s, uint64_t hlc_before, uint64_t *ret_n);
/* As store_head, with tombstones and moved markers; NOT_FOUND only if there is no record at all. */
MUST_CHECK struct err *store_record_head(struct store *s, const struct obj_key *key, struct arena *a,
                                         struct obj_meta *ret);
/* The record has been handed to another node, which acknowledged it: drops the content and leaves a moved marker with
 * the metadata (custom pairs aside), durably. PRECONDITION when the current record does not carry this stamp; marked
 * already is fine. Call it from many workers: they share one sync. */
MUST_CHECK struct err *store_mark_moved(struct store *s, const struct obj_key *key, struct stamp stamp);
struct store_moved {
        const struct obj_key *key;
        struct stamp stamp;
        struct err *err; /* out: as store_mark_moved; the caller's */
};
/* store_mark_moved() for n records, which share one sync. */
void store_mark_moved_all(struct store *s, struct store_moved *list, unsigned n);
/* A delete that another node sent: installed by the rule of put_attrs.given; one that is superseded is no error. Durable. */
MUST_CHECK struct err *store_put_tombstone(struct store *s, const struct obj_key *key, struct stamp stamp,
                                           uint64_t epoch);
/* The same with all that the other node's tombstone says. */
MUST_CHECK struct err *store_copy_tombstone(struct store *s, const struct obj_key *key, const struct obj_meta *m, uint64_t epoch);
/* Nobody has anything newer: raises the epoch of an object or tombstone that carries this stamp, else PRECONDITION. Not
 * synced: a power cut takes the epoch back. */
MUST_CHECK struct err *store_confirm(struct store *s, const struct obj_key *key, struct stamp stamp, uint64_t epoch);

/* ---- append and multipart: work that outlives requests and restarts ---- */

/* Starts a multipart upload; id is 16 characters. custom: packed pairs for the finished object. */
MUST_CHECK struct err *store_upload_create(struct store *s, const struct obj_key *key, struct str custom,
                                           char ret_id[static 17]);
/* Begins writing one part (1..10,000); commit with store_upload_part_commit, or store_put_abort. UPLOAD_NOT_FOUND. */
MUST_CHECK struct err *store_upload_part_begin(struct store *s, const struct obj_key *key, struct str id, unsigned part,
                                               int64_t size_hint, struct put **ret);
/* Ends the part; the last one of a number counts. cksum: of the part, may be empty. */
MUST_CHECK struct err *store_upload_part_commit(struct put *p, enum cksum_type type, struct str cksum);
struct upload_part {
        unsigned part;
        uint64_t size;
        int64_t mtime_ns;
        struct str cksum; /* arena */
        enum cksum_type cksum_type;
};
/* Parts stored so far, ascending. */
MUST_CHECK struct err *store_upload_parts(struct store *s, const struct obj_key *key, struct str id, struct arena *a,
                                          struct upload_part **ret, unsigned *ret_n);
/* The packed pairs that an upload was started with; in the arena. UPLOAD_NOT_FOUND. */
MUST_CHECK struct err *store_upload_custom(struct store *s, const struct obj_key *key, struct str id, struct arena *a,
                                           struct str *ret);
/* Drops an upload. UPLOAD_NOT_FOUND. */
MUST_CHECK struct err *store_upload_abort(struct store *s, const struct obj_key *key, struct str id);
struct upload_info {
        struct str id, name, custom; /* custom: the packed pairs that it was started with */
        int64_t created_ns;
};

/* Opens an append: with an empty id a new, empty one; else the
 * one that exists. Adds n bytes of data through put_write; the put is ended by store_append_end. Appends to one id are
 * serialized; two at a time: BUSY. */
MUST_CHECK struct err *store_append_begin(struct store *s, const struct obj_key *key, struct str id,
                                          char ret_id[static 17], struct put **ret);
/* Adds the bytes of a bucket's parts and unflushed appends to *sum. */
MUST_CHECK struct err *store_add_unfinished(struct store *s, uint64_t bid, uint64_t *sum);
/* Counts a bucket's appends that began after since_ns and have not been flushed. */
MUST_CHECK struct err *store_count_appends(struct store *s, uint64_t bid, int64_t since_ns, unsigned *ret);
/* Keeps what was written so far (durable unless fast); the id stays usable, also after a restart. */
MUST_CHECK struct err *store_append_end(struct put *p, bool fast);

/* An upload or append that is being finished. It cannot change until it is closed. */
struct unfinished;
/* Opens an upload, whose data is the listed parts. INVALID: they do not ascend, or one is missing. */
MUST_CHECK struct err *store_upload_open(struct store *s, const struct obj_key *key, struct str id,
                                         const unsigned *parts, unsigned n, struct unfinished **ret);
/* Opens an append. NOT_FOUND, BUSY. */
MUST_CHECK struct err *store_append_open(struct store *s, const struct obj_key *key, struct str id, struct unfinished **ret);
/* Its data, borrowed. */
struct content *store_unfinished_data(const struct unfinished *u);
/* Begins a put that takes over its files and needs no space. The put can only be committed or aborted, and its commit is
 * CONFLICT if the mountpaths have changed. UNSUPPORTED: the data is small or on another mountpath, and must be copied. */
MUST_CHECK struct err *store_put_adopt(struct unfinished *u, struct put **ret);
/* Closes it, and with `drop` removes it. Null is fine. */
MUST_CHECK struct err *store_unfinished_close(struct unfinished *u, bool drop);

/* ---- scanning ---- */
struct scan;
/* Iterates a bucket's records in bytewise order of names, merged over mountpaths; with this prefix, strictly after
 * start_after (may be empty). Sees a state not older than the open. */
MUST_CHECK struct err *store_scan_open(struct store *s, uint64_t bid, struct str prefix, struct str start_after,
                                       struct scan **ret);
/* As store_scan_open, with tombstones, moved and delete markers (obj_meta.tombstone, moved, marker). */
MUST_CHECK struct err *store_scan_open_all(struct store *s, uint64_t bid, struct str prefix, struct str start_after,
                                           struct scan **ret);
/* As the two above with older versions too, each behind its successor, and delete markers. */
MUST_CHECK struct err *store_scan_open_versions(struct store *s, uint64_t bid, struct str prefix, struct str start_after,
                                                bool all, struct scan **ret);
/* As store_scan_open_versions with all, over all buckets from this one on: bucket ids ascending, names ascending within; of the first
 * bucket only names after start_after. It holds a state of the records as long as it is open: a long walk ends it after
 * some thousand records and begins a new one at store_scan_bid and the last name. What lies on a mountpath that is away
 * (store_away()) is left out. */
MUST_CHECK struct err *store_scan_open_node(struct store *s, uint64_t bid, struct str start_after, struct scan **ret);
/* The bucket of the record that store_scan_next gave last. */
uint64_t store_scan_bid(const struct scan *sc);
/* The next record; *ret_name and *ret_meta are valid until the next call. False at the end or on error. full: decode
 * all members; else size, version, times, flags, and the pairs of an encrypted object. */
bool store_scan_next(struct scan *sc, bool full, struct str *ret_name, struct obj_meta *ret_meta);
/* Goes on at the first name >= this one. */
void store_scan_seek(struct scan *sc, struct str name);
/* Ends it; returns the error that stopped it, if any. */
MUST_CHECK struct err *store_scan_close(struct scan *sc);

/* ---- buckets ---- */

/* Forgets a bucket: all its objects, slices and uploads are gone for readers of that id at once (the caller has unpublished
 * it), removed in the background, also after a restart. */
MUST_CHECK struct err *store_bucket_drop(struct store *s, uint64_t bid);
struct store_held {
        uint64_t bytes, objects; /* older versions counted; further copies and slices not */
        bool known;              /* false: a disk that an older program has used is still being counted */
};
/* What the objects of a bucket on this node come to, as of the last commit. Cheap; loops may call it. */
void store_held(struct store *s, uint64_t bid, struct store_held *ret);
/* Visits the id of each bucket of which something lies here and that is not dropped; an id may come more than once. Slices come under
 * theirs, with BID_SLICES set. */
MUST_CHECK struct err *store_buckets_each(struct store *s, struct err *(*fn)(void *arg, uint64_t bid), void *arg);

/* ---- further copies of objects, on different mountpaths (docs/design/disks.md) ---- */

/* The objects of a bucket have so many copies from now on, their own record counted: what is acknowledged after the return
 * has them. Objects that are there already get them, or lose those too many, by store_mirror. Kept over a restart. */
MUST_CHECK struct err *store_bucket_copies(struct store *s, uint64_t bid, unsigned copies);
/* Has every object of a bucket have as many copies as store_bucket_copies said last, and no more. go_on and CORRUPT: as
 * store_resilver. */
MUST_CHECK struct err *store_mirror(struct store *s, uint64_t bid,
                                    bool (*go_on)(void *arg, uint64_t objects, uint64_t bytes), void *arg);

/* ---- mountpaths and space ---- */
enum mountpath_state { MOUNTPATH_ACTIVE, MOUNTPATH_DISABLED, MOUNTPATH_FAILED };
struct mountpath_info {
        char path[512], label[64];
        enum mountpath_state state;
        struct fs_usage fs;
        uint64_t objects_estimate;
        unsigned index;
        bool unopened; /* DISABLED by no one's will: it could not be opened, or has failed */
        bool full;     /* FAILED for want of space alone */
        int64_t hangs_ns; /* for how long its disk has not answered; 0: it does */
        uint64_t unrepaired; /* corrupt objects and slices that a scrub could not repair; only a full scrub lowers it */
};
/* All mountpaths; n <= max. */
MUST_CHECK struct err *store_mountpaths(struct store *s, struct mountpath_info *ret, unsigned max, unsigned *ret_n);
/* "/path" of an index, "" if unknown; static for the life of the store. Loops may call it. */
const char *store_mountpath_path(struct store *s, unsigned index);
/* "sda" of an index, "" if none; label likewise. */
const char *store_mountpath_disk(struct store *s, unsigned index);
/* Before an attach: what lies in a directory that is not in use is set aside. INVALID, FOREIGN,
 * IN_USE. */
MUST_CHECK struct err *store_mountpath_anew(struct store *s, const char *path);
/* Before an attach or an enable: accepts the disk even if it is outdated (disks/outdated.h). */
MUST_CHECK struct err *store_mountpath_trust(struct store *s, const char *path);
/* Adds a directory. NOT_FOUND (absent), INVALID (nested, duplicate), FOREIGN, IN_USE, CONFLICT (outdated). */
MUST_CHECK struct err *store_mountpath_attach(struct store *s, const char *path, const char *label);
/* Takes it out: disable keeps what it holds for a later enable; detach moves its objects to the others first (blocks;
 * progress by store_mountpaths) unless no_resilver. MOUNTPATH_NOT_FOUND; the last active one: INVALID. *ret_changed
 * false: it was in that state already. With objects to be moved: CONFLICT while uploads or appends in progress lie on it;
 * CORRUPT when some objects can not be read: it takes no new ones then and goes on to answer for these; call again once
 * they are deleted, or with no_resilver. */
MUST_CHECK struct err *store_mountpath_detach(struct store *s, const char *path, bool no_resilver, bool *ret_changed);
/* See store_mountpath_detach. */
MUST_CHECK struct err *store_mountpath_disable(struct store *s, const char *path, bool no_resilver, bool *ret_changed);
/* Brings a disabled one back; objects that were replaced or deleted meanwhile do not come back. */
MUST_CHECK struct err *store_mountpath_enable(struct store *s, const char *path, bool *ret_changed);
/* Whether there was any error of a disk since the start. Cheap; loops may call it. */
bool store_disk_errors(struct store *s);
/* Whether a mountpath is out of service for its errors, hangs, or takes no writes. Cheap; loops may call it. */
bool store_disk_fault(struct store *s);
#define STORE_ERRORS_KEPT 64u
/* Errors of a mountpath's disk within the last window_ns, at most STORE_ERRORS_KEPT. */
unsigned store_mountpath_errors(struct store *s, unsigned index, int64_t window_ns);
/* Writes, syncs and reads back so many files, and reads as many of those that lie there. *ret_errors: how often the disk
 * failed. MOUNTPATH_NOT_FOUND, BUSY: it is not open. */
MUST_CHECK struct err *store_mountpath_test(struct store *s, const char *path, unsigned files, unsigned *ret_errors);
/* Takes one out as it is, since its disk fails. What is not found elsewhere is an error from then on, not absent, until it
 * is enabled, disabled or detached; in buckets whose objects all have more copies than mountpaths are missing nothing is
 * lost. INVALID: the last active one. *ret_changed false: it was out already. */
MUST_CHECK struct err *store_mountpath_fail(struct store *s, const char *path, bool *ret_changed);
/* Moves every object to the mountpath that HRW gives it. `go_on` may be null; false from it stops the work
 * (CANCELLED). CORRUPT tells how many objects can not be read and stay where they are; all others have been moved. */
MUST_CHECK struct err *store_resilver(struct store *s, bool (*go_on)(void *arg, uint64_t objects, uint64_t bytes),
                                      void *arg);

struct scrub_report {
        uint64_t objects, bytes; /* read: each copy counts */
        uint64_t bad, repaired;
        uint64_t bad_databases; /* with a missing or truncated file */
};
/* Reads all that is stored, of one bucket or of all (0), and repairs from other copies what proves bad. go_on may be null;
 * called after each content; false from it: CANCELLED. What is bad and has no other copy is said to the log. */
MUST_CHECK struct err *store_scrub(struct store *s, uint64_t bid, bool (*go_on)(void *arg, const struct scrub_report *so_far),
                                   void *arg, struct scrub_report *ret);

struct watermarks {
        int cleanup_pct, low_pct, high_pct, out_of_space_pct;
};
/* Sets the marks (from the configuration). */
void store_set_watermarks(struct store *s, const struct watermarks *w);
enum space_state { SPACE_OK, SPACE_LOW, SPACE_HIGH, SPACE_OUT };
struct store_usage {
        uint64_t used, avail;      /* bytes over distinct file systems */
        int pct_max, pct_avg, pct_min;
        enum space_state state;
};
/* Sampled every few seconds; cheap; loops may call it. */
void store_usage(struct store *s, struct store_usage *ret);
/* A file without a name on the mountpath with the most room, for what is kept for a while; the caller closes it, and it is
 * gone. NO_SPACE. */
MUST_CHECK struct err *store_scratch(struct store *s, int *ret_fd);
/* Removes work files, trash and contents without a record that are older than min_age; returns what was freed. */
MUST_CHECK struct err *store_cleanup(struct store *s, int64_t min_age_ns, uint64_t *ret_files, uint64_t *ret_bytes);

struct store_stats {
        uint64_t cache_bytes, cache_entries, cache_files, cache_hits, cache_misses;
        uint64_t commits, batches, io_errors, corrupt, verify_bytes;
        uint64_t passed; /* contents read by content_pass */
        uint64_t continued; /* contents whose readers have needed other nodes */
};
/* Numbers of this moment. Loops may call it. */
void store_stats(struct store *s, struct store_stats *ret);
struct memory_use;
/* Adds the store's caches and buffers to `use` (os/memory_use.h). */
void store_memory_use(struct store *s, struct memory_use *use);

#endif
