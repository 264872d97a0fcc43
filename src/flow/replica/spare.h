/* flow/replica/spare.h: whether the cluster can do without this target or its disks. Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_SPARE_H
#define ORLOP_FLOW_REPLICA_SPARE_H

#include "flow/flow.h"

/* Any bucket that is replicated across targets, or null. */
const struct bucket *flow_any_replicated(const struct snapshot *s);
/* Any bucket of which one disk may have the only copy of an object, or null. Caches of clouds do not count. */
const struct bucket *flow_any_unreplicated(const struct snapshot *s);
/* The same, but only if no mirror makes up for this target's disks that are away. */
const struct bucket *flow_any_needing_away(struct node *n, const struct snapshot *s);
/* The most mirror copies that a bucket requires, or 0. */
unsigned flow_mirror_copies_max(const struct snapshot *s);
/* Whether users have replicated buckets, and these stay readable without this target.
 * Asks the other targets, and reads no disk. */
bool flow_is_dispensable(struct node *n, const struct snapshot *s);
/* Whether a target waits for the end of a rebalance to have the loss of a disk count as repaired. Asks them. */
bool flow_repairs_a_disk(struct node *n, const struct snapshot *s);
/* Whether the objects that clients see in the bucket are stored in a cloud. */
bool flow__has_cloud(const struct bucket *b);

#endif
