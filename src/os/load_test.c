/* Each resource limits the queues by itself, and the disk's watermarks set the pauses of jobs. */
#include "os/load.h"

#include "os/clock.h"
#include "os/file.h"
#include "os/test_util.h"

static void test_levels(void **state)
{
        const int64_t high = 2 * NS_PER_SEC, critical = NS_PER_SEC / 2;
        const struct {
                struct load load;
                int pause_pct;
                int64_t limit_ns;
        } rows[] = {
                { { 84, 94, 79, 20, 20, 80, 95 }, 0, INT64_MAX },
                { { 85, 0, 0, 0, 20, 80, 95 }, 0, high },
                { { 95, 0, 0, 0, 20, 80, 95 }, 0, critical },
                { { 0, 95, 0, 0, 20, 80, 95 }, 0, high },
                { { 0, 98, 0, 0, 20, 80, 95 }, 0, critical },
                { { 0, 0, 80, 0, 20, 80, 95 }, 0, high },
                { { 0, 0, 95, 0, 20, 80, 95 }, 0, critical },
                { { 0, 0, 0, 50, 20, 80, 95 }, 50, INT64_MAX },
                { { 0, 0, 0, 50, 20, 50, 95 }, 100, high },
                { { 0, 0, 0, 50, 20, 40, 50 }, 200, critical },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
                load_publish(&rows[i].load);
                assert_false(load_is_wanted());
                assert_int_equal(load_queue_limit_ns(), rows[i].limit_ns);
                assert_int_equal(load_disk_pause_pct(), rows[i].pause_pct);
                assert_true(load_is_wanted());
        }
        load_publish(NULL);
        assert_int_equal(load_queue_limit_ns(), INT64_MAX);
}

static void test_spared_disk(void **state)
{
        const uint64_t minute = UINT64_C(60) * 40000000; /* of reading */
        AUTO_FD int fd = open(".", O_RDONLY | O_CLOEXEC);
        struct stat st;
        (void)state;
        assert_int_equal(fstat(fd, &st), 0);
        load_spare_disk(fd, clock_mono_ns() + 600 * NS_PER_SEC);
        assert_int_equal(load_stream_delay_ns(st.st_dev, 5 * minute), 0);
        assert_in_range(load_stream_delay_ns(st.st_dev, 50 * minute), 1, 300 * NS_PER_SEC);
        assert_in_range(load_stream_delay_ns(st.st_dev, 1), 300 * NS_PER_SEC, 600 * NS_PER_SEC);
        assert_int_equal(load_stream_delay_ns(st.st_dev + 1, 1), 0);
        load_spare_disk(fd, clock_mono_ns());
        assert_int_equal(load_stream_delay_ns(st.st_dev, 1), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_levels),
                                            cmocka_unit_test(test_spared_disk) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
