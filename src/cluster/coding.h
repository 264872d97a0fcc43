/* cluster/coding.h: buckets that wait for the redundancy of their ec.* properties, or still have the slices of the old
 * erasure coding (docs/design/erasure-coding.md#conversion). */
#ifndef ORLOP_CLUSTER_CODING_H
#define ORLOP_CLUSTER_CODING_H

#include "cluster/control.h"

/* An earlier release wrote "final" into CODING_DOC + bucket ID when every object had slices with its current metadata. */
#define CODING_DOC "coding/"

/* Whether the bucket's old slices have that state. Any thread. */
bool snapshot_slices_are_current(const struct snapshot *s, const struct bucket *b);
/* At the leader: begins the conversions that are possible now, and drops the old slices of buckets that are converted. */
MUST_CHECK struct err *cluster_buckets_convert(struct cluster *c);

#endif
