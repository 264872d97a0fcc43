/* Damage in the one part of a table that RocksDB believes before it compares a checksum: found, mended, and nothing ends the process. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include <dirent.h>

#include "base/buf.h"
#include "base/hash.h"
#include "base/test_assert.h"
#include "os/file.h"
#include "os/test_util.h"
#include "store/records/records.h"
#include "store/records/tables.h"

#ifndef ORLOP_STORE_MEM /* which has no files */

static char records_dir[192];
static struct records_env *env;

static int setup(void **state)
{
        if (test_dir_new(state))
                return -1;
        snprintf(records_dir, sizeof(records_dir), "%s/records", (const char *)*state);
        return records_env_new(0, &env) != NULL;
}

static int teardown(void **state)
{
        records_env_free(env);
        assert_ok(file_remove_tree(AT_FDCWD, *state));
        free(*state);
        return 0;
}

/* Two closes: a table each. */
static void fill(void)
{
        for (unsigned round = 0; round < 2; round++) {
                struct records *r;
                struct records_batch *b = records_batch_new();
                assert_ok(records_open(env, records_dir, true, &r));
                for (unsigned i = 0; i < 50; i++) {
                        char key[32], value[64];
                        int k = snprintf(key, sizeof(key), "key/%u/%04u", round, i), v = snprintf(value, sizeof(value), "value %u of round %u", i, round);
                        records_batch_put(b, r, RECORDS_OBJECTS, (struct str){ key, (size_t)k }, (struct str){ value, (size_t)v });
                }
                assert_ok(records_write(r, b, true));
                records_batch_free(b);
                records_close(r);
        }
}

static unsigned count_rows(struct records *r)
{
        struct records_iter *it;
        unsigned n = 0;
        assert_ok(records_iter_new(r, RECORDS_OBJECTS, STR("key/"), STR("key0"), true, &it));
        for (records_iter_seek(it, STR_NONE); records_iter_valid(it); records_iter_next(it))
                n++;
        assert_ok(records_iter_error(it));
        records_iter_free(it);
        return n;
}

static struct err *note_table(void *arg, const char *name, unsigned char type)
{
        (void)type;
        if (str_ends(str_of(name), STR(".sst")))
                snprintf(arg, 256, "%s/%s", records_dir, name);
        return NULL;
}

static void flip(const char *path, uint64_t bit)
{
        AUTO_FD int fd = -1;
        char c;
        assert_ok(file_open(AT_FDCWD, path, O_RDWR, 0, &fd));
        assert_ok(file_pread_full(fd, &c, 1, (int64_t)(bit / 8)));
        c = (char)(c ^ 1 << bit % 8);
        assert_ok(file_pwrite_full(fd, &c, 1, (int64_t)(bit / 8)));
}

/* What passes the check may be opened: the engine says that it is damaged, or does not mind. */
static void test_no_bit_ends_the_process(void **state)
{
        (void)state;
        char path[256] = "";
        struct stat st;
        unsigned found = 0, refused = 0;
        uint64_t rng = 7;
        fill();
        assert_ok(tables_check(records_dir));
        assert_ok(file_each(AT_FDCWD, records_dir, note_table, path));
        assert_ok(file_stat_at(AT_FDCWD, path, &st));
        for (uint64_t byte = 0; byte < (uint64_t)st.st_size; byte++) {
                uint64_t bit = 8 * byte + (byte % 2 ? 7 : (rng = hash_mix(rng + 1)) % 8); /* the highest ones are flags */
                flip(path, bit);
                struct err *e = tables_check(records_dir);
                found += err_code(e) == ERR_CORRUPT;
                if (e == NULL) {
                        struct records *r;
                        e = records_open(env, records_dir, false, &r);
                        refused += e != NULL;
                        if (e == NULL)
                                records_close_abruptly(r);
                }
                err_free(e);
                flip(path, bit);
        }
        assert_in_range(found, 500, 5000); /* the properties are most of so small a table */
        assert_true(refused > 0);
}

static void test_mended(void **state)
{
        (void)state;
        char path[256] = "";
        struct stat st;
        struct records *r;
        unsigned lost, mended = 0;
        fill();
        assert_ok(file_each(AT_FDCWD, records_dir, note_table, path));
        assert_ok(file_stat_at(AT_FDCWD, path, &st));
        for (uint64_t byte = (uint64_t)st.st_size - 700; byte < (uint64_t)st.st_size - 300; byte += 37) {
                flip(path, 8 * byte + 7);
                struct err *e = tables_check(records_dir);
                if (e == NULL) {
                        flip(path, 8 * byte + 7);
                        continue;
                }
                assert_int_equal(err_code(e), ERR_CORRUPT);
                err_free(e);
                assert_ok(tables_mend(records_dir, &lost));
                assert_int_equal(lost, 0);
                assert_ok(tables_check(records_dir));
                mended++;
        }
        assert_true(mended > 5);
        assert_ok(records_open(env, records_dir, false, &r));
        assert_int_equal(count_rows(r), 100);
        records_close(r);

        flip(path, 8 * ((uint64_t)st.st_size - 500) + 7); /* two bits are too many: that table goes, and what the journal has not of it */
        flip(path, 8 * ((uint64_t)st.st_size - 501) + 7);
        struct err *e = records_open(env, records_dir, false, &r);
        assert_int_equal(err_code(e), ERR_CORRUPT);
        err_free(e);
        assert_ok(records_repair(env, records_dir, &(bool){ false }));
        assert_ok(records_open(env, records_dir, false, &r));
        assert_in_range(count_rows(r), 50, 100);
        records_close(r);
}

enum { PARTS = 8, PART_ROWS = 50 };

/* Tables that do not overlap move to the next level side by side. */
static void write_parts(void)
{
        for (unsigned part = 0; part < PARTS; part++) {
                struct records *r;
                struct records_batch *b = records_batch_new();
                assert_ok(records_open(env, records_dir, true, &r));
                for (unsigned i = 0; i < PART_ROWS; i++) {
                        char key[32];
                        snprintf(key, sizeof(key), "key/%u/%04u", part, i);
                        records_batch_put(b, r, RECORDS_OBJECTS, str_of(key), part == 1 ? STR("victim") : STR("intact"));
                }
                assert_ok(records_write(r, b, false));
                records_batch_free(b);
                records_compact(r, RECORDS_OBJECTS, STR_NONE, STR_NONE);
                records_close(r);
        }
}

static struct err *damage_victim(void *arg, const char *name, unsigned char type)
{
        AUTO_BUF struct buf all = BUF_INIT;
        AUTO_FD int fd = -1;
        char path[512];
        (void)arg;
        (void)type;
        if (!str_ends(str_of(name), STR(".sst")))
                return NULL;
        snprintf(path, sizeof(path), "%s/%s", records_dir, name);
        TRY(file_read_all(AT_FDCWD, path, 1 << 20, &all));
        TRY(file_open(AT_FDCWD, path, O_WRONLY, 0, &fd));
        ptrdiff_t at = str_find_str(buf_str(&all), STR("victim"));
        return at >= 0 ? file_pwrite_full(fd, "V", 1, at) : NULL;
}

static void assert_scan_fails(struct records *r, unsigned expected_rows)
{
        struct records_iter *it;
        unsigned rows = 0;
        assert_ok(records_iter_new(r, RECORDS_OBJECTS, STR_NONE, STR_NONE, false, &it));
        for (records_iter_seek(it, STR_NONE); records_iter_valid(it); records_iter_next(it))
                rows++;
        assert_err(records_iter_error(it), ERR_CORRUPT);
        assert_int_equal(rows, expected_rows);
        records_iter_free(it);
}

static void test_scan_stops_at_a_damaged_first_block(void **state)
{
        struct records *r;
        struct records_batch *b = records_batch_new();
        (void)state;
        write_parts();
        assert_ok(file_each(AT_FDCWD, records_dir, damage_victim, NULL));
        assert_ok(records_open(env, records_dir, false, &r));
        assert_false(records_damaged(r));
        assert_scan_fails(r, PART_ROWS);
        assert_true(records_damaged(r));

        records_batch_put(b, r, RECORDS_OBJECTS, STR("key/9"), STR("behind the gap"));
        records_batch_delete_range(b, r, RECORDS_OBJECTS, STR("key/0/0010"), STR("key/0/0020"));
        assert_ok(records_write(r, b, true));
        records_batch_free(b);
        assert_scan_fails(r, PART_ROWS - 10);
        records_close_abruptly(r);
        for (int i = 0; i < 2; i++) { /* the range deletion is in the journal, and then in a table */
                assert_ok(records_open(env, records_dir, false, &r));
                assert_scan_fails(r, PART_ROWS - 10);
                records_close(r);
        }
}

#define TEST(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

#endif

int main(void)
{
#ifdef ORLOP_STORE_MEM
        return 0;
#else
        const struct CMUnitTest tests[] = { TEST(test_no_bit_ends_the_process), TEST(test_mended),
                                            TEST(test_scan_stops_at_a_damaged_first_block) };
        return cmocka_run_group_tests(tests, NULL, NULL);
#endif
}
