/* flow/repair/purge_schedule_test.c: tombstones are purged soon after they are old enough, and never before. */
#include "flow/repair/purge_schedule.h"

#include "os/test_util.h"

#define MINUTE_NS (60 * NS_PER_SEC)
#define HOUR_NS (60 * MINUTE_NS)
#define START_NS (500000 * HOUR_NS)

/* Advances the clock by minutes, and returns the number of purges. */
static unsigned run_for(struct purge_schedule *s, struct purge_facts *f, int64_t ns)
{
        unsigned purges = 0;
        for (int64_t end = f->now_ns + ns; f->now_ns < end; f->now_ns += MINUTE_NS) {
                uint64_t before = flow__purge_due(s, f);
                if (before == 0)
                        continue;
                assert_in_range(before, 1, f->now_ns - TOMBSTONE_AGE_NS);
                assert_true(f->held_since == 0 || before <= f->held_since);
                flow__purge_done(s, f, 0, true);
                purges++;
        }
        return purges;
}

static void nothing_is_purged_while_the_time_is_unknown(void **state)
{
        const struct purge_schedule s = { 0 };
        struct purge_facts f = { .tombstones = 1, .last_stamp = START_NS };
        (void)state;
        assert_int_equal(flow__purge_due(&s, &f), 0);
        f.now_ns = START_NS;
        assert_int_equal(flow__purge_due(&s, &f), START_NS - TOMBSTONE_AGE_NS);
}

static void an_idle_node_purges_once_a_day(void **state)
{
        struct purge_schedule s = { 0 };
        struct purge_facts f = { .now_ns = START_NS };
        (void)state;
        assert_int_equal(run_for(&s, &f, 24 * HOUR_NS), 5);
        assert_int_equal(run_for(&s, &f, 12 * HOUR_NS), 1);
        f.tombstones++;
        assert_int_equal(run_for(&s, &f, HOUR_NS), 5);
}

static void purges_continue_while_tombstones_remain(void **state)
{
        struct purge_facts cases[] = { { .now_ns = START_NS, .last_stamp = START_NS + HOUR_NS },
                                       { .now_ns = START_NS, .held_since = START_NS - 1 } };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
                struct purge_schedule s = { 0 };
                assert_int_equal(run_for(&s, &cases[i], HOUR_NS), 12);
                cases[i].held_since = 0;
                assert_in_range(run_for(&s, &cases[i], HOUR_NS), 1, 5);
        }
}

static void a_failed_purge_is_repeated_after_its_rest(void **state)
{
        struct purge_schedule s = { 0 };
        struct purge_facts f = { .now_ns = START_NS };
        (void)state;
        flow__purge_done(&s, &f, 0, true);
        f.now_ns += HOUR_NS;
        flow__purge_done(&s, &f, MINUTE_NS, false);
        assert_int_equal(run_for(&s, &f, 101 * MINUTE_NS), 0);
        assert_int_equal(run_for(&s, &f, MINUTE_NS), 1);
}

/* 1,000 deletes a second beside 100 million objects, whose records take two minutes to read. */
static void a_queue_reaches_a_steady_state(void **state)
{
        struct purge_schedule s = { 0 };
        struct purge_facts f = { .now_ns = START_NS, .records = 100000000 };
        (void)state;
        for (; f.now_ns < START_NS + 48 * HOUR_NS; f.now_ns += MINUTE_NS) {
                f.tombstones += 60000;
                f.pending += 60000;
                assert_in_range(f.pending, 0, 22 * 60000);
                if (flow__purge_due(&s, &f) == 0)
                        continue;
                flow__purge_done(&s, &f, 2 * MINUTE_NS, true);
                f.pending = MIN(f.pending, UINT64_C(15) * 60000);
        }
}

static void a_small_or_held_backlog_does_not_end_the_rest(void **state)
{
        struct purge_facts cases[] = {
                { .now_ns = START_NS, .records = 100000, .pending = 1000 },
                { .now_ns = START_NS, .records = 100000, .pending = 50000, .held_since = 1 },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
                struct purge_schedule s = { 0 };
                flow__purge_done(&s, &cases[i], MINUTE_NS, true);
                assert_int_equal(run_for(&s, &cases[i], 101 * MINUTE_NS), 0);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(nothing_is_purged_while_the_time_is_unknown),
                cmocka_unit_test(an_idle_node_purges_once_a_day),
                cmocka_unit_test(purges_continue_while_tombstones_remain),
                cmocka_unit_test(a_failed_purge_is_repeated_after_its_rest),
                cmocka_unit_test(a_queue_reaches_a_steady_state),
                cmocka_unit_test(a_small_or_held_backlog_does_not_end_the_rest),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
