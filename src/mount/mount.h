/* mount/mount.h: a bucket as a file system, without the kernel. kernel.c and the tests call these functions.
 * docs/design/mount.md explains names, inodes and handles.
 *
 * Threads: any. Most functions can wait for the server.
 * Errors are those of errno.h, and 0 is success. Out-parameters are written only on success. */
#ifndef ORLOP_MOUNT_MOUNT_H
#define ORLOP_MOUNT_MOUNT_H

#include <sys/stat.h>
#include <sys/types.h>

#include "client/orlop.h"

struct mount;
struct mount_inode;  /* each function that returns an inode adds a reference; see mount_forget() */
struct mount_handle; /* an open file */
struct mount_folder; /* a listing */

#define MOUNT_LINK_MAX 4096
#define MOUNT_SCRATCH_MIN ((uint64_t)64 << 20) /* no limit or reserve leaves the mounts less */

/* An amount of disk space. At most one member is set. */
struct mount_space {
        uint64_t bytes;
        unsigned percent; /* of the disk */
};

enum mount_caller {
        CALLER_WAITS,
        CALLER_SIGNALED, /* it stops waiting if the cluster is unreachable */
        CALLER_GONE,     /* the mount is ending: only changes are completed */
};

struct mount_options {
        struct orlop_options server;
        struct orlop_bucket bucket;
        const char *prefix;   /* "" or a folder that ends in '/' */
        const char *scratch;  /* the directory for files that are being written */
        bool frozen;          /* other clients change nothing, so opening requires no request */
        bool allow_offline;   /* mount_new() succeeds even if the cluster is unreachable */
        unsigned patience_ms; /* how long to retry while the server is unreachable or busy */
        unsigned grace_ms;    /* how long that must have lasted before a signal has an effect */
        size_t memory;        /* for read-ahead */
        /* What all mounts may hold in `scratch`, and what they leave free there. Zero: no bound. */
        struct mount_space scratch_limit, scratch_reserve;
        uid_t uid;
        gid_t gid;
        mode_t file_mode, folder_mode;
        /* Logs a message. Any thread. */
        void (*say)(const char *text);
        /* Is polled while a call waits. If the caller stops waiting, a call that has changed nothing fails with EINTR. */
        enum mount_caller (*caller)(void);
        /* Any other call continues, and gives its caller this result first: EINTR, or 0 for a write whose data is
         * in the draft. The call's inodes must stay valid. Its handle may be closed. */
        void (*dismiss)(int error);
};
/* Creates the file system, and checks that the bucket exists. */
enum orlop_code mount_new(const struct mount_options *o, struct mount **ret,
                          struct orlop_error *ret_error);
/* Logs the files that were not stored, and frees everything. No call may be in progress. Null is allowed. */
void mount_free(struct mount *m);
/* Whether the mounted folder is known to have neither objects nor a marker. */
bool mount_is_missing(struct mount *m);
/* The top folder, which requires no reference. */
struct mount_inode *mount_root(struct mount *m);

/* ---- names ---- */

/* Finds the newest inode of a name in a folder. */
int mount_lookup(struct mount *m, struct mount_inode *folder, const char *leaf,
                 struct mount_inode **ret);
/* Adds a reference. */
void mount_hold(struct mount *m, struct mount_inode *inode);
/* Drops n references. */
void mount_forget(struct mount *m, struct mount_inode *inode, uint64_t n);
/* The attributes, without a request. */
void mount_stat(struct mount *m, struct mount_inode *inode, struct stat *ret);
/* Whether the kernel may cache the inode under its name. Ask before each reply that would allow it. */
bool mount_allow_caching(struct mount *m, struct mount_inode *inode);
/* Whether the attributes describe data that was never stored, and that no program has open. */
bool mount_is_abandoned(struct mount *m, struct mount_inode *inode);
/* Whether the inode is the source of a bind mount, so that its data can change with each open. */
bool mount_is_bound(const struct mount_inode *inode);
/* Records the user who has created an inode. It is not stored. */
void mount_set_creator(struct mount *m, struct mount_inode *inode, uid_t uid, gid_t gid);
/* Makes that user the owner in *st, if one is recorded. */
void mount_stat_creator(struct mount *m, struct mount_inode *inode, struct stat *st);
/* Sets the modification time. */
int mount_set_time(struct mount *m, struct mount_inode *inode, int64_t mtime_ns);
/* Creates a folder and its marker. */
int mount_mkdir(struct mount *m, struct mount_inode *folder, const char *leaf,
                struct mount_inode **ret);
/* Creates a symbolic link. */
int mount_symlink(struct mount *m, struct mount_inode *folder, const char *leaf, const char *target,
                  struct mount_inode **ret);
/* Reads the present target of a link. */
int mount_readlink(struct mount *m, struct mount_inode *inode, char ret[static MOUNT_LINK_MAX]);
/* Removes an empty folder. */
int mount_rmdir(struct mount *m, struct mount_inode *folder, const char *leaf);
/* Removes a file or a link. */
int mount_unlink(struct mount *m, struct mount_inode *folder, const char *leaf);
/* Renames a file, or a folder object by object. keep: EEXIST rather than replace; EINVAL if the cluster is too old.
 * EIO: the last save of the file, or of a file in the folder, failed; or only a part of the folder has moved.
 * ESTALE: the file to replace is locked, and another client has written it. */
int mount_rename(struct mount *m, struct mount_inode *from, const char *leaf,
                 struct mount_inode *to, const char *new_leaf, bool keep);

/* ---- files ---- */

/* Opens a file with the flags of open(2). ESTALE: the name has another inode by now. */
int mount_open(struct mount *m, struct mount_inode *inode, int flags, struct mount_handle **ret);
/* Whether the kernel may keep the data that it cached before this open. Without a checksum, a renamed
 * object cannot be told from another client's. */
bool mount_keeps_cache(struct mount_handle *h);
/* Looks a file up and opens it in one step, without ESTALE. O_CREAT and O_EXCL apply. */
int mount_open_name(struct mount *m, struct mount_inode *folder, const char *leaf, int flags,
                    struct mount_inode **ret_inode, struct mount_handle **ret);
/* The same with O_CREAT, if a lookup within the caller's open() has found nothing. It does not ask the cluster again. */
int mount_create(struct mount *m, struct mount_inode *folder, const char *leaf, int flags,
                 struct mount_inode **ret_inode, struct mount_handle **ret);
/* Reads n bytes, or fewer at the end. ESTALE: another client has replaced or deleted the object. */
int mount_read(struct mount_handle *h, void *p, size_t n, uint64_t offset, size_t *ret_n);
/* Writes all n bytes. After a failure other than EINTR, the file is not stored unless it is emptied first. */
int mount_write(struct mount_handle *h, const void *p, size_t n, uint64_t offset);
/* Sets the size. ESTALE, for 0: an older version is locked, and another client has written the file. */
int mount_resize(struct mount_handle *h, uint64_t size);
/* Stores the file's changes, for fsync(). ESTALE: they would erase another client's write. */
int mount_sync(struct mount_handle *h);
/* The same for each close() of a descriptor. After a failure, the name shows the stored object. */
int mount_flush(struct mount_handle *h);
/* Frees the handle and its locks. Null is allowed. */
void mount_close(struct mount_handle *h);

/* ---- locks ---- */

struct mount_lock {
        enum { MOUNT_UNLOCKED, MOUNT_SHARED, MOUNT_EXCLUSIVE } mode;
        bool is_flock; /* locks of flock() and of fcntl() do not conflict */
        uint64_t owner;
        uint64_t start, end; /* `end` is not included */
        pid_t pid;
};
struct mount_waiter {
        void *id;
        /* Is asked once before the wait, under a lock that mount_lock_cancel() takes too. */
        bool (*is_interrupted)(void *id);
        /* Gets 0 or ENOLCK, on any thread. */
        void (*done)(void *id, int error);
};
/* Sets or removes a lock. A conflict gives EAGAIN, or with a waiter EINPROGRESS, EDEADLK or EINTR. ENOLCK. */
int mount_lock(struct mount_handle *h, const struct mount_lock *l,
               const struct mount_waiter *waiter);
/* Ends a wait without calling `done`. False: there is no such wait. */
bool mount_lock_cancel(struct mount *m, const void *id);
/* A lock that conflicts with `l`, or one with MOUNT_UNLOCKED. */
struct mount_lock mount_lock_test(struct mount_handle *h, const struct mount_lock *l);
/* Removes the owner's fcntl() locks from the file, at each close() of a descriptor. */
void mount_unlock(struct mount_handle *h, uint64_t owner);

/* ---- folders ---- */

/* Lists a folder. */
int mount_folder_open(struct mount *m, struct mount_inode *folder, struct mount_folder **ret);
/* The i-th name, or null past the end. "." and ".." come first. *ret gets a type and a number. */
const char *mount_folder_name(const struct mount_folder *f, size_t i, struct stat *ret);
/* Its inode, or null if only mount_lookup() can tell. A folder's time requires a lookup too. */
struct mount_inode *mount_folder_inode(const struct mount_folder *f, size_t i);
/* Null is allowed. */
void mount_folder_close(struct mount_folder *f);

#endif
