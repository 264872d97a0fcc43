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

size_t placement_choose(const uint64_t *candidates, size_t n, uint64_t digest)
{
        ASSERT(n > 0);
        size_t best = 0;
        uint64_t weight = hash_mix(candidates[0] ^ digest);
        for (size_t i = 1; i < n; i++) {
                uint64_t w = hash_mix(candidates[i] ^ digest);
                if (w > weight) {
                        weight = w;
                        best = i;
                }
        }
        return best;
}

/* How many of its domain come before this one. */
static unsigned rank_of(const uint64_t *candidates, const unsigned *domains, unsigned n, uint64_t digest, unsigned i)
{
        uint64_t mine = hash_mix(candidates[i] ^ digest);
        unsigned before = 0;
        for (unsigned k = 0; k < n; k++) {
                if (k == i || domains[k] != domains[i])
                        continue;
                uint64_t w = hash_mix(candidates[k] ^ digest);
                before += w > mine || (w == mine && k < i);
        }
        return before;
}

unsigned placement_spread(const uint64_t *candidates, const unsigned *domains, unsigned n, uint64_t digest, unsigned want, unsigned *ret)
{
        unsigned have = 0, ranks[PLACEMENT_SPREAD_MAX] = { 0 };
        uint64_t weights[PLACEMENT_SPREAD_MAX] = { 0 };
        ASSERT(want <= PLACEMENT_SPREAD_MAX);
        for (unsigned i = 0; i < n; i++) {
                uint64_t w = hash_mix(candidates[i] ^ digest);
                unsigned rank = domains ? rank_of(candidates, domains, n, digest, i) : 0, at = have;
                while (at > 0 && (ranks[at - 1] > rank || (ranks[at - 1] == rank && weights[at - 1] < w)))
                        at--;
                if (at >= want)
                        continue;
                have = MIN(have + 1, want);
                for (unsigned k = have - 1; k > at; k--) {
                        ranks[k] = ranks[k - 1];
                        weights[k] = weights[k - 1];
                        ret[k] = ret[k - 1];
                }
                ranks[at] = rank;
                weights[at] = w;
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
