/* cluster/upgrade.h: finishing an upgrade.
 *
 * A cluster keeps its feature level, and with it the formats of the previous release, until the operator raises it.
 * Threads: workers. */
#ifndef ORLOP_CLUSTER_UPGRADE_H
#define ORLOP_CLUSTER_UPGRADE_H

#include "cluster/control.h"

/* The highest feature level of this release. */
unsigned cluster_newest_level(void);
/* The highest feature level that a member supported when it was last up; 0 for an unknown member. */
unsigned cluster_member_level(struct cluster *c, const struct cluster_member *m);
/* At the leader: raises the cluster to cluster_newest_level(), for good. CONFLICT names a member that is down or runs
 * an older release, or such a gateway, or says that a rebalance is not complete.
 * Does nothing if the cluster has that level already. */
MUST_CHECK struct err *cluster_upgrade_finish(struct cluster *c);

#endif
