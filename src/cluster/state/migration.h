/* cluster/state/migration.h (inside cluster): the changes of the cluster metadata that migrate an older store
 * (cluster/migration.h), and that begin and end the conversions of buckets (cluster/coding.h). The functions edit the
 * copy of a change. */
#ifndef ORLOP_CLUSTER_STATE_MIGRATION_H
#define ORLOP_CLUSTER_STATE_MIGRATION_H

#include "cluster/migration.h"
#include "cluster/state/state.h"

/* The level that a state file of version 1 is given. */
#define FEATURE_LEVEL_OF_V1 4

/* Whether the state is below the oldest level at which this release serves. Any thread. */
bool cluster__needs_migration(struct cluster *c);
/* Raises the state to the previous release's level, so that a rollback to that release stays possible. It also adds the
 * documents of cluster_opts.migrate, and begins the conversions. */
MUST_CHECK struct err *cluster__migrate(struct cluster *c, struct state *s);

/* Gives the waiting buckets their redundancy, in one epoch. A bucket with one copy waits for its rebalance. One
 * with old slices is converted in any state of the cluster. */
MUST_CHECK struct err *cluster__conversions_begin(struct state *s);
/* In a settled cluster, drops the old slices of converted buckets. */
MUST_CHECK struct err *cluster__conversions_end(struct state *s);

#endif
