/* cluster/state/instance.h: the control plane of one process. For this folder alone.
 *
 * Locks, in order: `change` (one command at a time, held while it is ordered), `publish` (state and table; held while
 * watchers run), `pin` and `wait` (leaves). Whoever publishes holds `publish`: the publisher thread for what an engine
 * has ordered, the caller for a cluster of one and for what concerns this process alone. */
#ifndef ORLOP_CLUSTER_STATE_INSTANCE_H
#define ORLOP_CLUSTER_STATE_INSTANCE_H

#include "cluster/rules/gate.h"
#include "cluster/state/pepper.h"
#include "cluster/state/places.h"
#include "cluster/state/state.h"
#include "os/lane.h"
#include "os/thread.h"

/* local.json: what this process must know again at its next start. */
struct local {
        uint64_t starts;    /* counts them: the incarnation */
        uint64_t confirmed; /* largest epoch that this target has confirmed: it acts under no earlier one */
        uint64_t recoveries; /* for which the generation was raised */
};

struct watch {
        cluster_watch_fn *fn;
        void *arg;
};
/* Where the threads of one lane pin the current snapshot. */
struct pin_lane {
        struct mutex lock;
        const struct snapshot *view; /* guarded by lock; may be null or out of date */
        char gap[LANE_GAP];
};
struct diff;
struct many; /* what a process with a cluster port has besides (member/member.h) */

struct cluster {
        int dir;  /* "orlop/control" of the state directory */
        struct places places; /* it, and its copies on other disks */
        int lock; /* held while the process lives */
        struct identity id;
        uint64_t feature_level; /* what this process understands */
        struct err *(*migrate)(struct cluster *c, json_t **ret_docs); /* of cluster_opts */
        struct local local; /* guarded by publish */
        _Atomic uint64_t incarnation; /* local.starts, for threads that must not wait for a disk */
        struct err *(*config_base)(void *arg, struct config *c);
        void *config_arg;

        struct mutex change;
        uint64_t bid_floor; /* guarded by change: ids that a failed command may have given */

        struct mutex publish;
        struct state state;   /* replaced under both publish and pin; either lock allows reading it */
        struct docs table;    /* guarded by publish: all documents, as ordered */
        uint64_t index;       /* guarded by publish: of the last command in table */
        uint64_t appendable;  /* guarded by publish: bytes that may be appended to state.json (state_file.c) */
        struct watch watches[CLUSTER_WATCHES_MAX];
        unsigned watch_count;

        struct mutex pin; /* guards `current` while its reference is taken */
        struct snapshot *current;
        _Atomic uint64_t seq; /* of current */
        char gap[LANE_GAP];
        struct pin_lane lanes[LANES];

        struct mutex wait; /* with `news`: something below or `current` has changed */
        struct cond news;
        uint64_t published; /* guarded by wait: index that watchers have seen */
        _Atomic uint64_t published_epoch; /* newest that watchers have seen */

        struct gate gate;
        _Atomic int64_t last_time_ns; /* largest that cluster_time_ns has told */
        _Atomic bool ending;          /* what is waited for may never come */
        _Atomic int64_t waits_end_ns; /* 0, or when a stopping node gives up waiting for a state */

        /* Null in a cluster of one. */
        struct many *many;
        struct err *(*may_decide)(struct cluster *c); /* whether this process leads: NOT_PRIMARY, UNAVAILABLE */
        /* Orders what differs, and returns when it is published here. Errors of engine_propose. */
        struct err *(*order)(struct cluster *c, const struct diff *d);
        const unsigned char *member_key; /* unseals what all members may know */
        struct cluster_peppers peppers;
};

#endif
