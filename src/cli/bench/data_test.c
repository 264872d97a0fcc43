/* Tests of data.c: the check accepts only the bytes that were written. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "base/hash.h"
#include "cli/bench/bench.h"

#define SIZE (3 * BENCH_BLOCK + 5)

static struct bench_pool pool;
static unsigned char written[SIZE];

static struct bench_cursor cursor(uint64_t key, uint64_t offset)
{
        return (struct bench_cursor){ &pool, key, offset };
}

static int set_up(void **state)
{
        struct bench_cursor at = cursor(1, 0);
        (void)state;
        for (size_t i = 0; i < sizeof(pool.bytes); i++)
                pool.bytes[i] = (unsigned char)hash_mix(i);
        bench_data_fill(&at, written, SIZE);
        return 0;
}

static void test_any_split_gives_the_same_data(void **state)
{
        (void)state;
        for (size_t split = 0; split <= SIZE; split++) {
                unsigned char again[SIZE];
                struct bench_cursor to = cursor(1, 0), from = cursor(1, split);
                bench_data_fill(&to, again, split);
                bench_data_fill(&to, again + split, SIZE - split);
                assert_int_equal(memcmp(again, written, SIZE), 0);
                assert_true(bench_data_check(&from, written + split, SIZE - split));
                assert_int_equal(from.offset, SIZE);
        }
}

static void test_each_wrong_byte_is_located(void **state)
{
        (void)state;
        for (size_t i = 0; i < SIZE; i++) {
                struct bench_cursor at = cursor(1, 0);
                written[i] ^= 1;
                assert_false(bench_data_check(&at, written, SIZE));
                assert_int_equal(at.offset, i);
                written[i] ^= 1;
        }
}

static void test_misplaced_data_is_wrong(void **state)
{
        struct bench_cursor other_object = cursor(2, 0), other_block = cursor(1, BENCH_BLOCK);
        (void)state;
        assert_false(bench_data_check(&other_object, written, BENCH_BLOCK));
        assert_false(bench_data_check(&other_block, written, BENCH_BLOCK));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_any_split_gives_the_same_data),
                cmocka_unit_test(test_each_wrong_byte_is_located),
                cmocka_unit_test(test_misplaced_data_is_wrong),
        };
        return cmocka_run_group_tests(tests, set_up, NULL);
}
