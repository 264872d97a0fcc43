/* cluster/migration.h: the start of a store that is below the previous release's feature level
 * (docs/operate/upgrade.md#upgrade-with-all-nodes-stopped).
 *
 * Such a store migrates by one change of the cluster metadata, which the first primary makes before it gives any lease.
 * Until then no node sends heartbeats, so any heartbeat comes from an earlier release. */
#ifndef ORLOP_CLUSTER_MIGRATION_H
#define ORLOP_CLUSTER_MIGRATION_H

#include "cluster/control.h"

/* Whether the migration has not been made yet, as far as this snapshot knows. */
static inline bool snapshot_needs_migration(const struct snapshot *s)
{
        return s->feature_level < FEATURE_LEVEL_OLDEST;
}

/* Whether the stored data is still that of a release before 0.2.0, which the migration must also convert. */
static inline bool snapshot_predates_0_2(const struct snapshot *s)
{
        return s->feature_level < 8;
}

/* After cluster_start(): waits a moment for the migration. *ret_done: it is made, or none was needed.
 * FORMAT: a node of an earlier release is running; the message has the steps. */
MUST_CHECK struct err *cluster_migration_poll(struct cluster *c, bool *ret_done);
/* Then waits for this node's first lease, until the deadline at most. */
void cluster_await_lease(struct cluster *c, int64_t deadline_mono_ns);

#endif
