/* cluster/unreachable.h: taking a target out of service that runs, but fails requests. Threads: workers. */
#ifndef ORLOP_CLUSTER_UNREACHABLE_H
#define ORLOP_CLUSTER_UNREACHABLE_H

#include "cluster/control.h"

/* Asks the primary to treat the target as down for a while. CONFLICT: the cluster cannot do without it. */
MUST_CHECK struct err *cluster_report_unreachable(struct cluster *c, const char *target);

/* The calls below work while the disks hang. */

/* Stops or resumes this node's heartbeats, so that it is declared down or up. A primary first hands over its role.
 * Repeat the call while the node is to stay out, because it still votes and may be elected. */
MUST_CHECK struct err *cluster_withdraw(struct cluster *c, bool out);
/* Whether a write to the state directory has made no progress for 20 s. The node then sends no heartbeats. */
bool cluster_state_hangs(struct cluster *c);
/* The state directory, if cluster_state_hangs(). Otherwise null. */
const char *cluster_hung_state_directory(struct cluster *c);
/* The median time of the last three writes to the state directory. 0: unknown. */
int64_t cluster_state_write_ns(struct cluster *c);
/* Whether this mountpath is also the node's state directory. */
bool cluster_keeps_state_in(struct cluster *c, const char *path);
/* Whether this proxy has no usable Raft log until it is restarted. */
bool cluster_log_is_lost(struct cluster *c);
/* Whether a write of an earlier epoch is still in progress, so that the newest epoch cannot open. */
bool cluster_delays_epoch(struct cluster *c);

#endif
