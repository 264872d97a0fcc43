/* Placement against vectors of the wire: clients compute the same numbers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/hash.h"
#include "meta/placement.h"

static void test_digest_vectors(void **state)
{
        (void)state;
        assert_true(placement_digest(STR("Mprt38083")) == UINT64_C(10377351214980563958));
        assert_true(placement_digest(STR("ZCit38082")) == UINT64_C(3698478176858845402));
        assert_true(placement_digest(STR("TLSp38080")) == UINT64_C(4490282481014702309));
        assert_true(hash_mix(4573842) == UINT64_C(5026071747115404967));
        assert_true(hash_mix(0) == UINT64_C(1905207664160064169));
}

static void test_object_digest_is_that_of_the_uname(void **state)
{
        (void)state;
        struct bck b;
        assert_null(bck_make(STR("abc"), STR("gs"), STR("@u#n"), &b));
        const char *uname = "gcp/@u#n/abc/dir/obj";
        assert_true(placement_object_digest(&b, STR("dir/obj")) == hash_xxh64(uname, strlen(uname), PLACEMENT_SEED));
        assert_true(placement_object_digest(&b, STR("dir/obk")) != placement_object_digest(&b, STR("dir/obj")));
}

static void test_choice_is_even_and_stable(void **state)
{
        (void)state;
        struct bck b;
        uint64_t nodes[4];
        unsigned count[4] = { 0 }, moved = 0;
        for (size_t i = 0; i < 4; i++) {
                char id[16];
                snprintf(id, sizeof(id), "target%zu", i);
                nodes[i] = placement_digest(str_of(id));
        }
        assert_null(bck_make(STR("abc"), STR_NONE, STR_NONE, &b));
        for (unsigned i = 0; i < 8000; i++) {
                char name[32];
                snprintf(name, sizeof(name), "object-%u", i);
                uint64_t d = placement_object_digest(&b, str_of(name));
                size_t with4 = placement_choose(nodes, NULL, 4, d), with3 = placement_choose(nodes, NULL, 3, d);
                count[with4]++;
                moved += with4 != with3 && with4 != 3; /* only what the fourth node takes may move */
        }
        assert_int_equal(moved, 0);
        for (size_t i = 0; i < 4; i++)
                assert_in_range(count[i], 1800, 2200);
        assert_int_equal(placement_choose(nodes, NULL, 1, 42), 0);
}

/* Plainly by weight. */
static void by_weight(const uint64_t *nodes, unsigned n, uint64_t digest, unsigned *ret)
{
        for (unsigned i = 0; i < n; i++) {
                unsigned at = i;
                while (at > 0 && hash_mix(nodes[ret[at - 1]] ^ digest) < hash_mix(nodes[i] ^ digest)) {
                        ret[at] = ret[at - 1];
                        at--;
                }
                ret[at] = i;
        }
}

static void test_without_domains_the_order_is_that_of_the_weights(void **state)
{
        (void)state;
        uint64_t nodes[20];
        for (unsigned i = 0; i < ARRAY_LEN(nodes); i++)
                nodes[i] = hash_mix(i + 77);
        for (unsigned turn = 0; turn < 2000; turn++) {
                uint64_t digest = hash_mix(turn);
                unsigned n = turn % 20 + 1, want = turn / 20 % 22 + 1, expected[20], got[22];
                by_weight(nodes, n, digest, expected);
                assert_int_equal(placement_spread(nodes, NULL, NULL, n, digest, want, got), MIN(n, want));
                assert_memory_equal(got, expected, MIN(n, want) * sizeof(got[0]));
                assert_int_equal(got[0], placement_choose(nodes, NULL, n, digest));
        }
}

/* Any k of the first ones: no domain has two more of them than another one that still has some left; within a domain by weight. */
static void check_spread(const uint64_t *nodes, const unsigned *domains, unsigned n, uint64_t digest)
{
        unsigned got[20], size[20] = { 0 }, used[20] = { 0 };
        uint64_t last[20];
        assert_int_equal(placement_spread(nodes, NULL, domains, n, digest, n, got), n);
        assert_int_equal(got[0], placement_choose(nodes, NULL, n, digest)); /* the owner is as clients know it */
        for (unsigned i = 0; i < n; i++)
                size[domains[i]]++;
        for (unsigned k = 0; k < n; k++) {
                unsigned d = domains[got[k]];
                uint64_t w = hash_mix(nodes[got[k]] ^ digest);
                assert_true(used[d] == 0 || w <= last[d]);
                last[d] = w;
                used[d]++;
                for (unsigned other = 0; other < 20; other++)
                        assert_true(used[other] == size[other] || used[d] <= used[other] + 1);
        }
        for (unsigned want = 1; want < n; want++) { /* fewer are the first of more */
                unsigned fewer[20], gone = 0;
                bool lost[20];
                for (unsigned i = 0; i < n; i++)
                        lost[i] = hash_mix(digest + i) % 3 == 0 || domains[i] == digest % 3;
                for (unsigned i = 0; i < want; i++)
                        gone += lost[got[i]];
                assert_true(gone <= placement_spread_lost(domains, lost, n, want));
                assert_int_equal(placement_spread(nodes, NULL, domains, n, digest, want, fewer), want);
                assert_memory_equal(fewer, got, want * sizeof(got[0]));
        }
}

static void test_domains_are_used_evenly(void **state)
{
        (void)state;
        uint64_t nodes[20];
        unsigned domains[20];
        for (unsigned turn = 0; turn < 1000; turn++) {
                unsigned n = turn % 20 + 1, kinds = turn / 20 % 7 + 1;
                for (unsigned i = 0; i < n; i++) {
                        nodes[i] = hash_mix(turn * 32 + i);
                        domains[i] = (unsigned)(hash_mix(nodes[i]) % kinds);
                }
                check_spread(nodes, domains, n, hash_mix(turn));
        }
}

static void test_what_a_lost_domain_takes(void **state)
{
        (void)state;
        const unsigned three[] = { 0, 0, 2, 2, 4, 4 }; /* three domains of two */
        const bool lost[] = { true, true, false, false, false, false }, two[] = { true, false, true, false, false, false };
        assert_int_equal(placement_spread_lost(three, lost, 6, 3), 1);
        assert_int_equal(placement_spread_lost(three, lost, 6, 4), 2);
        assert_int_equal(placement_spread_lost(three, two, 6, 3), 2);
        assert_int_equal(placement_spread_lost(NULL, lost, 6, 3), 2);
        assert_int_equal(placement_spread_lost(three, lost, 6, 9), 2); /* all of them */
        assert_int_equal(placement_spread_lost(three, lost, 0, 3), 0);
}

static void test_shares_are_close_to_the_placement(void **state)
{
        enum { N = 8, KEYS = 4000 };
        static const unsigned zones[N] = { 0, 0, 0, 1, 1, 1, 2, 2 };
        uint64_t candidates[N];
        (void)state;
        for (unsigned i = 0; i < N; i++)
                candidates[i] = placement_digest((struct str){ (const char *)&i, sizeof(i) });
        for (unsigned run = 0; run < 2 * N; run++) {
                const unsigned *domains = run < N ? NULL : zones;
                unsigned want = run % N + 1, counts[N] = { 0 }, at[N];
                double shares[N];
                assert_true(placement_shares(domains, (const bool[N]){ [N - 1] = true }, N, want, shares));
                for (unsigned k = 0; k < KEYS; k++) {
                        uint64_t digest = placement_digest((struct str){ (const char *)&k, sizeof(k) });
                        for (unsigned i = placement_spread(candidates, NULL, domains, N - 1, digest, want, at); i-- > 0;)
                                counts[at[i]]++;
                }
                for (unsigned i = 0; i < N; i++)
                        assert_float_equal((float)shares[i], (float)counts[i] / (float)KEYS, 0.1f);
        }
}

/* Whether placement_choose() prefers candidate a to b. */
static bool comes_first(const uint64_t *nodes, const uint32_t *weights, uint64_t digest, unsigned a, unsigned b)
{
        unsigned low = MIN(a, b), high = MAX(a, b);
        const uint32_t pair[2] = { weights ? weights[low] : 1, weights ? weights[high] : 1 };
        return (placement_choose((const uint64_t[]){ nodes[low], nodes[high] }, pair, 2, digest) == 0 ? low : high) == a;
}

/* The quadratic function of release 0.5.0, by which existing data was placed. */
static unsigned reference_spread(const uint64_t *nodes, const uint32_t *weights, const unsigned *domains, unsigned n, uint64_t digest,
                                 unsigned want, unsigned *ret)
{
        unsigned have = 0, ranks[PLACEMENT_SPREAD_MAX] = { 0 };
        for (unsigned i = 0; i < n; i++) {
                unsigned rank = 0, at = have;
                for (unsigned k = 0; domains && k < n; k++)
                        rank += k != i && domains[k] == domains[i] && comes_first(nodes, weights, digest, k, i);
                while (at > 0 && (ranks[at - 1] > rank || (ranks[at - 1] == rank && comes_first(nodes, weights, digest, i, ret[at - 1]))))
                        at--;
                if (at >= want)
                        continue;
                have = MIN(have + 1, want);
                for (unsigned k = have - 1; k > at; k--) {
                        ranks[k] = ranks[k - 1];
                        ret[k] = ret[k - 1];
                }
                ranks[at] = rank;
                ret[at] = i;
        }
        return have;
}

/* A domain gives as many members as there are rounds, and the lost ones may be its best. */
static unsigned reference_lost(const unsigned *domains, const bool *lost, unsigned n, unsigned want)
{
        for (unsigned rounds = 0;; rounds++) {
                unsigned reached = 0, sum = 0;
                for (unsigned i = 0; i < n; i++) {
                        unsigned before = 0, lost_before = 0;
                        for (unsigned k = 0; domains && k < i; k++) {
                                before += domains[k] == domains[i];
                                lost_before += domains[k] == domains[i] && lost[k];
                        }
                        reached += before < rounds;
                        sum += lost[i] && lost_before < rounds;
                }
                if (reached >= MIN(want, n))
                        return sum;
        }
}

static void test_results_are_those_of_the_reference(void **state)
{
        (void)state;
        enum { N = 1024 };
        static uint64_t nodes[N];
        static uint32_t weights[N];
        static unsigned domains[N];
        static bool lost[N];
        uint64_t x = 1;
        for (unsigned trial = 0; trial < 6000; trial++) {
                unsigned n = trial < 6 ? N : (unsigned)(hash_mix(x++) % 40), zones = 1 + (unsigned)(hash_mix(x++) % (trial % 2 ? 5 : 50));
                unsigned want = (unsigned)(hash_mix(x++) % (trial % 7 ? 8 : PLACEMENT_SPREAD_MAX + 1));
                unsigned got[PLACEMENT_SPREAD_MAX], expected[PLACEMENT_SPREAD_MAX];
                for (unsigned i = 0; i < n; i++) {
                        nodes[i] = hash_mix(x++) % (trial % 11 == 10 ? 8 : UINT64_MAX); /* some trials have equal draws */
                        weights[i] = 1 + (uint32_t)(hash_mix(x++) % (trial % 4 ? PLACEMENT_WEIGHT_MAX : 3));
                        domains[i] = (unsigned)hash_mix(hash_mix(x++) % zones);
                        lost[i] = hash_mix(x++) % 4 == 0;
                }
                const uint32_t *w = trial % 3 ? weights : NULL;
                const unsigned *d = trial % 5 ? domains : NULL;
                unsigned count = reference_spread(nodes, w, d, n, hash_mix(x), want, expected);
                assert_int_equal(placement_spread(nodes, w, d, n, hash_mix(x), want, got), count);
                assert_memory_equal(got, expected, count * sizeof(*got));
                assert_int_equal(placement_spread_lost(d, lost, n, want), reference_lost(d, lost, n, want));
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_digest_vectors),
                cmocka_unit_test(test_object_digest_is_that_of_the_uname),
                cmocka_unit_test(test_choice_is_even_and_stable),
                cmocka_unit_test(test_without_domains_the_order_is_that_of_the_weights),
                cmocka_unit_test(test_domains_are_used_evenly),
                cmocka_unit_test(test_results_are_those_of_the_reference),
                cmocka_unit_test(test_what_a_lost_domain_takes),
                cmocka_unit_test(test_shares_are_close_to_the_placement),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
