/* The scheduled scrub continues after a restart, and waits for no date of a wrong clock. */
#include "store/test_store.h"
#include "store/upkeep.h"

#define OBJECTS 50u
#define PER_RUN 10u

static bool go_on(void *arg, const struct scrub_report *so_far)
{
        (void)arg;
        return so_far->objects < PER_RUN;
}

static bool is_due(struct store *s)
{
        bool due = false;
        assert_ok(store_scrub_is_due(s, &due));
        return due;
}

static void interrupted_scrubs_read_each_object_once(void **state)
{
        struct test_store t;
        struct scrub_report report;
        char name[16];
        (void)state;
        test_store_begin(&t, 2);
        for (unsigned i = 0; i < OBJECTS; i++) {
                (void)snprintf(name, sizeof(name), "o%u", i);
                assert_ok(test_put(t.s, name, STR("data")));
        }
        assert_false(is_due(t.s));
        for (int weeks = 100; weeks >= 0; weeks -= 100) { /* the second date is the earlier one */
                unsigned read = 0, runs = 0;
                clock_set_offset_ns(weeks * STORE_SCRUB_EVERY_NS);
                for (; is_due(t.s) && runs < OBJECTS; runs++) {
                        AUTO_ERR struct err *e = store_scrub_continue(t.s, go_on, NULL, &report);
                        read += (unsigned)report.objects;
                        assert_true(e == NULL || err_code(e) == ERR_CANCELLED);
                        assert_true(is_due(t.s));
                        assert_ok(store_scrub_complete(t.s));
                        test_store_restart(&t);
                }
                assert_int_equal(read, OBJECTS);
                assert_in_range(runs, OBJECTS / (PER_RUN + 1), OBJECTS / PER_RUN);
        }
        test_store_end(&t);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(
                interrupted_scrubs_read_each_object_once) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
