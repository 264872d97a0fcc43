/* mount/shards.h (inside mount): the mount's lock, which consists of one mutex for each shard of names.
 *
 * Most code takes all of them, which the comments call "the lock". The calls that read a file take
 * only the shard of the file's name, so that readers of different files do not contend.
 *
 * - Any one shard allows reading what changes only under all of them: the places and notes of names,
 *   exclusive claims, the states of files, file locks, pins and the leader.
 * - A name's shard also allows changing that name's place in the search tree, its inodes, and their
 *   files, handles and pieces.
 * - What the names of different shards share is atomic, or has a mutex of its own. */
#ifndef ORLOP_MOUNT_SHARDS_H
#define ORLOP_MOUNT_SHARDS_H

#include <stdatomic.h>

#include "base/list.h"
#include "os/lane.h"
#include "os/thread.h"

#define SHARDS 16u

struct mount;
struct mount_inode;
struct name;

struct shard {
        struct mutex lock;
        struct cond loaded; /* a piece of one of its files */
        void *names;        /* a tree of search.h, by parent and leaf */
        struct deferred {
                void (*call)(struct mount *m, struct name *name);
                struct name *name;
        } deferred; /* if set, the next unlock of this shard makes that call under all shards */
        struct mutex inodes_lock;
        struct list inodes; /* by their numbers, not by their names */
        char gap[LANE_GAP];
};

/* Threads wait for it under the lock, and any shard's holder can signal it. */
struct event {
        struct mutex lock;
        struct cond cond;
        atomic_uint waiters;
};

/* What a thread holds. */
struct held {
        struct mount *m;
        struct shard *shard; /* null: all of them */
};

/* Initializes the shards and the events. */
void mount__shards_init(struct mount *m);
/* No thread may use them. */
void mount__shards_fini(struct mount *m);
/* The shard of the names with this name.leaf_hash. */
struct shard *mount__shard_of(struct mount *m, uint64_t leaf_hash);

/* Takes all shards. */
struct held mount__lock(struct mount *m);
/* Releases all shards. */
void mount__unlock(struct mount *m);
/* Takes the shard of a leaf. */
struct held mount__hold_leaf(struct mount *m, uint64_t leaf_hash);
/* Takes the shard of the inode's name. */
struct held mount__hold_inode(struct mount *m, struct mount_inode *inode);
/* Takes some shard. */
struct held mount__hold_any(struct mount *m);
/* Changes from one shard to all. It holds none in between. */
void mount__hold_all(struct held *h);
/* Releases what is held. */
void mount__let_go(struct held *h);
#define AUTO_HELD __attribute__((cleanup(mount__let_go), unused))
#define MOUNT_SCOPE(m) AUTO_HELD struct held whole_mount = mount__lock(m)
#define INODE_SCOPE(m, inode) AUTO_HELD struct held own_shard = mount__hold_inode(m, inode)

/* The caller holds the lock, which is released until the event or the deadline. */
void mount__await(struct mount *m, struct event *e, int64_t deadline_ns);
/* Wakes all waiters. The caller holds at least one shard. */
void mount__signal(struct event *e);

#endif
