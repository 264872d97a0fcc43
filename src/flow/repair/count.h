/* flow/repair/count.h: how well the objects of a replicated bucket are protected.
 *
 * A bucket is replicated if b->props.redundancy is above 1. Threads: workers. */
#ifndef ORLOP_FLOW_REPAIR_COUNT_H
#define ORLOP_FLOW_REPAIR_COUNT_H

#include "flow/census.h"
#include "flow/replica/roll_call.h"

/* Called for each object, with all of its versions, and the number of targets that have its latest state. */
typedef void replica_count_fn(void *arg, struct str name, unsigned copies);
/* Visits this target's share of a bucket: together, the targets that are up visit each object once. It
 * walks the local records and compares them with the other holders'. `without` lists targets whose copies
 * are ignored, or null. TIMEOUT: the deadline (clock_mono) has passed. Objects whose holders are all down
 * are not visited: see flow_replica_missing(). */
MUST_CHECK struct err *flow_replica_count(struct node *n, const struct snapshot *s, const struct bucket *b,
                                          const char *without, int64_t deadline, replica_count_fn *fn, void *arg);
/* flow_protocol.count. */
MUST_CHECK struct err *flow__replica_census(const struct census_walk *w);
/* How many copies a healthy object has: what the bucket asks for, or one on each target. */
unsigned flow_replicas_wanted(const struct snapshot *s, const struct bucket *b);
/* Sets ret_target to a target without which some objects of the bucket may be unavailable, or to "" if
 * every object has a copy on a target that is up. Any node may ask. */
MUST_CHECK struct err *flow_replica_missing(struct node *n, const struct snapshot *s, const struct bucket *b,
                                            struct roll_call *roll, char ret_target[static NODE_ID_MAX + 1]);
/* Whether the targets that are up, together, have each object of the bucket at its owner. A job that
 * walks its own target's records then misses nothing. That is so in a settled cluster, and in a
 * replicated bucket also when the rebalance around a target that is down has finished. */
bool flow_is_at_owners(struct node *n, const struct snapshot *s, uint64_t bid);
/* At the owner: whether the name's latest revision is the one with this stamp, and is stored here. */
bool flow_replica_is_latest(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name, struct stamp head);

#endif
