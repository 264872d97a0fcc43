/* flow/cloud/fence.h (inside flow): the epoch fence around a change in a cloud (docs/design/clouds.md#slow-changes-and-epochs).
 *
 * A change can take minutes, and all writes of the cluster wait while it delays an epoch. So it can be moved out of the
 * fence. It then enters again before it sends more. If it ends outside, the key's present owner drops its copy.
 * Threads: workers. */
#ifndef ORLOP_FLOW_CLOUD_FENCE_H
#define ORLOP_FLOW_CLOUD_FENCE_H

#include "base/list.h"
#include "flow/flow.h"
#include "net/rpc.h"
#include "os/stop.h"

struct cloud_pass {
        /* The caller sets these. They are borrowed until flow__cloud_leave(). */
        struct node *node;
        const struct bucket *bucket;
        struct str name;
        bool keeps_copy; /* the change leaves the cached copy valid */

        uint64_t seen_in;   /* out: the owners' epoch of the last entry */
        struct stop pauses; /* a child of the caller's token */
        /* Guarded by the lock of all passes. */
        struct list link;
        bool inside;
        uint64_t epoch;
        struct gate_pass gate;
};

/* Invalidates the copy and enters the fence under one epoch, so that no other owner can cache the object in between.
 * Until flow__cloud_leave(), the thread is shielded: if a change that has been sent were not awaited, a reader could
 * cache the old object before it takes effect. NOT_OWNER, UNAVAILABLE. */
MUST_CHECK struct err *flow__cloud_enter(struct cloud_pass *p);
/* Takes the result of the requests, and returns that of the change. NOT_OWNER: the cloud is unchanged. */
MUST_CHECK struct err *flow__cloud_leave(struct cloud_pass *p, struct err *e);
/* Moves this node's changes of earlier epochs out of the fence. Any thread. */
void flow__cloud_make_way(struct node *n, const struct snapshot *s);

extern const struct rpc_route flow__cloud_fence_routes[];

#endif
