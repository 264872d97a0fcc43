/* cluster/disk_losses.h: tells the primary that this target has lost a disk (state/stale_caches.h). Threads: any that may block. */
#ifndef ORLOP_CLUSTER_DISK_LOSSES_H
#define ORLOP_CLUSTER_DISK_LOSSES_H

#include "cluster/control.h"

/* `losses` is the value of store_lacks(). Only a new value is reported. After an error, the next call tries again. */
MUST_CHECK struct err *cluster_report_disk_losses(struct cluster *c, uint64_t losses);

#endif
