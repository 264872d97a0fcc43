/* flow/cloud/cache.h: how much this target caches of cloud buckets.
 *
 * A full cache admits nothing, and reads bypass it. Replacing copies at each miss would be the worst
 * policy for epochs over a larger data set. The job lru makes room for what was refused, but only
 * by evicting unused copies. The hub's buckets are exempt. Threads: workers. */
#ifndef ORLOP_FLOW_CLOUD_CACHE_H
#define ORLOP_FLOW_CLOUD_CACHE_H

#include "flow/flow.h"

/* Whether these rules apply to the bucket. */
bool flow_is_cache(const struct bucket *b);
/* Whether a refusal is so likely that the object's size should be requested before its data. */
bool flow__cache_is_tight(struct node *n, const struct bucket *b);
/* Whether a read goes straight to the cloud after an attempt to cache the object has ended with `e`. */
bool flow__cache_is_bypassed(const struct bucket *b, const struct err *e);
/* Whether this target's disks have room for another owner's copy or slice. */
bool flow__cache_fits(struct node *n, const struct bucket *b, uint64_t size);
/* Reserves room for a copy until flow__cache_release(). The name's other holders must have room too.
 * It is empty for data that stays on this target. NO_SPACE. */
MUST_CHECK struct err *flow__cache_reserve(struct node *n, const struct bucket *b, struct str name,
                                           uint64_t size);
/* Ends a whole reservation, when the copy is stored or has failed. */
void flow__cache_release(struct node *n, const struct bucket *b, uint64_t size);
/* Counts a read of a cached copy, before its access time is updated. */
void flow__cache_hit(struct node *n, const struct bucket *b, struct str name,
                     const struct obj_meta *m);

/* What the reads of a bucket have met since its demand was last taken. */
struct flow_cache_demand {
        uint64_t for_disks, for_quota; /* bytes to evict so that the refused copies would fit */
        uint64_t refusals;
        uint64_t idle_hits;      /* reads of copies that were unused for lru.dont_evict_time */
        int64_t longest_idle_ns; /* of those */
};
/* Returns the demand, and resets it. */
struct flow_cache_demand flow_cache_take_demand(struct node *n, const struct bucket *b);
/* Whether any copy was refused since a demand was last taken. */
bool flow_cache_has_refused(struct node *n);
/* The bytes by which the disks are beyond the limit for cached copies. */
uint64_t flow_cache_excess(struct node *n);
/* Whether this target stores anything of the bucket that may be evicted for writes. */
bool flow_cache_can_yield(struct node *n, const struct bucket *b);
/* Whether writes are about to run out of space, so that copies must go whatever their age. */
bool flow_cache_must_yield(struct node *n);
/* How many more inodes cached copies may take. The number is negative beyond their limit. */
int64_t flow_cache_inode_room(struct node *n);
/* As flow_cache_must_yield(), for inodes. */
bool flow_cache_must_yield_inodes(struct node *n);
/* Whether copies must go for either reason. */
bool flow_cache_is_short(struct node *n);
/* Refuses the waiting writes that no eviction can help (store/waits.h). Returns whether an eviction
 * should begin for the others. */
bool flow_cache_judge_waits(struct node *n);
/* Whether the caller is to evict for writes. Only one caller at a time does, until flow_cache_end_yield(). */
bool flow_cache_begin_yield(struct node *n);
/* Awaits the freed space, so that nobody evicts for the same shortage again. If nothing was evicted
 * although all caches were tried (`of_all`), writes stop waiting until the cached data changes. */
void flow_cache_end_yield(struct node *n, bool evicted, bool of_all);
/* The bytes by which this target exceeds its share of the bucket's quota; 0 during a rebalance. */
uint64_t flow_cache_beyond_quota(struct node *n, const struct bucket *b);
/* Fails if the cache has redundancy and its cloud is down. The copies are there for that case, so they must stay.
 * It asks the cloud for `name`, or for the bucket if that is empty. */
MUST_CHECK struct err *flow_cache_check_cloud(struct node *n, const struct bucket *b,
                                              struct str name);

#endif
