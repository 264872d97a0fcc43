/* meta/placement.c: highest random weight. Nothing here can fail; names were validated before. */
#include "meta/placement.h"

#include "base/hash.h"
#include "meta/version.h"

uint64_t placement_digest(struct str id)
{
        return hash_xxh64(id.p, id.n, PLACEMENT_SEED);
}

void placement_bucket_init(struct placement_bucket *b, const struct bck *bck)
{
        b->n = strlen(bck_uname(bck, b->text));
}

uint64_t placement_bucket_digest(struct placement_bucket *b, struct str object)
{
        object = object_name_of(object);
        ASSERT(object.n <= OBJECT_NAME_MAX);
        if (object.n)
                memcpy(b->text + b->n, object.p, object.n);
        return hash_xxh64(b->text, b->n + object.n, PLACEMENT_SEED);
}

uint64_t placement_object_digest(const struct bck *bck, struct str object)
{
        struct placement_bucket b;
        placement_bucket_init(&b, bck);
        return placement_bucket_digest(&b, object);
}

/* -log2(hash / 2^64) in units of 2^-32. It never rises with the hash. Stored data depends on every bit of the
 * result, so it uses no floating point. */
static uint64_t distance(uint64_t hash)
{
        static const uint32_t logs[33] = { /* log2(1 + i / 32) * 2^24 */
                0, 744810, 1467383, 2169009, 2850868, 3514044, 4159533, 4788255, 5401057,
                5998727, 6581994, 7151536, 7707984, 8251926, 8783912, 9304457, 9814042, 10313120,
                10802114, 11281425, 11751428, 12212479, 12664911, 13109041, 13545168, 13973576, 14394532,
                14808293, 15215099, 15615181, 16008758, 16396036, 16777216
        };
        unsigned zeros = (unsigned)__builtin_clzll(hash | 1);
        uint64_t mantissa = (hash | 1) << zeros, i = mantissa >> 58 & 31, fraction = mantissa >> 26 & UINT32_MAX;
        return ((uint64_t)(zeros + 1) << 32) - ((uint64_t)logs[i] << 8) - ((logs[i + 1] - logs[i]) * fraction >> 24);
}

struct draw {
        uint64_t hash;
        uint32_t weight;
};

static inline struct draw draw_of(const uint64_t *candidates, const uint32_t *weights, size_t i, uint64_t digest)
{
        return (struct draw){ hash_mix(candidates[i] ^ digest), weights ? weights[i] : 1 };
}

/* The smaller distance per weight wins, and then the larger hash. */
static inline bool beats(struct draw a, struct draw b)
{
        if (a.weight == b.weight)
                return a.hash > b.hash;
        uint64_t x = distance(a.hash) * b.weight, y = distance(b.hash) * a.weight;
        return x != y ? x < y : a.hash > b.hash;
}

size_t placement_choose(const uint64_t *candidates, const uint32_t *weights, size_t n, uint64_t digest)
{
        ASSERT(n > 0);
        size_t best = 0;
        struct draw top = draw_of(candidates, weights, 0, digest);
        for (size_t i = 1; i < n; i++) {
                struct draw d = draw_of(candidates, weights, i, digest);
                if (beats(d, top)) {
                        top = d;
                        best = i;
                }
        }
        return best;
}

/* How many of its domain come before this one. */
static unsigned rank_of(const uint64_t *candidates, const uint32_t *weights, const unsigned *domains, unsigned n, uint64_t digest, unsigned i)
{
        struct draw mine = draw_of(candidates, weights, i, digest);
        unsigned before = 0;
        for (unsigned k = 0; k < n; k++) {
                if (k == i || domains[k] != domains[i])
                        continue;
                struct draw d = draw_of(candidates, weights, k, digest);
                before += k < i ? !beats(mine, d) : beats(d, mine);
        }
        return before;
}

unsigned placement_spread(const uint64_t *candidates, const uint32_t *weights, const unsigned *domains, unsigned n, uint64_t digest,
                          unsigned want, unsigned *ret)
{
        unsigned have = 0, ranks[PLACEMENT_SPREAD_MAX] = { 0 };
        struct draw draws[PLACEMENT_SPREAD_MAX] = { { 0 } };
        ASSERT(want <= PLACEMENT_SPREAD_MAX);
        for (unsigned i = 0; i < n; i++) {
                struct draw d = draw_of(candidates, weights, i, digest);
                unsigned rank = domains ? rank_of(candidates, weights, domains, n, digest, i) : 0, at = have;
                while (at > 0 && (ranks[at - 1] > rank || (ranks[at - 1] == rank && beats(d, draws[at - 1]))))
                        at--;
                if (at >= want)
                        continue;
                have = MIN(have + 1, want);
                for (unsigned k = have - 1; k > at; k--) {
                        ranks[k] = ranks[k - 1];
                        draws[k] = draws[k - 1];
                        ret[k] = ret[k - 1];
                }
                ranks[at] = rank;
                draws[at] = d;
                ret[at] = i;
        }
        return have;
}

/* Members of i's domain: all, or those that are lost. */
static unsigned domain_size(const unsigned *domains, const bool *lost, unsigned n, unsigned i)
{
        unsigned size = 0;
        for (unsigned k = 0; k < n; k++)
                size += (domains ? domains[k] == domains[i] : k == i) && (!lost || lost[k]);
        return size;
}

/* Whether i is the first of its domain. */
static bool is_first(const unsigned *domains, unsigned i)
{
        for (unsigned k = 0; domains && k < i; k++)
                if (domains[k] == domains[i])
                        return false;
        return true;
}

unsigned placement_spread_lost(const unsigned *domains, const bool *lost, unsigned n, unsigned want)
{
        unsigned rounds = 0, reached = 0, sum = 0;
        while (reached < MIN(want, n)) { /* so many come from each domain before they are enough */
                rounds++;
                reached = 0;
                for (unsigned i = 0; i < n; i++)
                        if (is_first(domains, i))
                                reached += MIN(domain_size(domains, NULL, n, i), rounds);
        }
        for (unsigned i = 0; i < n; i++)
                if (is_first(domains, i))
                        sum += MIN(domain_size(domains, lost, n, i), rounds);
        return sum;
}

/* Each round takes one candidate of every domain that has one left. The last round may be incomplete. */
static double places_of_domain(const unsigned *sizes, unsigned domains, unsigned size, unsigned want)
{
        for (unsigned round = 0; round < size; round++) {
                unsigned taking_part = 0, candidates = 0;
                for (unsigned d = 0; d < domains; d++) {
                        taking_part += sizes[d] > round;
                        candidates += sizes[d] - MIN(sizes[d], round);
                }
                if (want < taking_part)
                        return round + MIN((double)want * (size - round) / candidates, 1.0);
                want -= taking_part;
        }
        return size;
}

bool placement_shares(const unsigned *domains, const bool *gone, unsigned n, unsigned want, double *ret)
{
        unsigned count = 1, known_size = 0;
        double known_share = 0;
        for (unsigned i = 0; domains != NULL && i < n; i++)
                count = MAX(count, domains[i] + 1);
        AUTO_FREE unsigned *sizes = calloc(count, sizeof(*sizes));
        if (sizes == NULL)
                return false;
        for (unsigned i = 0; i < n; i++)
                sizes[domains != NULL ? domains[i] : 0] += gone == NULL || !gone[i];
        for (unsigned i = 0; i < n; i++) {
                unsigned size = sizes[domains != NULL ? domains[i] : 0];
                if (size != known_size && size > 0) {
                        known_share = places_of_domain(sizes, count, size, want) / size;
                        known_size = size;
                }
                ret[i] = gone != NULL && gone[i] ? 0 : known_share;
        }
        return true;
}
