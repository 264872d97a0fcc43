/* meta/evictable.h: which buckets give up their cached copies to make room for writes. */
#ifndef ORLOP_META_EVICTABLE_H
#define ORLOP_META_EVICTABLE_H

#include "meta/bucket.h"
#include "meta/features.h"
#include "meta/hub.h"

/* Whether it caches a cloud that clients can write to. The hub's buckets have their own rules. */
static inline bool bucket_is_cache(const struct bucket *b)
{
        return bck_is_remote(&b->bck) && !bck_is_hub(&b->bck);
}

/* Whether eviction may go by the reads of its objects, which their owners must therefore see. */
static inline bool bucket_tracks_reads(const struct bucket *b)
{
        return b->props.lru.enabled || bucket_is_cache(b);
}

/* Whether an object that is not cached is read from the cloud. */
static inline bool bucket_refetches(const struct bucket *b)
{
        return bucket_is_cache(b) && !(b->props.features & FEATURE_DISABLE_COLD_GET);
}

static inline bool bucket_is_evictable_cache(const struct bucket *b)
{
        return bucket_refetches(b) && (b->props.access & ACCESS_DELETE_OBJ);
}

#endif
