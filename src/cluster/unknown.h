/* cluster/unknown.h: buckets that are newer than the cluster metadata.
 *
 * Restored or recovered cluster metadata can be older than a target's disks. A bucket ID that it
 * has never issued does not belong to a deleted bucket. The target reports such an ID in the
 * document unknown/ID, and the primary creates the bucket ais://adopted-N for it.
 * Any thread that may block. */
#ifndef ORLOP_CLUSTER_UNKNOWN_H
#define ORLOP_CLUSTER_UNKNOWN_H

#include "cluster/control.h"

/* For an ID that has data on this target but no bucket: reports the ID if it was never issued.
 * *ret_keep: the data must not be deleted. Call cluster_sync() first. */
MUST_CHECK struct err *cluster_unknown_report(struct cluster *c, uint64_t bid, bool *ret_keep);
/* At the primary: creates a bucket for each reported ID. Its objects are inaccessible until an
 * administrator sets its `access` property, because its owner and its policy are lost. */
MUST_CHECK struct err *cluster_unknown_adopt(struct cluster *c);

#endif
