/* meta/weights.h: turns the sizes of nodes or disks into weights for placement.h. Pure; any thread. */
#ifndef ORLOP_META_WEIGHTS_H
#define ORLOP_META_WEIGHTS_H

#include "meta/placement.h"

/* No weight is smaller than the largest divided by this. */
#define WEIGHTS_RATIO_MAX 256u

/* Whether two sizes differ by at most 5%, and so count as one. */
bool weights_alike(uint64_t a, uint64_t b);
/* Whether there are two different weights. */
bool weights_differ(const uint32_t *weights, unsigned n);
/* Computes weights with which candidates fill in proportion to their sizes, if each object is on `width` of them.
 * Equal sizes get equal weights. With a width of 1, the result is the same on every machine. */
void weights_fit(const uint64_t *sizes, const unsigned *domains, unsigned n, unsigned width,
                 uint32_t *ret);
/* placement_shares() with weights, which may be null. */
bool weights_shares(const uint32_t *weights, const unsigned *domains, const bool *gone, unsigned n,
                    unsigned width, double *ret);

#endif
