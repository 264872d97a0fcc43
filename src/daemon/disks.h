/* daemon/disks.h: publishes this node's mountpaths, and implements --attach-empty-disks (docs/design/disks.md). */
#ifndef ORLOP_DAEMON_DISKS_H
#define ORLOP_DAEMON_DISKS_H

#include "flow/flow.h"
#include "jobs/table.h"
#include "os/background.h"

/* Stores the store's mountpaths in the node's state, if they differ from the snapshot's. Any thread that may block. */
MUST_CHECK struct err *disks_publish(struct node *n, const struct snapshot *snap);
/* Whether a mountpath is unused because its disk was replaced by an empty one. Any thread that may block. */
bool disks_any_empty(struct node *n);

/* All zero at first. task_stop() ends it. */
struct empty_disks {
        struct task task; /* owns the rest */
        struct node *node;
        struct jobs *jobs;
        bool warned;
};
/* Starts a task that attaches each empty disk as soon as that loses no object. Main thread. */
MUST_CHECK struct err *disks_attach_empty(struct empty_disks *d, struct node *n, struct jobs *jobs);
/* Tells the cluster module which disks of the node's store hang, until disks_close(). */
void disks_watch(struct node *n);
/* Closes the node's store, if it has one. */
void disks_close(struct node *n);

#endif
