/* mount/priv.h: what the files of the mount share.
 *
 * The mount's lock (shards.h) guards all structures, and is never held during a request. An operation also holds a claim on its
 * name, which keeps the path valid. A draft changes only under an exclusive claim, and so do a file's state and size. */
#ifndef ORLOP_MOUNT_PRIV_H
#define ORLOP_MOUNT_PRIV_H

#include <errno.h>
#include <stdatomic.h>

#include "base/list.h"
#include "base/str.h"
#include "client/edit.h"
#include "meta/edit.h"
#include "mount/mount.h"
#include "mount/quota.h"
#include "mount/ranges.h"
#include "mount/shards.h"
#include "mount/state.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "os/pool.h"
#include "os/thread.h"

#define STREAMS 32u /* sequential readers of one file that get read-ahead */
#define FILE_MAX ((uint64_t)5 << 40)
#define PINS_MAX 128u
#define REFUSALS_MAX 256u
#define CKSUM_TEXT 132
#define TIME_TEXT 80

enum kind { KIND_ABSENT, KIND_FILE, KIND_LINK, KIND_FOLDER };

/* What the server has under a name. */
struct facts {
        enum kind kind;
        uint64_t size;
        uint64_t cksum, version; /* their digests; 0: not known */
        uint64_t etag, path;     /* digests from a HEAD or a write. A rename can change the ETag */
        uint64_t tag;            /* the digest of a cloud's ETag, whether or not it is cached */
        size_t cksum_length;     /* tells a cloud's type of checksum from the cluster's */
        int64_t mtime_ns;
        bool brief;      /* a cloud's listing has given these facts, without the metadata */
        bool exact_time; /* the time is that of FILE_MTIME */
        bool marked;     /* the folder has a marker */
        bool unmatched;  /* no stored version has this data */
};

/* An object's name, or a folder's without the last slash. */
struct path {
        char text[ORLOP_OBJECT_MAX + 1];
};

/* A place in the tree. A rename moves it, together with its inodes and the names below it. */
struct name {
        struct name *parent; /* null for the root, and after this mount has removed the name */
        struct name *former_parent; /* of a removed name, with a reference; may be null */
        char *leaf;
        uint64_t leaf_hash;        /* it stays when the name is removed */
        struct mount_inode *inode; /* the newest; may be null */
        _Atomic uint64_t refs;
        uint64_t checked;         /* the tick of the last news of this name */
        _Atomic uint64_t changed; /* the tick of the last removal from this folder */
        atomic_uint users;  /* shared claims on this name, and all claims below it */
        bool exclusive;
        bool writable; /* rights.c: the server has not refused a write in this folder */
        enum note {
                NOTE_NONE,
                NOTE_FAILED_SAVE,  /* it must not be renamed while the server has `noted` */
                NOTE_LOCAL_FOLDER, /* its marker could not be stored */
        } note;
        struct facts noted;
        struct list in_notes; /* holds a reference */
};

/* What the kernel caches. Only this mount changes its data; another client's version is another inode.
 * bound.c has the exception. */
struct mount_inode {
        struct name *name;
        _Atomic uint64_t last_leaf_hash; /* a guess at its name's, for mount__hold_inode() */
        uint64_t number, refs;
        enum kind kind;
        struct facts stored;
        uint64_t size;
        int64_t mtime_ns;
        uint64_t open_etag; /* stored.etag at the last open */
        struct file *file; /* while it is open */
        bool was_read;     /* the kernel probably has its data */
        bool abandoned;    /* close() failed */
        bool cacheable;    /* the kernel can open it without a lookup */
        bool has_given_time; /* a program has set its time */
        unsigned removals; /* from this folder, while it had no marker */
        struct creator {
                bool known;
                uid_t uid;
                gid_t gid;
        } creator;
        /* bound.c */
        atomic_bool bound;
        int64_t refused_ns; /* its first ESTALE, or 0 */
        unsigned lookups;   /* their count at its last ESTALE */
        struct list link;
};

/* The changes since the file was last stored. */
struct draft {
        int fd; /* a sparse scratch file, or -1 */
        struct ranges written;
        uint64_t keep; /* other bytes before this offset are the object's; later ones are zero */
        enum {
                DRAFT_APPENDS,  /* to whatever the object is by then */
                DRAFT_EDITS,    /* the version that was opened */
                DRAFT_CREATES,  /* O_EXCL */
                DRAFT_REPLACES, /* any version */
        } intent;
        uint64_t id;
        uint64_t total;    /* bytes in all writes */
        uint64_t space;    /* its share of the quota: the written blocks that are not evicted */
        uint64_t resumed;  /* where the writer continued after it last returned to earlier data */
        bool returned;     /* it has not continued yet */
        struct facts sent; /* the last attempt, which may have taken effect */
        struct upload *upload;
};

/* What all handles of an inode share. */
struct file {
        struct mount *m;
        struct mount_inode *inode;
        struct list link, handles, locks;
        unsigned refs;
        atomic_uint readers, writers;
        atomic_uint pinning_readers; /* those of the readers that are pins */
        enum file_state state;
        int error; /* of FILE_BROKEN */
        struct draft draft;
        bool was_locked;      /* when it was last emptied, so it must not replace just any version */
        bool was_idle;        /* room.c: as the leader */
        struct facts renamed; /* rename.c: the object under its new name, if that is known */
        int retained_fd;      /* a copy of the object, or -1 */
        uint64_t retained_size;
        /* content.c */
        struct list pieces;
        struct ranges delivered;
        struct stream {
                uint64_t start, end, run, used;
        } streams[STREAMS];
        uint64_t data_id; /* of earlier responses without a checksum */
};

/* Whether storing the draft would discard all data of an existing object. */
static inline bool mount__draft_overwrites(const struct file *f)
{
        return f->draft.keep == 0 && f->draft.intent != DRAFT_APPENDS && f->inode->stored.size > 0;
}

struct mount_handle {
        struct file *file;
        int flags;         /* with O_PATH, it neither reads nor writes */
        bool flushed;      /* close() was its last use; the kernel's release follows later */
        bool pins;         /* no program has it */
        bool began_empty;  /* it has written to the file when that had no older data */
        bool ignores_offsets; /* it appends, and the kernel may know an outdated size */
        int64_t closed_ns; /* the last close() of one of its descriptors; 0: it has set a lock since */
        struct list link;
};

/* Two rings: the latest opens that failed with ESTALE, and the handles that lookups have opened. */
struct pins {
        struct refusal {
                uint64_t leaf;
                int flags;
                int64_t until_ns;
        } refusals[REFUSALS_MAX];
        size_t refused;
        int64_t contended_until_ns;
        struct pin {
                struct mount_handle *handle;
                int64_t until_ns;
        } v[PINS_MAX];
        size_t first, n;
};

struct mount {
        struct mount_options o;
        struct orlop *h;
        struct orlop *latest; /* reads with latest-ver. Null: the cluster caches nothing here */
        struct pool *pool;
        uint64_t id;
        atomic_bool knows_bucket, can_edit, told_of_names, told_of_times, ending;
        atomic_bool doubts_appends; /* the store may refuse them: see mount_write() */
        _Atomic uint64_t tick;
        struct shard shards[SHARDS];
        bool is_held_whole; /* one thread holds all shards */
        struct event changed, ended;
        struct mutex files_lock; /* is also held while `files` changes */
        struct list files, notes, waiters;
        atomic_uint unsaved_files; /* those that are not FILE_CLEAN */
        struct pins pins;
        atomic_uint lookups[4096]; /* bound.c: counts by the hash of the leaf */
        struct quota *quota;
        struct pool_task monitor; /* room.c */
        bool monitoring;
        atomic_bool starved;
        struct file *leader; /* see room.c */
        int64_t led_ns;      /* its last progress */
        atomic_uint sending; /* files and parts whose scratch space is about to be free */
        _Atomic uint64_t last_number;
        _Atomic size_t piece_bytes;
        struct pool_task sweep;
        atomic_bool sweeping;
        struct outage {
                struct pool_task probe;
                bool probing;
                int64_t probed_ns;                /* when the last probe began */
                _Atomic int64_t failing_until_ns; /* a request has failed for the whole grace time */
                _Atomic int64_t quiet_until_ns;   /* a failed connection was logged recently */
        } outage;
        struct name top;
        struct mount_inode root;
};

/* ---- wait.c: retries and signals ---- */

/* ETIMEDOUT: the server is unreachable or busy. EBUSY: a conflict. */
int mount__errno(enum orlop_code code);
/* After ETIMEDOUT, pauses and returns true while the patience lasts. The error can become EINTR. */
bool mount__again(struct mount *m, struct backoff *p, int *error);
/* Starts an operation on this thread. Each claim does so. */
void mount__operation_begin(void);
/* From now on the operation cannot be cancelled. */
void mount__commit(void);
/* The same for a write whose data is in the draft, so that its caller can be told of success. */
void mount__accept(void);
/* Whether the operation's caller has got a result already. */
bool mount__is_dismissed(void);
/* Whether the work of this thread is to stop. It may dismiss the caller instead. */
bool mount__interrupted(void *m);
/* Set by a background thread, whose requests end when the flag becomes true. */
extern _Thread_local const atomic_bool *mount__stop;
/* Waits briefly for any change. EINTR. */
int mount__wait_locked(struct mount *m);
/* The same for a piece of a file, whose shard alone is held. */
int mount__wait_for_piece(struct file *f, struct held *h);

/* ---- ask.c: requests ---- */

/* Logs a message. */
void mount__say(const struct mount *m, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* As mount__errno(). It also logs why a connection has failed, at most once a minute. */
int mount__errno_logged(struct mount *m, enum orlop_code code, const struct orlop_error *why);
/* The value of a metadata key, or "". */
const char *mount__custom(const struct orlop_info *info, const char *key);
/* From the headers of a response. */
struct facts mount__facts(const struct orlop_info *info);
/* From an entry of a listing. */
struct facts mount__facts_listed(const struct orlop_entry *e);
/* Concatenates. False: too long. */
bool mount__join(struct path *ret, const char *a, const char *b);
/* The "key=value" that stores a time. */
void mount__time_text(int64_t mtime_ns, char ret[static TIME_TEXT]);
/* As mount__facts(), with the ETag, from the response to a HEAD or a write of `path`. */
struct facts mount__facts_at(const struct orlop_info *info, const char *path);
/* Whether both have the same data, as far as that can be known. */
bool mount__same(const struct facts *a, const struct facts *b);
/* Whether the bucket's objects are stored in a cloud. */
bool mount__is_cloud(const struct mount *m);
/* Whether a deleted and recreated object could have these facts too, except for its ETag and time. */
bool mount__is_ambiguous(const struct mount *m, const struct facts *facts);
/* As mount__same(), and the object was not recreated between `old` and `now`. */
bool mount__unchanged(const struct mount *m, const struct facts *old, const struct facts *now);
/* Whether an object is the result of a write with this size and time. */
bool mount__is_result(const struct facts *object, const struct facts *sent);
/* Describes an object, or gives KIND_ABSENT. ret_info may be null. */
int mount__head(struct mount *m, const char *path, struct facts *ret, struct orlop_info *ret_info);
/* As mount__head(), but never of a stale copy of a cloud's object. It can start a cold read. */
int mount__head_latest(struct mount *m, const char *path, struct facts *ret,
                       struct orlop_info *ret_info);
/* Describes a folder, or else an object, or gives KIND_ABSENT. */
int mount__ask(struct mount *m, const char *path, struct facts *ret);
/* Counts the first few objects in a folder, and tells whether it has a marker. */
int mount__look_in(struct mount *m, const char *folder, unsigned *ret_objects, bool *ret_marker);
/* ENOTSUP: the cluster is too old for client/edit.h. */
int mount__require_edits(struct mount *m);
/* Sets the time of an object. */
int mount__replace_time(struct mount *m, const char *path, int64_t mtime_ns);
/* The same for an object whose listing had no exact time. In a cloud, a stored time stays, and an open file gets none. */
int mount__store_time(struct mount *m, const char *path, int64_t mtime_ns);

/* ---- bucket.c ---- */

/* Checks that the bucket exists, and sets `latest` and `knows_bucket`. It makes one attempt. */
enum orlop_code mount__bucket_describe(struct mount *m, struct orlop_error *ret_error);
/* The same with retries, unless it has succeeded before. Each claim begins with this. */
int mount__bucket_await(struct mount *m);

/* ---- names.c: names and inodes. The caller holds the lock ----
 *
 * The name's shard is enough to get, read and unreference a name or an inode, to outdate an inode,
 * and to enter one under a name without a note. */

/* For name.leaf_hash. It requires no lock. */
uint64_t mount__leaf_hash(const char *leaf);
/* Finds or creates a name, and adds a reference. Null: out of memory. */
struct name *mount__name_get(struct mount *m, struct name *parent, const char *leaf);
/* Drops a reference. Null is allowed. */
void mount__name_unref(struct mount *m, struct name *name);
/* Takes a name out of the tree. Its open files are never stored again. */
void mount__name_remove(struct mount *m, struct name *name);
/* Puts `from` in the place of `to`, which is removed. */
void mount__name_move(struct mount *m, struct name *from, struct name *to);
/* Whether a name is `top`, or is below it. */
bool mount__is_within(const struct name *name, const struct name *top);
/* ENOENT: the name was removed. ENAMETOOLONG. */
int mount__path(const struct mount *m, const struct name *name, struct path *ret);
/* Sets or clears a name's note. */
void mount__note(struct mount *m, struct name *name, enum note note);
/* Whether the name's newest inode has changes that are not stored. */
bool mount__is_unsaved(const struct name *name);
/* Whether any folder could contain something that the server may not have. Any shard is enough. */
bool mount__any_is_local(const struct mount *m);
/* Whether this folder does. */
bool mount__has_local(const struct mount *m, const struct name *folder);
/* The name's inode if it has these facts, or else a new one. Adds a reference. Null: out of memory. */
struct mount_inode *mount__enter(struct mount *m, struct name *name, const struct facts *facts);
/* Makes the next lookup of the name create another inode. This inode can still be stored. */
void mount__outdate(struct mount_inode *inode);
/* Applies an event to the file's state. */
void mount__step_locked(struct file *f, enum file_event event);
/* Drops references. */
void mount__unref(struct mount *m, struct mount_inode *inode, uint64_t n);
/* Sets the time of a folder whose entries have changed. */
void mount__touch(struct name *folder);

/* ---- claim.c: a thread has one claim, or one pair, at a time ---- */

enum claim_mode { CLAIM_SHARED, CLAIM_EXCLUSIVE };
struct claim {
        struct mount *m; /* null: not held */
        struct name *name, *counted;
        enum claim_mode mode;
        bool removed; /* then the path is empty */
        struct path path;
};
/* Claims the name of an inode, even if the name was removed. EINTR. */
int mount__claim(struct mount *m, struct mount_inode *inode, enum claim_mode mode,
                 struct claim *ret);
/* Claims a name in a folder. */
int mount__claim_in(struct mount *m, struct mount_inode *folder, const char *leaf,
                    enum claim_mode mode, struct claim *ret);
/* Claims two names exclusively. EINVAL: one is within the other. */
int mount__claim_pair(struct mount *m, struct mount_inode *from, const char *leaf,
                      struct mount_inode *to, const char *new_leaf, struct claim *ret_from,
                      struct claim *ret_to);
/* Ends a claim. The functions above require this after a failure too. */
void mount__release(struct claim *c);
#define AUTO_CLAIM __attribute__((cleanup(mount__release)))
/* Whether an exclusive claim covers the name. The caller holds the lock. */
bool mount__is_covered(const struct name *name);

/* ---- lookup.c ---- */

/* As mount_lookup(), for a claimed name. */
int mount__resolve(const struct claim *c, struct mount_inode **ret);
/* EINVAL: no object can have this name. */
int mount__check_new(const struct claim *c);

/* ---- rights.c ---- */

/* EACCES: the server would refuse to store the claimed name. It never waits for an outage to end. */
int mount__check_writable(const struct claim *c);
/* Call after the server has refused to store a name. The caller holds the lock. */
void mount__doubt_writable(const struct name *name);

/* ---- change.c ---- */

/* Gives a folder a marker before it loses its last objects, or when it loses many. The caller has claimed a name in it. */
void mount__preserve(struct mount *m, struct mount_inode *folder, unsigned leaving);
/* EEXIST. ENOTSUP: the cluster or its cloud cannot create markers. */
int mount__create_marker(struct mount *m, const char *folder, int64_t mtime_ns);
/* Removes the marker of a claimed folder. ENOTEMPTY. */
int mount__remove_empty_folder(const struct claim *c);

/* ---- content.c: reading objects. Here and below, `path` is that of the caller's claim ---- */

/* Checks that the server still has this version of the file, and records its ETag there. ESTALE. */
int mount__identify(struct file *f, const char *path, struct facts *stored);
/* Checks that the server still has the inode's version, and may fetch a small file. ESTALE. */
int mount__content_open(struct file *f, const char *path, bool reads);
/* Reads exactly n bytes of the stored version. */
int mount__content_read(struct file *f, const char *path, char *p, size_t n, uint64_t at);
/* Copies the first n bytes of a version to a new scratch file. It stops if *wanted becomes 0.
 * The caller returns n bytes to the quota when it closes the file. */
int mount__download(struct mount *m, const char *path, const struct facts *facts, uint64_t n,
                    const atomic_uint *wanted, int *ret_fd);
/* Forgets what was read. */
void mount__content_drop_locked(struct file *f);

/* ---- files.c ---- */

/* Calls fn for each open file within an exclusively claimed name, until it fails. */
int mount__each_file(const struct claim *c, int (*fn)(struct file *f, const char *path));
/* Copies the object to the scratch directory if it has readers and fits, before this mount deletes or replaces it. */
int mount__retain(struct file *f, const char *path);
/* As mount_open(), even if the inode is outdated or has readers. */
int mount__open_unchecked(struct mount *m, struct mount_inode *inode, int flags,
                          struct mount_handle **ret);
/* Frees a file that is still open when the mount ends. */
void mount__file_abort(struct file *f);

/* ---- locks.c ---- */

enum locks { LOCKS_NONE, LOCKS_HELD, LOCKS_STALE };
/* Whether programs have exclusive locks on the open files of an exclusively claimed name.
 * LOCKS_STALE: the object, which is `now`, has data that such a program has not seen. `now` may be null. */
enum locks mount__locks(struct mount *m, const struct name *name, const struct facts *now);
/* Removes the locks that were set through a handle. */
void mount__locks_release(struct mount_handle *h);

/* ---- pins.c ---- */

/* As mount_lookup(), for a thread without an ID. */
int mount__pins_lookup(struct mount *m, struct mount_inode *folder, const char *leaf,
                       struct mount_inode **ret);
/* As mount_open(), for a thread without an ID. */
int mount__pins_open(struct mount *m, struct mount_inode *inode, int flags,
                     struct mount_handle **ret);
/* Closes the pins that are too old, so that mount__retain() copies nothing for them. */
void mount__pins_expire(struct mount *m);

/* ---- bound.c ---- */

/* Call for each lookup by the kernel. */
void mount__bound_note_lookup(struct mount *m, const char *leaf);
/* Call before an unknown thread gets ESTALE. True: no lookup has followed the previous ESTALE, so
 * the inode is bound. It can wait for a second. */
bool mount__bound_detect(struct mount *m, struct mount_inode *inode);
/* As mount_open(), for a bound inode. ESTALE: an older version is still open. */
int mount__bound_open(struct mount *m, struct mount_inode *inode, int flags,
                      struct mount_handle **ret);

/* ---- scratch.c ---- */

/* Creates a file without a name. */
int mount__scratch_new(const struct mount *m, int *ret_fd);
/* Returns n bytes of the draft's space. */
void mount__scratch_freed(struct file *f, uint64_t n);
/* Writes exactly n bytes. */
int mount__scratch_write(int fd, const void *p, size_t n, uint64_t at);
/* Reads exactly n bytes, with zeros beyond the end. */
int mount__scratch_read(int fd, void *p, size_t n, uint64_t at);
/* Ranges of a scratch file as the body of a request. */
struct body {
        int fd;
        const struct byte_range *ranges;
        size_t n;
        bool framed;   /* as in meta/edit.h */
        int64_t shift; /* is added to the offsets in the headers */
        struct orlop_source source;
        char cksum[CKSUM_TEXT];
        size_t index;
        uint64_t done;
};
/* Sets the source and the checksum. Call it before each request. */
int mount__body_prepare(struct body *b);

/* ---- room.c ---- */

/* Waits until n more bytes leave enough space for another file's progress. It can evict parts. */
void mount__room_await(struct file *f, const char *path, uint64_t n, int64_t began_ns);
/* Adds n bytes to the draft's space. False: the quota does not allow it. */
bool mount__room_take(struct file *f, uint64_t n);
/* Waits for n bytes of the quota. ENOSPC, EINTR. ESTALE: *wanted has become 0. */
int mount__room_take_for_copy(struct mount *m, uint64_t n, const atomic_uint *wanted);
struct room_wait {
        int64_t began_ns;
        struct backoff pause;
};
/* Starts the clock for mount__room_wait(). */
struct room_wait mount__room_wait_begin(void);
/* Pauses after n bytes were not available. False: further waiting is useless. */
bool mount__room_wait(struct mount *m, struct room_wait *w, uint64_t n);
/* Logs that the quota (EDQUOT) or the disk is full, and returns ENOSPC. */
int mount__room_refuse(struct mount *m, int error);
/* Frees space if a write has left too little for the next write to another file. */
void mount__room_spare(struct file *f, const char *path);
/* Call after each write. */
void mount__room_note_write(struct file *f, size_t n, int64_t began_ns);
/* Frees the sent parts of this file, or else of unclaimed files. False: nothing was freed. */
bool mount__room_make(struct file *f, const char *path);
/* The last resort of a writer: frees the largest copy of mount__retain(). False: there is none. */
bool mount__room_drop_copy(const struct file *writer, const char *path);
/* Call when the file's scratch space is freed. */
void mount__room_leave_locked(struct file *f);

/* ---- draft.c ---- */

/* Sets the size to 0. ESTALE: see mount__locks(). */
int mount__draft_empty(struct file *f);
/* See mount_resize(). */
int mount__draft_resize(struct file *f, const char *path, uint64_t size);
/* See mount_write(). */
int mount__draft_write(const struct mount_handle *h, const char *path, const char *p, size_t n,
                       uint64_t at);
/* Reads exactly n bytes of the changed file. */
int mount__draft_read(struct file *f, const char *path, char *p, size_t n, uint64_t at);
/* Makes a range available that has left the scratch file, by storing the file early.
 * ENOSPC: the mount has a limit or a reserve, and that would replace an old object. */
int mount__draft_recall(struct file *f, const char *path, uint64_t start, uint64_t end);
/* The same for a writer. It cannot finish the file after a refusal, so its close() must fail too. */
int mount__draft_recall_or_break(struct file *f, const char *path, uint64_t start, uint64_t end);

/* ---- store.c ---- */

/* Frees what the draft holds. It must be reset or never used again. */
void mount__draft_free(struct file *f);
/* Drops the changes, and starts from the inode's stored version. */
void mount__draft_reset(struct file *f);
/* Stores the draft, unless the file is clean or its name was removed. */
int mount__store(struct file *f, const char *path);
/* The same for an unfinished file. It requires that mount__draft_overwrites() is false.
 * ESTALE: another client has written the name meanwhile. */
int mount__store_early(struct file *f, const char *path);
/* Logs that the file was not stored, and keeps its name from being renamed. */
void mount__save_failed(struct file *f, const char *path, const char *why);

/* ---- upload.c: sending a file in parts while it is written. `u` may be null ---- */

/* Sends the parts that a write has completed. */
int mount__upload_advance(struct file *f, const char *path, uint64_t start, uint64_t end);
/* Call before a range changes. Its parts are sent again at the end. */
void mount__upload_revise(struct upload *u, uint64_t start, uint64_t end);
/* Whether only the server has some of this range. */
bool mount__upload_is_evicted(const struct upload *u, uint64_t start, uint64_t end);
/* The end of the last part that was begun. */
uint64_t mount__upload_extent(const struct upload *u);
/* If positive, so many bytes of this file's sent parts should be freed. */
int64_t mount__upload_excess(const struct file *f, const struct quota_state *s);
#define EVICT_ALL INT64_MAX
/* Frees about `wanted` bytes of the parts that have arrived, and returns how many it has freed. */
int64_t mount__upload_evict(struct upload *u, int64_t wanted);
/* Sends revised parts again, waits for all parts, and frees them. False: nothing was freed. */
bool mount__upload_make_room(struct upload *u);
/* Sends and frees what a file without gaps holds, even its first part and an incomplete part.
 * The headers of a file that overwrites an object stay. False: nothing was freed. */
bool mount__upload_squeeze(struct file *f, const char *path);
/* Sends the rest, and creates the object that `draft.sent` describes.
 * `condition` is that of client_upload_complete(). */
int mount__upload_finish(struct file *f, const char *path, const char *condition, struct facts *ret,
                         struct orlop_error *ret_error);
/* Frees the draft's upload, and aborts it unless it is finished. */
void mount__upload_drop(struct draft *d);

#endif
