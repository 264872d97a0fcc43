/* Weighted placement: how well it fills nodes, and what it must never change. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/hash.h"
#include "meta/weights.h"

#define NODES 48u
#define OBJECTS 30000u

static uint64_t digests[NODES];

/* The percentage of all space that is used when the first node is full. */
static unsigned usable(const uint64_t *sizes, const unsigned *domains, unsigned n, unsigned width)
{
        uint32_t weights[NODES];
        double held[NODES] = { 0 }, estimate[NODES], total = 0, fullest = 0;
        weights_fit(sizes, domains, n, width, weights);
        assert_true(weights_shares(weights, domains, NULL, n, width, estimate));
        for (unsigned object = 0; object < OBJECTS; object++) {
                unsigned at[NODES];
                assert_int_equal(placement_spread(digests, weights, domains, n, object, width, at),
                                 width);
                assert_int_equal(at[0], placement_choose(digests, weights, n, object));
                for (unsigned k = 0; k < width; k++)
                        held[at[k]] += 1.0 / OBJECTS;
        }
        for (unsigned i = 0; i < n; i++) {
                assert_true(held[i] > estimate[i] - 0.03 && held[i] < estimate[i] + 0.03);
                total += (double)sizes[i];
                fullest = MAX(fullest, held[i] / (double)sizes[i]);
        }
        unsigned percent = (unsigned)(100 * width / fullest / total);
        print_message("%u nodes, width %u: %u%%\n", n, width, percent);
        return percent;
}

static void test_nodes_fill_evenly(void **state)
{
        uint64_t sizes[NODES];
        (void)state;
        for (unsigned i = 0; i < NODES; i++)
                sizes[i] = UINT64_C(1) << (50 + i % 2);
        assert_true(usable(sizes, NULL, 6, 1) >= 95);
        assert_true(usable(sizes, NULL, 6, 3) >= 95);
        assert_true(usable(sizes, (const unsigned[]){ 0, 0, 2, 2, 4, 4 }, 6, 3) >= 95);
        assert_true(usable(sizes, NULL, 12, 6) >= 95);
        assert_true(usable(sizes, NULL, NODES, 3) >= 90);
        assert_true(usable((const uint64_t[]){ 3, 3, 3, 1 }, NULL, 4, 3) >= 95);
}

static void test_equal_nodes_keep_their_order(void **state)
{
        uint32_t weights[6];
        (void)state;
        weights_fit((const uint64_t[]){ 7, 7, 7, 7, 7, 2 }, NULL, 6, 3, weights);
        for (unsigned object = 0; object < OBJECTS; object++) {
                unsigned plain[6] = { 0 }, at[6], next = 0;
                assert_int_equal(placement_spread(digests, NULL, NULL, 5, object, 5, plain), 5);
                assert_int_equal(placement_spread(digests, weights, NULL, 6, object, 6, at), 6);
                for (unsigned k = 0; k < 6; k++)
                        if (at[k] != 5)
                                assert_int_equal(at[k], plain[next++]);
        }
}

/* Stored objects are found only while this holds. */
static void test_the_function_is_fixed(void **state)
{
        uint32_t weights[4];
        uint64_t sum = 0;
        (void)state;
        weights_fit((const uint64_t[]){ 1, 300, 700, 1000 }, NULL, 4, 1, weights);
        for (unsigned object = 0; object < OBJECTS; object++)
                sum = hash_mix(sum ^ placement_choose(digests, weights, 4, object));
        assert_int_equal(sum, UINT64_C(0xca64596a3f571460));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_nodes_fill_evenly),
                cmocka_unit_test(test_equal_nodes_keep_their_order),
                cmocka_unit_test(test_the_function_is_fixed),
        };
        for (unsigned i = 0; i < NODES; i++)
                digests[i] = hash_mix(1000 + i);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
