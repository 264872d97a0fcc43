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

/* The best candidates of one round, in order. No two have the same domain. */
struct round {
        struct draw draws[PLACEMENT_SPREAD_MAX];
        uint64_t distances[PLACEMENT_SPREAD_MAX]; /* of these draws */
        unsigned *at, n, want;
};

/* As beats(). The distance is at least 1 - hash / 2^64, which rules out most candidates without a logarithm. */
static inline bool beats_place(const struct round *r, struct draw d, unsigned place)
{
        return (~d.hash >> 32) * r->draws[place].weight <= r->distances[place] * d.weight &&
               beats(d, r->draws[place]);
}

static bool is_among(const unsigned *at, unsigned n, unsigned i)
{
        for (unsigned k = 0; k < n; k++)
                if (at[k] == i)
                        return true;
        return false;
}

/* The place that candidate i would take away: that of its domain, or else a free one, or else the last. */
static unsigned rival_of(const struct round *r, const unsigned *domains, unsigned i)
{
        for (unsigned k = 0; domains && k < r->n; k++)
                if (domains[r->at[k]] == domains[i])
                        return k;
        return MIN(r->n, r->want - 1);
}

static void enter(struct round *r, unsigned place, unsigned i, struct draw d)
{
        r->n += place == r->n;
        for (; place > 0 && beats(d, r->draws[place - 1]); place--) {
                r->draws[place] = r->draws[place - 1];
                r->distances[place] = r->distances[place - 1];
                r->at[place] = r->at[place - 1];
        }
        r->draws[place] = d;
        r->distances[place] = distance(d.hash);
        r->at[place] = i;
}

/* Each round is one pass, and takes the best remaining candidate of each domain. Of equal draws the first one wins. */
unsigned placement_spread(const uint64_t *candidates, const uint32_t *weights, const unsigned *domains, unsigned n, uint64_t digest,
                          unsigned want, unsigned *ret)
{
        struct round r;
        unsigned have = 0;
        ASSERT(want <= PLACEMENT_SPREAD_MAX);
        for (want = MIN(want, n); have < want; have += r.n) {
                r.at = ret + have;
                r.n = 0;
                r.want = want - have;
                for (unsigned i = 0; i < n; i++) {
                        struct draw d = draw_of(candidates, weights, i, digest);
                        if (r.n == r.want && !beats_place(&r, d, r.n - 1))
                                continue;
                        unsigned place = rival_of(&r, domains, i);
                        if ((place == r.n || beats_place(&r, d, place)) && !is_among(ret, have, i))
                                enter(&r, place, i, d);
                }
                ASSERT(r.n > 0);
        }
        return have;
}

#define DOMAINS_MAX 1024u /* as many as a cluster can have targets */

struct domain {
        unsigned id;
        uint16_t size, lost;
};

/* Counts the members of each domain in a hash table with 2 * n slots. */
static void count_domains(const unsigned *domains, const bool *lost, unsigned n, struct domain *ret)
{
        memset(ret, 0, 2 * (size_t)n * sizeof(*ret));
        for (unsigned i = 0; i < n; i++) {
                unsigned id = domains ? domains[i] : i, at = (unsigned)hash_mix(id) % (2 * n);
                while (ret[at].size > 0 && ret[at].id != id)
                        at = (at + 1) % (2 * n);
                ret[at].id = id;
                ret[at].size++;
                ret[at].lost = (uint16_t)(ret[at].lost + (!lost || lost[i]));
        }
}

unsigned placement_spread_lost(const unsigned *domains, const bool *lost, unsigned n, unsigned want)
{
        struct domain table[2 * DOMAINS_MAX];
        unsigned rounds = 0, sum = 0;
        ASSERT(n <= DOMAINS_MAX);
        count_domains(domains, lost, n, table);
        for (unsigned reached = 0; reached < MIN(want, n); rounds++) /* so many come from each domain before they are enough */
                for (unsigned i = 0; i < 2 * n; i++)
                        reached += table[i].size > rounds;
        for (unsigned i = 0; i < 2 * n; i++)
                sum += MIN((unsigned)table[i].lost, rounds);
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
        unsigned count = 1;
        for (unsigned i = 0; domains != NULL && i < n; i++)
                count = MAX(count, domains[i] + 1);
        AUTO_FREE unsigned *sizes = calloc(count, sizeof(*sizes));
        AUTO_FREE double *by_size = calloc((size_t)n + 1, sizeof(*by_size)); /* the share of each member of such a domain */
        if (sizes == NULL || by_size == NULL)
                return false;
        for (unsigned i = 0; i < n; i++)
                sizes[domains != NULL ? domains[i] : 0] += gone == NULL || !gone[i];
        for (unsigned i = 0; i < n; i++) {
                unsigned size = sizes[domains != NULL ? domains[i] : 0];
                if (size > 0 && by_size[size] <= 0)
                        by_size[size] = places_of_domain(sizes, count, size, want) / size;
                ret[i] = gone != NULL && gone[i] ? 0 : by_size[size];
        }
        return true;
}
