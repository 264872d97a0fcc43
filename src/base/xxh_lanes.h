/* base/xxh_lanes.h: XXH64 of several messages at once.
 *
 * One message is bound by the processor's only multiplier of integers. Its vectors have more, but
 * take so long for each step that it needs four messages to keep them busy. Pure; any thread. */
#ifndef ORLOP_BASE_XXH_LANES_H
#define ORLOP_BASE_XXH_LANES_H

#include "base/str.h"

#define XXH_LANES 4u

/* What hash_xxh64() with seed 0 gives for each of n <= XXH_LANES messages. It is faster with AVX2,
 * for as many bytes of each as the shortest of XXH_LANES has. */
void xxh_lanes(const struct str *messages, unsigned n, uint64_t *ret);

#endif
