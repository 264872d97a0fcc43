/* Machine facts are plausible, and percentages appear at the second call. */
#include "os/test_util.h"

#include <sched.h>
#include <string.h>

#include "os/clock.h"
#include "os/sysinfo.h"

static void test_read(void **state)
{
        struct sysinfo_cpu_mem a, b;
        [[maybe_unused]] volatile uint64_t work = 0;
        int64_t until;

        (void)state;
        assert_ok(sysinfo_read(&a));
        assert_true(a.mem_total > 0 && a.mem_free <= a.mem_total && a.mem_used <= a.mem_total);
        assert_true(a.proc_resident > 0 && a.proc_size >= a.proc_resident);
        assert_true(a.cpus >= 1);
        until = clock_mono_ns() + 150 * NS_PER_MS;
        while (clock_mono_ns() < until)
                work++;
        assert_ok(sysinfo_read(&b));
        assert_true(b.proc_cpu_pct > 0.5);
        assert_in_range(b.cpu_util_pct, 0, 100);
        assert_true(b.cpu_user_ms >= a.cpu_user_ms);
}

static void test_limits(void **state)
{
        (void)state;
        assert_true(sysinfo_raise_nofile() >= 256);
        assert_true(sysinfo_memory_limit() >= (uint64_t)16 << 20);
}

/* As `taskset` and cpusets have it, not as the machine has. */
static void test_cpus(void **state)
{
        cpu_set_t all, one;
        size_t first = 0;

        (void)state;
        assert_int_equal(sched_getaffinity(0, sizeof(all), &all), 0);
        assert_in_range(sysinfo_cpus(), 1, CPU_COUNT(&all));
        while (!CPU_ISSET(first, &all))
                first++;
        CPU_ZERO(&one);
        CPU_SET(first, &one);
        assert_int_equal(sched_setaffinity(0, sizeof(one), &one), 0);
        assert_int_equal(sysinfo_cpus(), 1);
        assert_int_equal(sched_setaffinity(0, sizeof(all), &all), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_read), cmocka_unit_test(test_limits),
                                            cmocka_unit_test(test_cpus) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
