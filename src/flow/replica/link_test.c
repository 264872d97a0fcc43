/* When a link counts as bad. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "flow/replica/link.h"
#include "os/clock.h"

#define PER_SECOND 100
#define NEVER (-1)

/* Of every `period` writes, the first `failing` fail. Returns the second of the verdict. */
static int verdict_s(int period, int failing)
{
        struct link l = { .last_ns = 0 };
        for (int i = 0; i < 600 * PER_SECOND; i++)
                if (flow__link_note(&l, 1 + i * NS_PER_SEC / PER_SECOND,
                                    i % period < failing ? WRITE_FAILED : WRITE_DONE))
                        return i / PER_SECOND;
        return NEVER;
}

static void test_shares(void **state)
{
        (void)state;
        assert_int_equal(verdict_s(1, 1), 8);
        assert_int_equal(verdict_s(2, 1), 30);
        assert_int_equal(verdict_s(10, 1), 30);
        assert_int_equal(verdict_s(20, 1), NEVER);
}

static void test_bursts(void **state)
{
        (void)state;
        assert_int_equal(verdict_s(60 * PER_SECOND, 7 * PER_SECOND), NEVER);
        assert_int_equal(verdict_s(15 * PER_SECOND, 7 * PER_SECOND), 45);
}

static void test_timeout_leaves_time_to_take_out_a_disk(void **state)
{
        struct link l = { .last_ns = 0 };
        (void)state;
        assert_false(flow__link_note(&l, 1, WRITE_TIMED_OUT));
        assert_false(flow__link_note(&l, 1 + 17 * NS_PER_SEC, WRITE_FAILED));
        assert_true(flow__link_note(&l, 1 + 18 * NS_PER_SEC, WRITE_FAILED));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_shares), cmocka_unit_test(test_bursts),
                cmocka_unit_test(test_timeout_leaves_time_to_take_out_a_disk)
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
