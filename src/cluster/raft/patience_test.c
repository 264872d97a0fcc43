/* The election timeout grows with slow writes and failed elections, and shrinks under a leader. */
#include "cluster/raft/patience.h"

#include "os/test_util.h"

static unsigned after_election(struct raft_patience *p, int64_t store_ms)
{
        raft_patience_stored(p, store_ms);
        raft_patience_stored(p, store_ms);
        return raft_patience_ms(p, 500, false, 1);
}

static void test_failed_elections(void **state)
{
        static const unsigned expected[] = { 500, 500, 1000, 2000, 4000, 8000, 8000 };
        struct raft_patience p = { .stores = 0 };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(expected); i++)
                assert_int_equal(after_election(&p, 30), expected[i]);
}

static void test_slow_disk(void **state)
{
        struct raft_patience p = { .stores = 0 };
        (void)state;
        assert_int_equal(after_election(&p, 1000), 6000);
        assert_int_equal(raft_patience_ms(&p, 500, false, 50000), 6000);
        assert_int_equal(raft_patience_ms(&p, 500, true, 60000), 6000);
        assert_int_equal(raft_patience_ms(&p, 500, true, 65999), 6000);
        assert_int_equal(raft_patience_ms(&p, 500, true, 66000), 500);
        assert_int_equal(after_election(&p, 3600000), 30000);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_failed_elections),
                                            cmocka_unit_test(test_slow_disk) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
