/* host/key.h: the names of cached data (docs/format/gateway.md). Pure; any thread. */
#ifndef ORLOP_HOST_KEY_H
#define ORLOP_HOST_KEY_H

#include "base/str.h"

/* Names the bytes of one version, which never change. The key of its segment i is i higher. */
struct host_key {
        uint64_t high, low;
};

static inline bool host_key_eq(struct host_key a, struct host_key b)
{
        return a.high == b.high && a.low == b.low;
}

/* Objects that are probably read together have the same group: the large objects of one folder, or
 * the small objects of one bucket. Only the eviction policy uses it. */
static inline uint16_t host_key_group(struct host_key key)
{
        return (uint16_t)(key.high >> 48);
}

/* `data_id` differs between any two versions of the name that have different bytes. No user can
 * make the key equal that of another object. */
struct host_key host_key_of(const char *cluster, uint64_t bucket_id, struct str name,
                            uint64_t data_id, uint64_t size);

#endif
