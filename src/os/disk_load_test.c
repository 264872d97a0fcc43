/* The load of a disk follows its latency, and not the time with a request in flight. */
#include "os/disk_load.h"

#include "os/test_util.h"

struct disk {
        struct disk_load load;
        struct disk_stats counters;
};

/* One second of reads. */
static int second(struct disk *d, uint64_t reads, uint64_t kib, uint64_t each_us, uint64_t busy_ms)
{
        d->counters.reads += reads;
        d->counters.read_bytes += reads * kib * 1024;
        d->counters.read_ms += reads * each_us / 1000;
        d->counters.io_ms += busy_ms;
        return disk_load_pct(&d->load, &d->counters, 1000);
}

static void test_parallel_disk(void **state)
{
        struct disk d = { .counters.reads = 0 };
        (void)state;
        assert_int_equal(second(&d, 10, 4, 100, 1), 0);
        assert_int_equal(second(&d, 100000, 4, 100, 1000), 0);
        assert_int_equal(second(&d, 2000, 1024, 1500, 1000), 0);
        assert_int_equal(second(&d, 500000, 4, 500, 1000), 50);
        assert_int_equal(second(&d, 500000, 4, 5000, 1000), 95);
        assert_int_equal(second(&d, 100000, 4, 100, 1000), 0);
        assert_int_equal(second(&d, 0, 0, 0, 1000), 100); /* it hangs */
}

static void test_rotating_disk(void **state)
{
        struct disk d = { .counters.reads = 0 };
        (void)state;
        assert_int_equal(second(&d, 150, 64, 100000, 1000), 0);
        assert_int_equal(second(&d, 150, 64, 100000, 1000), 98); /* overloaded from the start */
        assert_int_equal(second(&d, 10, 64, 10000, 100), 10);
        d.counters.read_ms = 0; /* the counter has wrapped */
        assert_int_equal(second(&d, 10, 64, 10000, 100), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_parallel_disk),
                                            cmocka_unit_test(test_rotating_disk) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
