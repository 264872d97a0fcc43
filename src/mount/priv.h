/* mount/priv.h: what the files of the mount share.
 *
 * Locks: that of a file is taken before the mount's, and neither is held while something is asked of the server. */
#ifndef ORLOP_MOUNT_PRIV_H
#define ORLOP_MOUNT_PRIV_H

#include <errno.h>
#include <stdatomic.h>

#include "base/list.h"
#include "base/str.h"
#include "mount/mount.h"
#include "os/backoff.h"
#include "os/pool.h"
#include "os/thread.h"

/* An object's version, as far as it is told apart. */
struct facts {
        uint64_t size;
        uint64_t tag; /* digest of its checksum, else of its version; 0: not known */
        int64_t mtime_ns;
};

/* The name of an object, or of a folder without its last slash. */
struct name {
        char text[ORLOP_OBJECT_MAX + 1];
};

struct mount_node {
        char *name;
        uint64_t number, refs;
        bool folder;
        bool known; /* its name leads to it: it was neither replaced nor removed */
        bool kept;  /* a folder that is there though nothing may lie in it; has a reference of its own */
        struct facts facts;
        struct list all, here; /* in the mount's lists */
        struct file *file; /* while it is open */
        atomic_bool whole; /* was read to its end: the kernel has it */
};

struct mount {
        struct mount_options o;
        struct orlop *h;
        struct pool *pool;       /* reads ahead */
        atomic_size_t read_ahead; /* bytes of memory */
        atomic_bool told_of_names;
        struct mutex lock;       /* the rest, and all nodes */
        void *nodes;             /* those that are known, by name: a tree of search.h */
        struct list all;         /* nodes but the root */
        struct list here;        /* nodes that the server may not know of: kept folders, files being written */
        struct mount_node root;
};

#define MOUNT_MTIME "x-amz-meta-mtime" /* the metadata that other tools have a file's time in, too */
#define PIECES 6u

/* A part of an object. */
struct piece {
        struct pool_task task;
        struct file *file;
        enum { PIECE_NONE, PIECE_LOADING, PIECE_THERE } state;
        int error;
        uint64_t at, used;
        size_t n, cap;
        char *p;
};

/* A node that is open, once for all who have it open. */
struct file {
        struct mount *m;
        struct mount_node *node;
        unsigned handles, writers; /* the mount's lock */
        _Atomic int fd;            /* the scratch file; -1: the content is the server's */
        atomic_bool ending;
        _Atomic uint64_t seen;     /* without a checksum: digests of the name and the ETag of earlier reads */
        struct mutex lock;         /* the rest */
        struct cond changed;
        struct facts facts;        /* of the content that is read */
        struct piece pieces[PIECES];
        uint64_t clock;
        bool busy;        /* a thread changes the scratch file, or sends it */
        bool failed;      /* to be stored: its writer was told */
        atomic_bool dirty;         /* the scratch file has what the server has not */
        atomic_bool fresh;         /* the server has nothing of this name */
        _Atomic int64_t mtime_ns;  /* to be stored with it; 0: none */
};

/* ---- ask.c: the server ---- */

/* After ETIMEDOUT: waits a little. False when it is final, or nobody wants to wait longer: then it may become EINTR. */
bool mount__again(struct mount *m, struct backoff *p, int *error);
/* What the kernel is told; ETIMEDOUT: the server is away or busy. */
int mount__errno(enum orlop_code code);
/* Whether whoever waits for this thread has lost patience. */
bool mount__interrupted(void *m);
/* Of a thread that reads ahead: ends its requests when it becomes true. */
extern _Thread_local const atomic_bool *mount__stop;
/* Tells what no caller can be told. */
void mount__say(const struct mount *m, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* What an answer's head, or an entry of a list, says of an object. */
struct facts mount__facts(const struct orlop_info *info);
/* See mount__facts. */
struct facts mount__facts_listed(const struct orlop_entry *e);
/* One text behind the other; false: too long for a name. */
bool mount__join(struct name *ret, const char *a, const char *b);
/* "key=value" of an object's metadata for this time. */
void mount__time_text(int64_t mtime_ns, char ret[static 80]);
/* Whether both may be the same content. */
bool mount__same(const struct facts *a, const struct facts *b);
/* Of an object. */
int mount__head(struct mount *m, const char *name, struct facts *ret);
/* What a name stands for: a folder if anything lies in it, else an object; or ENOENT. */
int mount__ask(struct mount *m, const char *name, bool *ret_folder, struct facts *ret);
/* Whether anything lies in the folder of this name, and whether it has an object of its own, "folder/", as some S3 clients make. */
int mount__look_in(struct mount *m, const char *folder, bool *ret_any, bool *ret_marker);

/* ---- names.c: nodes. The mount's lock is held, but where it says otherwise ---- */

/* The node that a name leads to; or null. */
struct mount_node *mount__find(struct mount *m, const char *name);
/* Makes a name lead to a node with these facts: the one that it leads to, if that has them, else a new one. Adds a
 * reference. Null: no memory. */
struct mount_node *mount__enter(struct mount *m, const char *name, bool folder, const struct facts *facts);
/* Its name leads to it no longer. */
void mount__leave(struct mount *m, struct mount_node *node);
/* Gives a node another name, in place of what has that. ENOMEM. */
int mount__move(struct mount *m, struct mount_node *node, const char *name);
/* A folder stays, whatever lies in it; or no longer. */
void mount__keep(struct mount *m, struct mount_node *folder, bool keep);
/* Takes references back. */
void mount__unref(struct mount *m, struct mount_node *node, uint64_t n);
/* Takes the lock: the name of a node. */
void mount__name(struct mount *m, const struct mount_node *node, struct name *ret);
/* Takes the lock: that of something in a folder; "": how all names in it begin. EINVAL, ENAMETOOLONG. */
int mount__name_in(struct mount *m, const struct mount_node *folder, const char *name, struct name *ret);
/* The same of something that is to be stored: EINVAL also where no object can have this name. */
int mount__new_name(struct mount *m, const struct mount_node *folder, const char *name, struct name *ret);

/* ---- content.c: reading what the server has ---- */

/* Looks whether the server still has the version that is opened; what is small is here afterwards. ESTALE. */
int mount__content_open(struct file *f);
/* See mount_read. */
int mount__content_read(struct file *f, char *p, size_t n, uint64_t at, size_t *ret_n);
/* Reads a part of this very version, or ESTALE. */
int mount__get(struct file *f, uint64_t at, uint64_t n, bool (*write)(void *arg, const void *p, size_t n), void *arg);
/* Ends reading ahead, and frees its memory. */
void mount__content_close(struct file *f);

/* ---- files.c ---- */

/* Ends what nobody has open. */
void mount__file_free(struct file *f);
/* Call before this mount deletes or replaces an object. If the object is open, it is copied to a scratch file, so that its
 * readers and memory mappings keep their data. */
int mount__retain(struct mount *m, const char *name);

/* ---- draft.c: the scratch file ---- */

/* Copies the whole object into it, unless it exists. */
int mount__draft_fill(struct file *f);
/* Gives it a length. */
int mount__draft_resize(struct file *f, uint64_t size);
/* See mount_write. */
int mount__draft_write(struct file *f, const char *p, size_t n, uint64_t at);
/* See mount_store. */
int mount__draft_store(struct file *f);

#endif
