/* cluster/coding.h: whether the objects of an erasure-coded bucket all have current slices.
 *
 * Objects that existed when erasure coding was enabled get their slices from an ec-encode job. Until that job has covered
 * every target, an object without slices may still exist. Earlier releases also changed tags and ACLs without updating the
 * slices, so each bucket needs one such job after an upgrade. */
#ifndef ORLOP_CLUSTER_CODING_H
#define ORLOP_CLUSTER_CODING_H

#include "cluster/control.h"

/* Whether some objects of the bucket may have no slices yet. Any thread. */
bool snapshot_is_encoding(const struct snapshot *s, uint64_t bid);
/* Whether the bucket needs an ec-encode job, for either reason. Any thread. */
bool snapshot_needs_encode(const struct snapshot *s, uint64_t bid);
/* At the leader: every target has finished an ec-encode job of the bucket. This has no effect while a target is down or a
 * rebalance is incomplete, because the job may have missed objects. */
MUST_CHECK struct err *cluster_bucket_encoded(struct cluster *c, uint64_t bid);

/* Whether the bucket is ready for cluster_buckets_convert(). Any thread. */
bool snapshot_may_convert(const struct snapshot *s, const struct bucket *b);
/* At the leader: gives these buckets the redundancy that their ec.* properties ask for, and begins the rebalance that converts
 * their objects (docs/design/erasure-coding.md). Their old slices stay until cluster_bucket_uncode(). */
MUST_CHECK struct err *cluster_buckets_convert(struct cluster *c);

#endif
