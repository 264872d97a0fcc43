/* cluster/disk_losses.h: tells the primary that this target has lost a disk (state/stale_caches.h). Threads: any that may block. */
#ifndef ORLOP_CLUSTER_DISK_LOSSES_H
#define ORLOP_CLUSTER_DISK_LOSSES_H

#include "cluster/control.h"

/* `losses` is the value of store_lacks(). Only a new value is reported. After an error, the next call tries again. */
MUST_CHECK struct err *cluster_report_disk_losses(struct cluster *c, uint64_t losses);
/* Has this target's weight follow its working disks, of which `disks` is a digest. Their total `size` counts only at the
 * start and when the digest changes, because some file systems report a size that varies. Errors are as above. */
MUST_CHECK struct err *cluster_report_disks(struct cluster *c, uint64_t disks, uint64_t size);
/* Closes the copy of the node's state on a disk that has failed, so that the disk can be unmounted. It never waits, and
 * may therefore do nothing: call it periodically. */
void cluster_release_disk(struct cluster *c, const char *path);
/* Keeps copies on the released disks again, as cluster_mountpaths_set() also does. */
void cluster_reopen_disks(struct cluster *c);

struct disk_watch {
        bool (*hangs)(void *arg, const char *path); /* must not block or take a lock */
        void *arg;
};
/* Says how to recognize a disk that hangs, so that its copy is not touched. Zeros end that. */
void cluster_watch_disks(struct cluster *c, struct disk_watch disks);

#endif
