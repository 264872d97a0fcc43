/* base/hash_copy.h: copies of a checksum that is being computed. Any thread. */
#ifndef ORLOP_BASE_HASH_COPY_H
#define ORLOP_BASE_HASH_COPY_H

#include "base/hash.h"

/* A new context with the same state. Null only when out of memory. */
struct cksum_ctx *cksum_copy(const struct cksum_ctx *c);

#endif
