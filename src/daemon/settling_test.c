/* Tests of the rule in settling.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/settling.h"
#include "os/clock.h"

#define DAY_NS (86400 * NS_PER_SEC)

static struct settling_facts facts_of(unsigned bits, int64_t uptime_ns)
{
        return (struct settling_facts){ .up = bits & 1,
                                        .primary = bits & 2,
                                        .is_new = bits & 4,
                                        .replaces = bits & 8,
                                        .lost_disk = bits & 16,
                                        .rebalancing = bits & 32,
                                        .misses_target = bits & 64,
                                        .other_ready = bits & 128,
                                        .uptime_ns = uptime_ns };
}

static void test_without_its_data_it_waits_for_ever(void **state)
{
        (void)state;
        for (unsigned bits = 0; bits < 256; bits++) {
                struct settling_facts f = facts_of(bits, DAY_NS);
                if (f.replaces || (f.is_new && f.rebalancing) ||
                    (f.lost_disk && (!f.primary || f.other_ready)))
                        assert_int_equal(settling_judge(&f), SETTLING_WAITS);
        }
}

static void test_with_its_data_it_waits_briefly(void **state)
{
        (void)state;
        struct settling_facts f = { .up = true,
                                    .rebalancing = true,
                                    .uptime_ns = 299 * NS_PER_SEC };
        assert_int_equal(settling_judge(&f), SETTLING_WAITS_IF_ALONE);
        f.uptime_ns = 300 * NS_PER_SEC;
        assert_int_equal(settling_judge(&f), SETTLING_OVER);
        f = (struct settling_facts){ .up = true, .rebalancing = true, .misses_target = true };
        assert_int_equal(settling_judge(&f), SETTLING_OVER);
        f = (struct settling_facts){ .up = false, .misses_target = true };
        assert_int_equal(settling_judge(&f), SETTLING_WAITS);
}

static void test_a_restarted_primary_is_ready(void **state)
{
        (void)state;
        const struct settling_facts f = {
                .up = true, .primary = true, .lost_disk = true, .rebalancing = true
        };
        assert_int_equal(settling_judge(&f), SETTLING_OVER);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(
                                                    test_without_its_data_it_waits_for_ever),
                                            cmocka_unit_test(test_with_its_data_it_waits_briefly),
                                            cmocka_unit_test(test_a_restarted_primary_is_ready) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
