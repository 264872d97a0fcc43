/* Tests of os/backoff.c. */
#include "os/backoff.h"

#include "os/clock.h"
#include "os/test_util.h"

#define HOUR_NS (3600 * NS_PER_SEC)

static void pauses_double_up_to_the_limit(void **state)
{
        struct backoff plain = { .first_ns = 100, .max_ns = 500 }, jittered = plain;
        struct backoff fixed = { .first_ns = 7 }, huge = { .first_ns = 3, .max_ns = INT64_MAX };
        bool varied = false;
        (void)state;
        jittered.jitter = true;
        for (unsigned i = 0; i < 100; i++) {
                int64_t expected = i < 3 ? 100 << i : 500, random = backoff_next(&jittered);
                assert_int_equal(backoff_next(&plain), expected);
                assert_in_range(random, expected / 2, expected * 3 / 2);
                assert_int_equal(backoff_next(&fixed), 7);
                assert_true(backoff_next(&huge) > 0);
                varied = varied || random != expected;
        }
        assert_true(varied);
}

static void the_last_error_is_left_to_the_caller(void **state)
{
        struct backoff b = { .first_ns = 1, .attempts = 3 };
        AUTO_ERR struct err *e = NULL;
        unsigned attempts = 0;
        (void)state;
        do
                e = err_new(ERR_IO, "attempt %u", ++attempts);
        while (backoff_retry(&b, &e));
        assert_string_equal(e->msg, "attempt 3");
}

static bool at_third_poll(void *polls)
{
        return ++*(unsigned *)polls == 3;
}

static void deadline_and_cancellation_end_a_pause(void **state)
{
        unsigned polls = 0;
        struct backoff timed = { .first_ns = HOUR_NS,
                                 .deadline_ns = clock_mono_ns() + 20 * NS_PER_MS };
        struct backoff cancelled = { .first_ns = HOUR_NS,
                                     .cancelled = at_third_poll,
                                     .arg = &polls };
        (void)state;
        while (backoff_wait(&timed))
                assert_int_equal(timed.failures, 1);
        assert_true(clock_mono_ns() >= timed.deadline_ns);
        assert_false(backoff_wait(&cancelled));
        assert_int_equal(polls, 3);
        assert_true(cancelled.was_cancelled && !timed.was_cancelled);
}

static void a_rest_is_limited(void **state)
{
        (void)state;
        assert_int_equal(backoff_rest(NS_PER_SEC, 50, HOUR_NS), 50 * NS_PER_SEC);
        assert_int_equal(backoff_rest(HOUR_NS, 0, HOUR_NS), 0);
        assert_int_equal(backoff_rest(INT64_MAX / 2, 100, HOUR_NS), HOUR_NS);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(pauses_double_up_to_the_limit),
                cmocka_unit_test(the_last_error_is_left_to_the_caller),
                cmocka_unit_test(deadline_and_cancellation_end_a_pause),
                cmocka_unit_test(a_rest_is_limited),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
