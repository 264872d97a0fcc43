/* What counts as a disk's progress. */
#include "os/progress.h"

#include "os/test_util.h"

static void test_file_calls(void **state)
{
        _Atomic int64_t stamp = 0;
        struct stat st;
        (void)state;
        assert_null(progress_track(&stamp));
        assert_null(file_stat_at(AT_FDCWD, ".", &st));
        assert_true(stamp != 0);
        assert_true(progress_track(NULL) == &stamp);
        stamp = 0;
        assert_null(file_stat_at(AT_FDCWD, ".", &st));
        assert_int_equal(stamp, 0);
}

static void test_backlog(void **state)
{
        static const struct {
                int64_t at_s;
                uint64_t reads, read_ms, writes, write_ms;
                int64_t read_s, write_s;
        } samples[] = {
                { 1, 10, 9000, 10, 9000, 0, 0 },    /* the first sample has no period */
                { 2, 20, 9010, 20, 9010, 0, 0 },    /* quick requests */
                { 3, 30, 14000, 21, 14000, 3, 3 },  /* both kinds have queued */
                { 4, 40, 19000, 21, 14000, 4, 3 },  /* a frozen file system with readers */
                { 5, 40, 19000, 21, 14000, 4, 3 },  /* nothing completes */
                { 60, 50, 29000, 31, 24000, 4, 3 }, /* that may have been long ago */
                { 61, 60, 5, 41, 5, 4, 3 },         /* the counters have wrapped */
        };
        struct backlog b = { .sampled_ns = 0 };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(samples); i++) {
                struct disk_stats s = { .reads = samples[i].reads,
                                        .read_ms = samples[i].read_ms,
                                        .writes = samples[i].writes,
                                        .write_ms = samples[i].write_ms };
                backlog_update(&b, &s, samples[i].at_s * NS_PER_SEC);
                assert_int_equal(b.read_ns, samples[i].read_s * NS_PER_SEC);
                assert_int_equal(b.write_ns, samples[i].write_s * NS_PER_SEC);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_file_calls),
                                            cmocka_unit_test(test_backlog) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
