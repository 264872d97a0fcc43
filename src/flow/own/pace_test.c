/* flow/own/pace_test.c: when copies make way for clients, and for how long. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "flow/own/pace.h"
#include "flow/work.h"
#include "os/clock.h"

#define LOOK_NS (25 * NS_PER_MS)

static int64_t rest_ns(struct node *n, int64_t worked_ns)
{
        int64_t began = clock_mono_ns();
        flow__rest(n, worked_ns);
        return clock_mono_ns() - began;
}

static void test_nobody(void **state)
{
        struct node alone = { .work = NULL };
        struct flow_work work = { .started_ns = 0 };
        struct node n = { .work = &work };
        (void)state;
        stat_add(&alone.stats, STAT_GET_N, 1);
        assert_false(flow_clients_active(&alone)); /* a cluster of one */
        assert_false(flow_clients_active(&n));
        assert_true(rest_ns(&n, 10 * NS_PER_SEC) < NS_PER_SEC);
}

static void test_clients(void **state)
{
        static const enum flow_stat kinds[] = { STAT_GET_N, STAT_PUT_N, STAT_HEAD_N, STAT_DEL_N, STAT_ASKED_LST_N };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
                struct flow_work work = { .started_ns = 0 };
                struct node n = { .work = &work };
                stat_add(&n.stats, kinds[i], 1);
                assert_true(flow_clients_active(&n));
                clock_sleep_ns(LOOK_NS); /* looks again: nobody came, but it was a moment ago */
                assert_true(flow_clients_active(&n));
        }
}

static void test_rest(void **state)
{
        struct flow_work work = { .started_ns = 0 };
        struct node n = { .work = &work };
        (void)state;
        stat_add(&n.stats, STAT_PUT_N, 1);
        assert_true(rest_ns(&n, 20 * NS_PER_MS) >= 20 * NS_PER_MS); /* as long as it worked */
        stat_add(&n.stats, STAT_PUT_N, 1);
        clock_sleep_ns(LOOK_NS);
        assert_true(rest_ns(&n, 100 * NS_PER_SEC) < 10 * NS_PER_SEC); /* bounded */
        /* Half a second after the last one it is over. */
        clock_sleep_ns(700 * NS_PER_MS);
        assert_false(flow_clients_active(&n));
        assert_true(rest_ns(&n, 100 * NS_PER_SEC) < NS_PER_SEC);
        stat_add(&n.stats, STAT_PUT_N, 1);
        clock_sleep_ns(LOOK_NS);
        assert_true(flow_clients_active(&n));
}

static void test_workers_follow_the_machine(void **state)
{
        const uint64_t small = 4096, large = 16 << 20;
        (void)state;
        assert_int_equal(flow__workers_for(0, 1, large), 1);
        assert_int_equal(flow__workers_for(1, 64, large), 1);
        assert_int_equal(flow__workers_for(12, 2, large), 1);
        assert_int_equal(flow__workers_for(12, 64, large), 12);
        assert_int_equal(flow__workers_for(1, 2, small), 4);
        assert_int_equal(flow__workers_for(12, 64, small), 48);
}

enum { ITEMS = 40, WORKERS = 8, BESIDE_CLIENTS = 2, WITH_CLIENTS = 20 };
struct items {
        struct flow_work work;
        atomic_uint calls[ITEMS], running, too_many, arrived;
};

/* Clients are active during the first items. The next ones wait until every worker has one. */
static void one_item(void *arg, unsigned i, bool first)
{
        struct items *t = arg;
        (void)first;
        t->calls[i]++;
        if (i < WITH_CLIENTS) {
                t->too_many += ++t->running > BESIDE_CLIENTS;
                clock_sleep_ns(NS_PER_MS);
                t->running--;
                return;
        }
        t->work.pace.active_until_ns = 0;
        for (t->arrived++; t->arrived < WORKERS;)
                clock_sleep_ns(NS_PER_MS);
}

static void test_workers_pause_for_clients(void **state)
{
        static struct items t;
        static struct node n = { .work = &t.work };
        (void)state;
        t.work.pace.active_until_ns = INT64_MAX;
        flow__paced_each(&n, WORKERS, BESIDE_CLIENTS, ITEMS, one_item, &t);
        assert_int_equal(t.too_many, 0);
        for (unsigned i = 0; i < ITEMS; i++)
                assert_int_equal(t.calls[i], 1);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_nobody),
                cmocka_unit_test(test_clients),
                cmocka_unit_test(test_rest),
                cmocka_unit_test(test_workers_follow_the_machine),
                cmocka_unit_test(test_workers_pause_for_clients),
        };
        return cmocka_run_group_tests_name("pace", tests, NULL, NULL);
}
