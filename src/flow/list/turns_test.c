/* Long listings take turns. A test that finds a fault here hangs or counts wrongly; none depends on a time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/test_assert.h"
#include "flow/list/turns.h"
#include "os/clock.h"
#include "os/thread.h"

#define NEVER (3600 * NS_PER_SEC)

static atomic_uint finished;

static void read_rows(unsigned n)
{
        while (n-- > 0)
                flow__list_turn_step();
}

static void list_rows(void *rows)
{
        read_rows((unsigned)(uintptr_t)rows);
        finished++;
        flow_list_turn_end();
}

static struct thread *start_listing(uintptr_t rows)
{
        struct thread *t;
        assert_ok(thread_start(&t, "list", THREAD_OTHER, list_rows, (void *)rows));
        return t;
}

/* This thread then has a place. */
static void begin(unsigned places, int64_t lease_ns)
{
        finished = 0;
        flow__list_turns_set(places, lease_ns);
        read_rows(LIST_FREE_ROWS + 1);
}

static void test_only_long_listings_wait(void **state)
{
        struct thread *others[8];
        (void)state;
        begin(1, NEVER);
        for (unsigned i = 0; i < ARRAY_LEN(others); i++)
                others[i] = start_listing(LIST_FREE_ROWS + 1);
        while (finished + flow__list_turns_waiting() < ARRAY_LEN(others))
                clock_sleep_ns(NS_PER_MS);
        assert_int_equal(finished, 0);
        thread_join(start_listing(LIST_FREE_ROWS));
        assert_int_equal(finished, 1);

        read_rows(LIST_TURN_ROWS + LIST_FREE_ROWS); /* this thread queues behind the others */
        assert_int_equal(finished, 1 + ARRAY_LEN(others));
        flow_list_turn_end();
        for (unsigned i = 0; i < ARRAY_LEN(others); i++)
                thread_join(others[i]);
}

static void list_beside(unsigned rows)
{
        thread_join(start_listing(rows));
        assert_int_equal(finished, 1);
        flow_list_turn_end();
}

static void test_each_place_serves_a_listing(void **state)
{
        (void)state;
        begin(2, NEVER);
        list_beside(3 * LIST_TURN_ROWS);
}

static void test_a_listing_that_waits_for_a_node_has_no_place(void **state)
{
        (void)state;
        begin(1, NEVER);
        flow_list_turn_end();
        list_beside(LIST_TURN_ROWS);
}

static void test_a_blocked_listing_loses_its_place(void **state)
{
        (void)state;
        begin(1, NS_PER_MS);
        list_beside(LIST_TURN_ROWS);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_blocked_listing_loses_its_place),
                cmocka_unit_test(test_only_long_listings_wait),
                cmocka_unit_test(test_each_place_serves_a_listing),
                cmocka_unit_test(test_a_listing_that_waits_for_a_node_has_no_place),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
