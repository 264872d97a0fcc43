/* host/span.h (inside host): a range of one segment, as both levels of the cache name it. */
#ifndef ORLOP_HOST_SPAN_H
#define ORLOP_HOST_SPAN_H

#include "host/cache.h"

/* A shorter cached range does not interrupt a fetch, because another call would cost more. */
#define HOST_ISLAND ((uint32_t)256 << 10)

struct host_span {
        struct host_key key; /* of the segment */
        uint64_t segment_at, object_size;
        uint32_t from, to; /* within the segment */
};

static inline uint32_t host_segment_size(const struct host_span *s)
{
        return (uint32_t)MIN(s->object_size - s->segment_at, (uint64_t)HOST_SEGMENT);
}

static inline uint32_t host_span_length(const struct host_span *s)
{
        return s->to - s->from;
}

#endif
