/* flow/host/piece.h (inside flow): a run of an object's stored bytes in memory, as both levels of the host's cache pass it. */
#ifndef ORLOP_FLOW_HOST_PIECE_H
#define ORLOP_FLOW_HOST_PIECE_H

#include "base/list.h"

#include <stdatomic.h>
#include <stdint.h>

/* An object is cached in segments, which need not be complete. These sizes are part of the disk's format. */
#define HOST_BLOCK ((uint32_t)64 << 10)
#define HOST_SEGMENT (64 * HOST_BLOCK)

/* Names one segment of one version. Its bytes never change. */
struct host_key {
        uint64_t high, low;
};

static inline bool host_key_eq(struct host_key a, struct host_key b)
{
        return a.high == b.high && a.low == b.low;
}

/* It lies within one segment. It begins at a block, and ends at a block or with the object. Immutable once it is shared. */
struct host_piece {
        struct host_key key;
        uint32_t segment_size, from, n;
        atomic_uint refs;
        size_t charge; /* what it adds to *account */
        atomic_size_t *account;
        struct list bucket, use; /* the memory cache's */
        char data[];
};

/* A piece with one reference, and room for n bytes. Null: out of memory. */
struct host_piece *flow__piece_new(struct host_key key, uint32_t segment_size, uint32_t from,
                                   uint32_t n, atomic_size_t *account);
/* One more reference. */
struct host_piece *flow__piece_ref(struct host_piece *p);
/* One less. Null is fine. */
void flow__piece_unref(struct host_piece *p);

#endif
