/* Tests of os/stop.c. */
#include "os/stop.h"

#include <stdatomic.h>

#include "os/backoff.h"
#include "os/clock.h"
#include "os/crew.h"
#include "os/test_util.h"

#define HOUR_NS (3600 * NS_PER_SEC)

static bool is_set(void *flag)
{
        return *(atomic_bool *)flag;
}

static void a_token_tells_the_nearest_reason(void **state)
{
        atomic_bool aborted = false, failed = false;
        const struct stop job = { &stop_node, STOP_JOB, is_set, &aborted };
        const struct stop part = { &job, STOP_UNNEEDED, is_set, &failed };
        (void)state;
        assert_int_equal(stop_reason_of(&part), STOP_NONE);
        stop_node_at(clock_mono_ns() + HOUR_NS);
        assert_int_equal(stop_reason_of(&part), STOP_NONE);
        stop_node_at(clock_mono_ns());
        assert_int_equal(stop_reason_of(&part), STOP_NODE);
        aborted = true;
        assert_int_equal(stop_reason_of(&part), STOP_JOB);
        failed = true;
        assert_int_equal(stop_reason_of(&part), STOP_UNNEEDED);
        assert_int_equal(stop_reason_of(&job), STOP_JOB);
        assert_int_equal(stop_reason_of(&stop_shield), STOP_NONE);
        stop_node_at(0);
}

static bool at_second_poll(void *unused)
{
        static _Thread_local unsigned polls;
        (void)unused;
        return ++polls % 2 == 0;
}

static void wait_in_every_way(void *ended)
{
        struct mutex lock;
        struct cond never;
        mutex_init(&lock, "test", RANK_ANY);
        cond_init(&never);
        mutex_lock(&lock);
        while (stop_cond_wait_until(&never, &lock, INT64_MAX))
                continue;
        mutex_unlock(&lock);
        if (!stop_sleep_ns(HOUR_NS) && !backoff_wait(&(struct backoff){ .first_ns = HOUR_NS }))
                ++*(atomic_uint *)ended;
        cond_fini(&never);
        mutex_fini(&lock);
}

static void all_waits_end_also_in_helpers(void **state)
{
        atomic_uint ended = 0;
        (void)state;
        STOP_CHILD(&stop_node, STOP_CLIENT, at_second_poll, NULL);
        crew_run("test", 3, wait_in_every_way, &ended);
        assert_int_equal(ended, 3);
}

static void a_shield_lasts_for_its_block(void **state)
{
        atomic_bool aborted = true;
        (void)state;
        STOP_CHILD(&stop_node, STOP_JOB, is_set, &aborted);
        {
                STOP_SHIELD();
                assert_true(stop_sleep_ns(1) && !stop_is_possible(STOP_JOB));
        }
        assert_true(stop_requested() && stop_is_possible(STOP_JOB));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_token_tells_the_nearest_reason),
                cmocka_unit_test(all_waits_end_also_in_helpers),
                cmocka_unit_test(a_shield_lasts_for_its_block),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
