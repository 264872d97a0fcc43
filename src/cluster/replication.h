/* cluster/replication.h: which buckets are replicated to another site, and which are replicas, as of one snapshot
 * (docs/design/recovery.md). Any thread; nothing blocks. */
#ifndef ORLOP_CLUSTER_REPLICATION_H
#define ORLOP_CLUSTER_REPLICATION_H

#include "cluster/control.h"

/* Documents of a bucket; its ID follows (docs/format/transfer.md). */
#define REPLICATION_DOC "replication/"
#define REPLICA_DOC "replica/"
#define HISTORY_DOC "replication-history/"
#define REPLICA_PROMOTED "{\"promoted\":true}" /* the whole document of a former replica */

/* What all replicated names of the bucket start with. Null: it is not replicated. */
const char *snapshot_replicated_prefix(const struct snapshot *s, uint64_t bid);
/* The ID of the i-th replicated bucket; 0 after the last. */
uint64_t snapshot_replicated_bucket(const struct snapshot *s, size_t i);
/* Whether the bucket is a replica, which clients cannot change. */
bool snapshot_is_replica(const struct snapshot *s, uint64_t bid);

#endif
