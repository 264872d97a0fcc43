/* Tests of os/background.c. They wait for conditions, and check only lower bounds of time. */
#include "os/background.h"

#include "base/log.h"
#include "os/clock.h"
#include "os/test_util.h"

#define HOUR_NS (3600 * NS_PER_SEC)
#define UNTIL(condition)                                                                           \
        for (int64_t end = clock_mono_ns() + 60 * NS_PER_SEC; !(condition);                        \
             clock_sleep_ns(NS_PER_MS / 10))                                                       \
        assert_true(clock_mono_ns() < end)

struct probe {
        struct task task;
        atomic_uint steps;
        unsigned failures; /* of the first steps */
        bool varies;       /* each error has another text */
};

static struct err *count(void *arg)
{
        struct probe *p = arg;
        unsigned step = p->steps++;
        if (step >= p->failures)
                return NULL;
        task_wake(&p->task);
        return err_new(ERR_IO, "broken %u", p->varies ? step : 0);
}

static struct err *block(void *arg)
{
        struct probe *p = arg;
        p->steps++;
        ASSERT(!task_sleep(&p->task, HOUR_NS));
        return TASK_SKIPPED;
}

static void copy_status(void *arg, const struct task_status *s)
{
        struct task_status *wanted = arg;
        if (strcmp(wanted->name, s->name) == 0)
                *wanted = *s;
}

static struct task_status status_of(const char *name)
{
        struct task_status s = { .name = name };
        task_each(copy_status, &s);
        return s;
}

static void no_wakeup_is_lost(void **state)
{
        struct probe p = { .failures = 0 };
        (void)state;
        task_wake(&p.task);
        assert_null(task_start(&p.task, "woken", 0, count, &p));
        for (unsigned i = 1; i < 200; i++) {
                UNTIL(p.steps == i);
                task_wake(&p.task);
                task_wake_at(&p.task, clock_mono_ns() + HOUR_NS);
        }
        UNTIL(p.steps == 200);
        int64_t due = clock_mono_ns() + 30 * NS_PER_MS;
        task_wake_at(&p.task, due);
        UNTIL(p.steps == 201);
        assert_true(clock_mono_ns() >= due);
        task_stop(&p.task);
        task_wake(&p.task);
        task_stop(&p.task);
        assert_int_equal(p.steps, 201);
        assert_int_equal(status_of("woken").runs, 0);
}

static void a_blocked_task_delays_no_other(void **state)
{
        struct probe slow = { .failures = 0 }, quick = { .failures = 0 };
        (void)state;
        assert_null(task_start(&slow.task, "slow", NS_PER_MS, block, &slow));
        UNTIL(slow.steps == 1);
        assert_null(task_start(&quick.task, "quick", NS_PER_MS, count, &quick));
        UNTIL(status_of("quick").runs >= 10);
        task_stop(&quick.task);
        assert_true(status_of("slow").running_since_ns != 0);
        task_wake(&slow.task);
        UNTIL(slow.steps == 2);
        assert_int_equal(status_of("slow").runs, 0); /* it was skipped */
        task_cancel(&slow.task);
        UNTIL(task_has_ended(&slow.task));
        task_stop(&slow.task);
}

static void count_line(void *lines, enum log_level level, const char *line, size_t n)
{
        (void)line;
        (void)n;
        ((unsigned *)lines)[level]++;
}

static void failures_pause_and_are_logged_sparingly(void **state)
{
        (void)state;
        for (int varies = 0; varies < 2; varies++) {
                struct probe p = { .task.retry = { .first_ns = NS_PER_MS, .max_ns = 4 * NS_PER_MS },
                                   .failures = 20,
                                   .varies = varies };
                unsigned lines[LOG_ERROR + 1] = { 0 };
                int64_t began = clock_mono_ns();
                log_set_sink(count_line, lines);
                task_wake(&p.task);
                assert_null(task_start(&p.task, "failing", 0, count, &p));
                UNTIL(status_of("failing").runs == 21);
                struct task_status s = status_of("failing");
                task_stop(&p.task);
                log_set_sink(NULL, NULL);
                assert_true(s.ran_ns - began >= (1 + 2 + 18 * 4) * NS_PER_MS);
                assert_true(s.failing_since_ns == 0 && s.failed_ns > began);
                assert_string_equal(s.error, varies ? "broken 19" : "broken 0");
                assert_int_equal(lines[LOG_WARN], varies ? 5 : 1);
                assert_int_equal(lines[LOG_INFO], 1);
        }
}

static void a_stop_ends_the_pause(void **state)
{
        struct probe p = { .task = { .retry.first_ns = HOUR_NS, .quiet = true }, .failures = 2 };
        (void)state;
        assert_null(task_start(&p.task, "paused", NS_PER_MS, count, &p));
        UNTIL(status_of("paused").failing_since_ns != 0);
        task_stop(&p.task);
        assert_int_equal(p.steps, 1);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(no_wakeup_is_lost),
                cmocka_unit_test(a_blocked_task_delays_no_other),
                cmocka_unit_test(failures_pause_and_are_logged_sparingly),
                cmocka_unit_test(a_stop_ends_the_pause),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
