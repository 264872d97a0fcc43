/* The write buffers stay within their limit: under load, with further databases, and during a replay. */
#include "store/records/records.h"

#include "os/clock.h"
#include "os/file.h"
#include "os/test_util.h"

#ifndef ORLOP_STORE_MEM /* which has no write buffers */
#define MIB ((size_t)1 << 20)
#define LIMIT (4 * MIB)
static char value[30000];

static int remove_dir(void **state)
{
        assert_ok(file_remove_tree(AT_FDCWD, *state));
        free(*state);
        return 0;
}

static struct records *open_in(struct records_env *env, const char *top, const char *name)
{
        char dir[600];
        struct records *db;
        snprintf(dir, sizeof(dir), "%s/%s", top, name);
        assert_ok(records_open(env, dir, true, &db));
        return db;
}

/* Writes the keys below `count`, and returns the largest size of the write buffers. */
static size_t fill(struct records_env *env, struct records *db, unsigned count)
{
        size_t peak = 0;
        struct records_batch *b = records_batch_new();
        for (unsigned i = 0; i < count; i++) {
                memcpy(value, &i, sizeof(i));
                records_batch_put(b, db, RECORDS_SMALL, (struct str){ (char *)&i, sizeof(i) },
                                  (struct str){ value, sizeof(value) });
                assert_ok(records_write(db, b, false));
                records_batch_clear(b);
                peak = MAX(peak, records_env_buffered(env));
        }
        records_batch_free(b);
        return peak;
}

static void check(struct records *db, unsigned count)
{
        for (unsigned i = 0; i < count; i++) {
                AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
                assert_ok(
                        records_get(db, RECORDS_SMALL, (struct str){ (char *)&i, sizeof(i) }, &v));
                assert_int_equal(v.data.n, sizeof(value));
                assert_memory_equal(v.data.p, &i, sizeof(i));
        }
}

static void test_a_later_database_gets_its_part(void **state)
{
        struct records_env *env;
        assert_ok(records_env_new(0, &env));
        records_env_set_buffers(env, LIMIT, 1);
        struct records *first = open_in(env, *state, "first");
        assert_in_range(fill(env, first, 60), LIMIT / 4, LIMIT / 2);

        struct records *second = open_in(env, *state, "second");
        records_tend(first); /* flushes, although nothing more is written */
        for (int i = 0; i < 6000 && records_env_buffered(env) > 0; i++)
                clock_sleep_ns(NS_PER_SEC / 100);
        assert_int_equal(records_env_buffered(env), 0);
        assert_in_range(fill(env, second, 300), LIMIT / 4, LIMIT / 2);
        check(second, 300);
        records_close(first);
        records_close_abruptly(second);
        assert_int_equal(records_env_buffered(env), 0);
        records_env_free(env);
}

static void test_replay_of_more_than_the_limit(void **state)
{
        struct records_env *env;
        assert_ok(records_env_new(0, &env));
        struct records *db = open_in(env, *state, "db");
        assert_true(fill(env, db, 500) > 3 * LIMIT);
        records_close_abruptly(db);

        records_env_set_buffers(env, LIMIT, 1);
        uint64_t blobs[2];
        for (unsigned i = 0; i < ARRAY_LEN(blobs); i++) {
                db = open_in(env, *state, "db");
                assert_in_range(records_env_buffered(env), 0, LIMIT);
                check(db, 500);
                blobs[i] = records_space(db, RECORDS_SMALL).blobs;
                records_close_abruptly(db);
        }
        assert_int_equal(blobs[0], blobs[1]); /* the second start flushed nothing again */
        records_env_free(env);
}
#endif

int main(void)
{
#ifdef ORLOP_STORE_MEM
        return 0;
#else
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_a_later_database_gets_its_part, test_dir_new,
                                                remove_dir),
                cmocka_unit_test_setup_teardown(test_replay_of_more_than_the_limit, test_dir_new,
                                                remove_dir),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
#endif
}
