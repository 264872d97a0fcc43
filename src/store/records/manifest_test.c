/* The MANIFEST stays small however often the database changes, and its copy follows it. */
#include "store/records/manifest.h"

#include "os/clock.h"
#include "os/file.h"
#include "os/test_util.h"
#include "store/records/records.h"

#ifndef ORLOP_STORE_MEM  /* which has no files */
static char key[100000]; /* the MANIFEST has the first and last key of each table */

static void add_table(struct records *db, unsigned value)
{
        struct records_batch *b = records_batch_new();
        records_batch_put(b, db, RECORDS_OBJECTS, (struct str){ key, sizeof(key) },
                          (struct str){ (char *)&value, sizeof(value) });
        assert_ok(records_write(db, b, false));
        records_batch_free(b);
        records_compact(db, RECORDS_OBJECTS, STR_NONE, STR_NONE);
}

/* Of the current MANIFEST, or with a prefix of its copy. 0: there is none. */
static size_t size_of(int dir, const char *prefix)
{
        AUTO_BUF struct buf current = BUF_INIT;
        char name[80];
        struct stat st;
        assert_ok(file_read_all(dir, "CURRENT", 64, &current));
        snprintf(name, sizeof(name), "%s" STR_FMT, prefix, STR_ARG(str_trim(buf_str(&current))));
        return fstatat(dir, name, &st, 0) == 0 ? (size_t)st.st_size : 0;
}

static uint64_t written_by_this_thread(void)
{
        AUTO_BUF struct buf io = BUF_INIT;
        assert_ok(file_read_all(AT_FDCWD, "/proc/thread-self/io", 4096, &io));
        const char *line = strstr(buf_cstr(&io), "wchar:");
        assert_non_null(line);
        return strtoull(line + strlen("wchar:"), NULL, 10);
}

static void test_renewal(void **state)
{
        const unsigned tables = MANIFEST_RENEW_AT / sizeof(key);
        struct records_env *env;
        struct records *db;
        struct records_value v;
        AUTO_FD int dir = -1;
        assert_ok(records_env_new(0, &env));
        assert_ok(records_open(env, *state, true, &db));
        assert_ok(file_open_dir(AT_FDCWD, *state, &dir));
        records_keep_twice(db);
        for (unsigned i = 1; i <= tables; i++) {
                add_table(db, i);
                assert_in_range(size_of(dir, ""), 1, MANIFEST_RENEW_AT + 4 * sizeof(key));
        }

        uint64_t before = written_by_this_thread();
        records_tend(db);
        assert_true(written_by_this_thread() - before < sizeof(key));
        for (unsigned tries = 0; size_of(dir, "again-") != size_of(dir, ""); tries++) {
                assert_true(tries < 60000);
                clock_sleep_ns(NS_PER_MS);
        }

        records_close_abruptly(db);
        assert_ok(file_replace(dir, "CURRENT", STR("damaged\n"), 0600));
        assert_ok(records_open(env, *state, false, &db));
        assert_ok(records_get(db, RECORDS_OBJECTS, (struct str){ key, sizeof(key) }, &v));
        assert_memory_equal(v.data.p, &tables, sizeof(tables));
        records_value_release(&v);
        records_close(db);
        records_env_free(env);
        assert_ok(file_remove_tree(AT_FDCWD, *state));
        free(*state);
}
#endif

int main(void)
{
#ifdef ORLOP_STORE_MEM
        return 0;
#else
        const struct CMUnitTest tests[] = { cmocka_unit_test_setup(test_renewal, test_dir_new) };
        return cmocka_run_group_tests(tests, NULL, NULL);
#endif
}
