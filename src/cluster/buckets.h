/* cluster/buckets.h: questions about the buckets of a snapshot whose cost does not depend on the number of buckets.
 * Any thread; nothing blocks. Buckets are borrowed from their snapshot. */
#ifndef ORLOP_CLUSTER_BUCKETS_H
#define ORLOP_CLUSTER_BUCKETS_H

#include "cluster/control.h"

/* The position for snapshot_bucket_at() that a bucket of this name has, or would have. */
size_t snapshot_bucket_position(const struct snapshot *s, const struct bck *bck);
/* The i-th bucket that waits for a conversion or has old slices (cluster/coding.h); null behind the last one. */
const struct bucket *snapshot_bucket_with_coding(const struct snapshot *s, size_t i);
/* Whether any bucket has lifecycle rules. */
bool snapshot_any_lifecycle(const struct snapshot *s);
/* False if the bucket has no bucket policy. */
bool snapshot_may_have_policy(const struct snapshot *s, uint64_t bid);
/* The ID of the i-th bucket whose configuration names this user as its owner; 0 behind the last one. */
uint64_t snapshot_owned_bucket(const struct snapshot *s, struct str user, size_t i);

/* `old` is null for a new name, and `now` for a name that is gone. A renamed bucket is reported under both names. */
typedef struct err *bucket_change_fn(void *arg, const struct bucket *old, const struct bucket *now);
/* Calls fn for each bucket that differs. before null: all buckets are new. The first error of fn ends it. */
MUST_CHECK struct err *snapshot_buckets_diff(const struct snapshot *before, const struct snapshot *after, bucket_change_fn *fn, void *arg);

#endif
