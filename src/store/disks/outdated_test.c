/* When an absent disk becomes outdated, and how long tombstones wait for it. */
#include "store/names.h"
#include "store/slices.h"
#include "store/test_store.h"

#define OBJECTS 64u
#define DAY_NS ((uint64_t)NS_PER_SEC * 24 * 3600)

static void write_all(struct store *s, bool delete)
{
        for (unsigned i = 0; i < OBJECTS; i++) {
                char name[16];
                (void)snprintf(name, sizeof(name), "o%u", i);
                struct obj_key key = test_key(name);
                assert_ok(test_put(s, name, STR("data")));
                if (delete)
                        assert_ok(store_delete(s, &key, NULL, true));
        }
}

/* The second disk was declared lost, with objects that were deleted since. */
static void begin(struct test_store *t)
{
        uint64_t bid = test_key("").bid;
        bool changed;
        test_store_begin(t, 2);
        assert_ok(store_set_replicated(t->s, &bid, 1));
        write_all(t->s, false);
        assert_ok(store_mountpath_disable(t->s, t->path[1], true, &changed));
        write_all(t->s, true);
        assert_ok(store_resilver(t->s, NULL, NULL));
}

static uint64_t purge_after(struct store *s, unsigned days)
{
        uint64_t removed;
        assert_ok(store_purge_names(s, store_clock_now(s) + days * DAY_NS, &removed));
        return removed;
}

static enum err_code enable(struct test_store *t)
{
        bool changed;
        AUTO_ERR struct err *e = store_mountpath_enable(t->s, t->path[1], &changed);
        return err_code(e);
}

static void test_tombstones_wait_for_the_repair_and_a_week(void **state)
{
        struct test_store t;
        uint64_t bid = test_key("").bid;
        (void)state;
        begin(&t);
        assert_int_equal(purge_after(t.s, 8), 0);
        assert_ok(store_losses_mended(t.s, store_losses(t.s)));
        assert_int_equal(purge_after(t.s, 6), 0);
        assert_int_equal(purge_after(t.s, 8), OBJECTS);
        test_store_restart(&t);
        assert_ok(store_set_replicated(t.s, &bid, 1));
        assert_int_equal(enable(&t), ERR_CONFLICT);
        assert_ok(store_mountpath_trust(t.s, t.path[1]));
        assert_int_equal(enable(&t), err_code(NULL));
        test_store_end(&t);
}

static void test_a_return_repeats_the_rebalance(void **state)
{
        struct test_store t;
        (void)state;
        begin(&t);
        uint64_t joined = store_disks_joined(t.s);
        assert_ok(store_rebalanced(t.s, joined));
        test_store_restart(&t);
        assert_int_equal(enable(&t), err_code(NULL));
        AUTO_ERR struct err *e = store_rebalanced(t.s, joined);
        assert_int_equal(err_code(e), ERR_BUSY);
        test_store_end(&t);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_tombstones_wait_for_the_repair_and_a_week),
                cmocka_unit_test(test_a_return_repeats_the_rebalance),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
