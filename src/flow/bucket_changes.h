/* flow/bucket_changes.h: the changes of buckets that a target must write to all of its disks.
 *
 * The publisher of snapshots must not wait for a disk that hangs, or the node would stop following
 * the cluster. So a task writes the changes in order, and the publisher waits only briefly. A
 * change that a restart loses is found again in the cluster metadata. Threads: any that may block. */
#ifndef ORLOP_FLOW_BUCKET_CHANGES_H
#define ORLOP_FLOW_BUCKET_CHANGES_H

#include "base/err.h"

struct node;
struct store;
struct bucket_changes;

struct bucket_change {
        uint64_t bid;
        unsigned copies; /* mirror copies from now on; 0: the bucket is deleted */
        bool is_new;     /* the bucket was created with them, so no job will follow */
};

/* Starts the task. */
MUST_CHECK struct err *flow__bucket_changes_start(struct store *s, struct bucket_changes **ret);
/* Ends the task, and drops what it has not written. Null is allowed. */
void flow__bucket_changes_stop(struct bucket_changes *q);
/* The same, and frees it. */
void flow__bucket_changes_free(struct bucket_changes *q);
/* Returns when the store has the change, or when a disk has delayed it for seconds. Without a
 * queue, it waits for the disks. */
void flow__bucket_changes_apply(struct bucket_changes *q, struct store *s,
                                struct bucket_change change);
/* Whether a disk delays a change. */
bool flow__bucket_changes_are_late(struct bucket_changes *q);
/* The same for a node's queue. */
bool flow_buckets_are_late(struct node *n);

#endif
