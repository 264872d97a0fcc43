/* The write buffers stay within their limit: under load, with further databases, beside a hung flush,
 * and during a replay. */
#include "store/records/records.h"

#include "os/clock.h"
#include "os/file.h"
#include "os/test_util.h"
#include "os/thread.h"

#include <limits.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifndef ORLOP_STORE_MEM /* which has no write buffers */
#define MIB ((size_t)1 << 20)
#define LIMIT (4 * MIB)
static _Thread_local char value[30000];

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

static _Atomic bool flushes_hang;
static _Atomic unsigned hung_flushes;

/* Replaces the C library's function. RocksDB's own threads then hang in it, as on a hung disk. */
__attribute__((visibility("default"))) int fdatasync(int fd)
{
        char link[64], path[PATH_MAX] = "";
        snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
        if (flushes_hang && readlink(link, path, sizeof(path) - 1) > 0 &&
            strstr(path, "/hung-") != NULL && str_ends(str_of(path), STR(".blob"))) {
                hung_flushes++;
                while (flushes_hang)
                        clock_sleep_ns(NS_PER_SEC / 100);
        }
        return (int)syscall(SYS_fdatasync, fd);
}

struct writer {
        struct records_env *env;
        struct records *db;
        struct thread *thread;
        size_t peak;
        _Atomic bool is_done;
};

static void run_writer(void *writer)
{
        struct writer *w = writer;
        w->peak = fill(w->env, w->db, 300);
        w->is_done = true;
}

static void test_no_database_waits_for_a_hung_flush(void **state)
{
        static const char *const names[] = { "hung-1", "hung-2", "hung-3", "healthy" };
        enum { ALL = ARRAY_LEN(names), HUNG = ALL - 1 };
        struct writer writers[ALL] = { 0 }, *healthy = &writers[HUNG];
        struct records_env *env;
        assert_ok(records_env_new(0, &env));
        records_env_set_buffers(env, ALL * RECORDS_BUFFER_LEAST, ALL);
        for (unsigned i = 0; i < ALL; i++) {
                writers[i].env = env;
                writers[i].db = open_in(env, *state, names[i]);
        }
        flushes_hang = true;
        for (unsigned i = 0; i < ALL; i++) {
                for (int looks = 0; looks < 6000 && hung_flushes < i; looks++)
                        clock_sleep_ns(NS_PER_SEC / 100);
                assert_ok(thread_start(&writers[i].thread, "writer", THREAD_OTHER, run_writer,
                                       &writers[i]));
        }
        for (int looks = 0; looks < 12000 && !healthy->is_done; looks++)
                clock_sleep_ns(NS_PER_SEC / 100);
        unsigned done = 0, hung = hung_flushes;
        for (unsigned i = 0; i < ALL; i++)
                done |= (unsigned)writers[i].is_done << i;
        flushes_hang = false;
        for (unsigned i = 0; i < ALL; i++) {
                thread_join(writers[i].thread);
                check(writers[i].db, 300);
                records_close(writers[i].db);
        }
        records_env_free(env);
        assert_int_equal(hung, HUNG);
        assert_int_equal(done, 1u << HUNG); /* only the healthy one, after several flushes */
        assert_in_range(healthy->peak, HUNG * RECORDS_BUFFER_LEAST / 2, ALL * RECORDS_BUFFER_LEAST);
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

/* Under a quota, the free space does not show that a flush would fail, and with it the start's writes. */
static void test_no_flush_between_a_replay_and_the_first_tending(void **state)
{
        struct records_env *env;
        assert_ok(records_env_new(0, &env));
        struct records *db = open_in(env, *state, "db");
        size_t replayed = fill(env, db, 50);
        records_close_abruptly(db);

        db = open_in(env, *state, "db");
        fill(env, db, 1); /* takes another file of the journal, which asks for a flush */
        clock_sleep_ns(NS_PER_SEC / 4);
        assert_true(records_env_buffered(env) > replayed);
        records_tend(db);
        for (int i = 0; i < 6000 && records_env_buffered(env) > 0; i++)
                clock_sleep_ns(NS_PER_SEC / 100);
        assert_int_equal(records_env_buffered(env), 0);
        check(db, 50);
        fill(env, db, 50);
        records_close_abruptly(db);

        db = open_in(env, *state, "db");
        assert_ok(records_replace_journal(db)); /* whoever waits for a flush gets it */
        assert_int_equal(records_env_buffered(env), 0);
        records_close(db);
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
                cmocka_unit_test_setup_teardown(test_no_database_waits_for_a_hung_flush,
                                                test_dir_new, remove_dir),
                cmocka_unit_test_setup_teardown(test_replay_of_more_than_the_limit, test_dir_new,
                                                remove_dir),
                cmocka_unit_test_setup_teardown(
                        test_no_flush_between_a_replay_and_the_first_tending, test_dir_new,
                        remove_dir),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
#endif
}
