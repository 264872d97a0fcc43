/* Which patterns of reads make an object warm or hot. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "flow/read/heat.h"
#include "flow/work.h"
#include "os/clock.h"

#define MEBI (UINT64_C(1) << 20)

static struct flow_work work;
static struct node node = { .work = &work };
static int64_t now;

static int setup(void **state)
{
        (void)state;
        now = 100 * NS_PER_SEC;
        work.heat = flow__heat_new();
        return work.heat == NULL;
}

static int teardown(void **state)
{
        (void)state;
        flow__heat_free(work.heat);
        return 0;
}

static struct heat count(uint64_t object, uint64_t range, uint64_t length, uint64_t size)
{
        now += NS_PER_MS / 10;
        flow_heat_count(&node, &(struct heat_read){ object, range, length, size }, now);
        return flow_heat_of(&node, object, now);
}

static void test_every_size_gets_hot_and_cools(void **state)
{
        const uint64_t sizes[] = { 0, 100, 100000, MEBI, 100000 * MEBI }; /* a proxy knows none */
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
                uint64_t reads = 1,
                         expected = MAX(32 * MEBI / MAX(sizes[i], HEAT_SHORT), UINT64_C(9));
                while (!count(i + 1, 0, sizes[i], sizes[i]).hot && reads <= 2 * expected)
                        reads++;
                assert_in_range(reads, expected / 2, 2 * expected);
                now += 11 * NS_PER_SEC;
                assert_false(flow_heat_of(&node, i + 1, now).warm);
                now += 1000 * NS_PER_SEC;
        }
}

static void test_one_pass_stays_cold(void **state)
{
        (void)state;
        for (uint64_t i = 0; i < 5000; i++) {
                assert_false(count(1, i, 64 * MEBI, 64 * MEBI * 5000).warm);
                assert_false(count(i + 2, 0, 64 * MEBI, 64 * MEBI).warm);
        }
}

static void test_even_load_is_not_hot(void **state)
{
        (void)state;
        for (uint64_t i = 0; i < 5000; i++)
                assert_false(count(i % 10 + 1, 0, MEBI, MEBI).hot);
        assert_true(flow_heat_of(&node, 1, now).warm);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_every_size_gets_hot_and_cools, setup,
                                                teardown),
                cmocka_unit_test_setup_teardown(test_one_pass_stays_cold, setup, teardown),
                cmocka_unit_test_setup_teardown(test_even_load_is_not_hot, setup, teardown),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
