/* meta/weights.c: see weights.h.
 *
 * A candidate holds at most one copy of an object, so a large one gets less than its weight suggests. The fit
 * corrects that by placing sample objects. Among many candidates the effect is small, and sampling is slow. */
#include "meta/weights.h"

#include "base/hash.h"

#define SAMPLED_MAX 32u
#define SAMPLES 4096u
#define ROUNDS 8u
#define CORRECTION_MAX                                                                             \
        2.0 /* some shares cannot be reached, and weights also distribute the owners' work */

bool weights_alike(uint64_t a, uint64_t b)
{
        return MAX(a, b) - MIN(a, b) <= MAX(a, b) / 20;
}

bool weights_differ(const uint32_t *weights, unsigned n)
{
        for (unsigned i = 1; i < n; i++)
                if (weights[i] != weights[0])
                        return true;
        return false;
}

static void scale(const uint64_t *sizes, unsigned n, uint32_t *ret)
{
        uint64_t largest = 1;
        unsigned shift = 0;
        for (unsigned i = 0; i < n; i++)
                largest = MAX(largest, sizes[i]);
        for (; largest > UINT64_MAX / PLACEMENT_WEIGHT_MAX; shift++)
                largest /= 2;
        for (unsigned i = 0; i < n; i++)
                ret[i] = MAX((uint32_t)((sizes[i] >> shift) * PLACEMENT_WEIGHT_MAX / largest),
                             PLACEMENT_WEIGHT_MAX / WEIGHTS_RATIO_MAX);
}

static void sample(const uint32_t *weights, const unsigned *domains, const bool *gone, unsigned n,
                   unsigned width, double *ret)
{
        struct {
                uint64_t digests[SAMPLED_MAX];
                uint32_t weights[SAMPLED_MAX];
                unsigned domains[SAMPLED_MAX], index[SAMPLED_MAX], n;
        } left = { .n = 0 };
        for (unsigned i = 0; i < n; i++) {
                ret[i] = 0;
                if (gone != NULL && gone[i])
                        continue;
                left.digests[left.n] = hash_mix(i);
                left.weights[left.n] = weights[i];
                left.domains[left.n] = domains != NULL ? domains[i] : 0;
                left.index[left.n++] = i;
        }
        for (uint64_t object = 0; object < SAMPLES; object++) {
                unsigned at[PLACEMENT_SPREAD_MAX];
                unsigned count = placement_spread(left.digests, left.weights,
                                                  domains != NULL ? left.domains : NULL, left.n,
                                                  object, width, at);
                for (unsigned k = 0; k < count; k++)
                        ret[left.index[at[k]]] += 1.0 / SAMPLES;
        }
}

/* The share that all candidates of this size should have, divided by the share that they have. */
static double shortfall(const uint32_t *sizes, const double *shares, unsigned n, unsigned width,
                        uint32_t size)
{
        double total = 0, own = 0, share = 1.0 / SAMPLES;
        for (unsigned i = 0; i < n; i++) {
                total += sizes[i];
                own += sizes[i] == size ? size : 0;
                share += sizes[i] == size ? shares[i] : 0;
        }
        return width * own / total / share;
}

void weights_fit(const uint64_t *sizes, const unsigned *domains, unsigned n, unsigned width,
                 uint32_t *ret)
{
        uint32_t plain[SAMPLED_MAX];
        uint64_t fitted[SAMPLED_MAX] = { 0 };
        double shares[SAMPLED_MAX] = { 0 };
        scale(sizes, n, ret);
        if (width <= 1 || width >= n || n > SAMPLED_MAX || !weights_differ(ret, n))
                return;
        for (unsigned i = 0; i < n; i++)
                fitted[i] = plain[i] = ret[i];
        for (unsigned round = 0; round < ROUNDS; round++) {
                sample(ret, domains, NULL, n, width, shares);
                for (unsigned i = 0; i < n; i++) {
                        double next =
                                (double)fitted[i] * shortfall(plain, shares, n, width, plain[i]);
                        next = MAX(next, plain[i] / CORRECTION_MAX);
                        fitted[i] = (uint64_t)MIN(next, plain[i] * CORRECTION_MAX);
                }
                scale(fitted, n, ret);
        }
}

bool weights_shares(const uint32_t *weights, const unsigned *domains, const bool *gone, unsigned n,
                    unsigned width, double *ret)
{
        double places = 0, weighted = 0;
        if (weights != NULL && n <= SAMPLED_MAX) {
                sample(weights, domains, gone, n, width, ret);
                return true;
        }
        if (!placement_shares(domains, gone, n, width, ret))
                return false;
        if (weights == NULL)
                return true;
        for (unsigned i = 0; i < n; i++) {
                places += ret[i];
                weighted += ret[i] * weights[i];
        }
        for (unsigned i = 0; i < n && weighted > 0; i++)
                ret[i] = MIN(ret[i] * weights[i] * places / weighted, 1.0);
        return true;
}
