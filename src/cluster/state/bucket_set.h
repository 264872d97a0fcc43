/* cluster/state/bucket_set.h: the buckets of the state as a value. For this folder alone.
 *
 * A copy shares everything, and a change costs time in proportion to the logarithm of the number of buckets. Buckets that
 * are returned are borrowed until the set changes. */
#ifndef ORLOP_CLUSTER_STATE_BUCKET_SET_H
#define ORLOP_CLUSTER_STATE_BUCKET_SET_H

#include "cluster/buckets.h"

/* All zero: empty. */
struct bucket_set {
        struct tree *sorted;  /* by bck_cmp() */
        struct tree *by_name; /* by the hash of the name */
        struct tree *by_id;   /* by bucket ID */
        struct tree *coded;   /* those with a coding, by its ID, and those that wait for a conversion */
        size_t n;
        size_t replicated;  /* buckets with a redundancy above 1 */
        size_t single_copy; /* other buckets, except the caches of clouds */
        size_t expiring;    /* buckets with lifecycle rules */
};

/* A copy. */
struct bucket_set cluster__buckets_clone(const struct bucket_set *s);
/* Frees it; zeroes it. */
void cluster__buckets_fini(struct bucket_set *s);
/* The i-th bucket in the order of bck_cmp(); i < s->n. */
const struct bucket *cluster__buckets_at(const struct bucket_set *s, size_t i);
/* The position that a bucket of this name has, or would have. */
size_t cluster__buckets_position(const struct bucket_set *s, const struct bck *bck);
/* The bucket of this name, or null. */
const struct bucket *cluster__buckets_get(const struct bucket_set *s, const struct bck *bck);
/* The bucket with this ID, or null. */
const struct bucket *cluster__buckets_by_id(const struct bucket_set *s, uint64_t bid);
/* The bucket whose coding has this ID, or null. */
const struct bucket *cluster__buckets_by_coding(const struct bucket_set *s, uint64_t id);
/* The i-th bucket that has a coding or waits for a conversion; null behind the last one. */
const struct bucket *cluster__buckets_coded(const struct bucket_set *s, size_t i);
/* Adds a copy of b, which replaces a bucket of the same name. After NO_MEMORY the set can only be freed. */
MUST_CHECK struct err *cluster__buckets_put(struct bucket_set *s, const struct bucket *b);
/* Removes the bucket of this name, if there is one. After NO_MEMORY the set can only be freed. */
MUST_CHECK struct err *cluster__buckets_remove(struct bucket_set *s, const struct bck *bck);
/* See snapshot_buckets_diff(). */
MUST_CHECK struct err *cluster__buckets_diff(const struct bucket_set *from, const struct bucket_set *to, bucket_change_fn *fn, void *arg);

#endif
