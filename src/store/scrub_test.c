/* The scheduled scrub continues after a restart, and waits for no date of a wrong clock.
 * A scrub also finds database files that have changed behind an open descriptor. */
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

#ifndef ORLOP_STORE_MEM /* that build has no database files */
struct victim {
        const char *ending;
        char name[32];
};

static struct err *choose_victim(void *arg, const char *name, unsigned char type)
{
        struct victim *v = arg;
        (void)type;
        if (str_ends(str_of(name), str_of(v->ending)))
                (void)snprintf(v->name, sizeof(v->name), "%s", name);
        return NULL;
}

/* The first scrub opens the files, so the second one can still read every object. */
static void check_damaged_file(const char *ending, bool removed)
{
        static char data[2000];
        struct victim v = { .ending = ending };
        struct test_store t;
        struct scrub_report report;
        struct stat st;
        char dir[192];
        AUTO_FD int dirfd = -1, fd = -1;
        test_store_begin(&t, 1);
        assert_ok(test_put(t.s, "o", (struct str){ data, sizeof(data) }));
        test_store_reopen(&t);
        assert_ok(store_scrub(t.s, 0, NULL, NULL, &report));
        assert_int_equal(report.bad_databases, 0);
        assert_false(records_damaged(t.s->mp[0]->records));
        (void)snprintf(dir, sizeof(dir), "%s/orlop/records", t.path[0]);
        assert_ok(file_open_dir(AT_FDCWD, dir, &dirfd));
        assert_ok(file_each(AT_FDCWD, dir, choose_victim, &v));
        assert_ok(file_open(dirfd, v.name, O_WRONLY, 0, &fd));
        assert_ok(file_stat(fd, &st));
        assert_int_equal(removed ? unlinkat(dirfd, v.name, 0) : ftruncate(fd, st.st_size - 1), 0);
        assert_ok(store_scrub(t.s, 0, NULL, NULL, &report));
        assert_int_equal(report.bad_databases, 1);
        assert_true(records_damaged(t.s->mp[0]->records));
        test_store_end(&t);
}

static void open_database_files_are_checked(void **state)
{
        (void)state;
        for (unsigned i = 0; i < 4; i++)
                check_damaged_file(i < 2 ? ".blob" : ".sst", i % 2 == 0);
}
#endif

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(interrupted_scrubs_read_each_object_once),
#ifndef ORLOP_STORE_MEM
                cmocka_unit_test(open_database_files_are_checked),
#endif
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
