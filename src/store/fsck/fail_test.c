/* Whatever fails while fsck works, each allocation and each call once: nothing is lost by it. */
#include <errno.h>

#include "base/test_alloc.h"
#include "store/fsck/test_fsck.h"
#include "store/test_seed.h"

#ifdef ORLOP_STORE_MEM

/* The double forgets what it held when it is closed: there is nothing to check. */
int main(void)
{
        return 0;
}

#else

enum { CALLS_BETWEEN = 1000 }; /* failures: what is done again succeeds */

static _Atomic bool calls_fail;
static _Atomic unsigned failed_calls, calls_since;

static bool call_fails(void)
{
        if (!atomic_load(&calls_fail) || atomic_fetch_add(&calls_since, 1) < CALLS_BETWEEN || !test_place_is_new())
                return false;
        atomic_store(&calls_since, 0);
        atomic_fetch_add(&failed_calls, 1);
        return true;
}

int __real_fault_before(const char *cls, bool mutating, size_t *n);
int __wrap_fault_before(const char *cls, bool mutating, size_t *n);
int __wrap_fault_before(const char *cls, bool mutating, size_t *n)
{
        return call_fails() ? EIO : __real_fault_before(cls, mutating, n);
}

/* The engine's reads fail for the disk and, later, for want of memory; its walks end early, too. */
#define ENGINE_FAILS(what) (call_fails() ? err_new(ERR_IO, what ": Input/output error") : call_fails() ? err_static(ERR_NO_MEMORY) : NULL)

struct err *__real_records_iter_error(const struct records_iter *it);
struct err *__wrap_records_iter_error(const struct records_iter *it);
struct err *__wrap_records_iter_error(const struct records_iter *it)
{
        struct err *e = ENGINE_FAILS("scan");

        return e ? e : __real_records_iter_error(it);
}

struct err *__real_records_get(struct records *r, enum records_family family, struct str key, struct records_value *ret);
struct err *__wrap_records_get(struct records *r, enum records_family family, struct str key, struct records_value *ret);
struct err *__wrap_records_get(struct records *r, enum records_family family, struct str key, struct records_value *ret)
{
        struct err *e = ENGINE_FAILS("get");

        return e ? e : __real_records_get(r, family, key, ret);
}

static void copy_tree(const char *from, const char *to)
{
        DIR *d = opendir(from);

        assert_non_null(d);
        assert_ok(file_mkdir(AT_FDCWD, to, 0700));
        for (struct dirent *e; (e = readdir(d));) {
                AUTO_BUF struct buf b = BUF_INIT;
                char a[600], c[600];

                if (e->d_name[0] == '.')
                        continue;
                (void)snprintf(a, sizeof(a), "%.300s/%s", from, e->d_name);
                (void)snprintf(c, sizeof(c), "%.300s/%s", to, e->d_name);
                if (e->d_type == DT_DIR) {
                        copy_tree(a, c);
                        continue;
                }
                AUTO_FD int fd = -1;
                assert_ok(file_read_all(AT_FDCWD, a, 64 << 20, &b));
                assert_ok(file_open(AT_FDCWD, c, O_CREAT | O_WRONLY, 0600, &fd));
                assert_ok(file_write_full(fd, b.p, b.n));
        }
        closedir(d);
}

/* Rows and contents of every kind are damaged. */
static void damage_rows(void)
{
        char path[400];

        change_record("small0", RECORDS_OBJECTS, false, 9);
        change_record("small1", RECORDS_SMALL, false, 100);
        change_record("large0", RECORDS_OBJECTS, false, 9);
        change_record("chunks0", RECORDS_OBJECTS, false, 9);
        change_record("versions", RECORDS_OBJECTS, true, 0);
        change_record("versions", RECORDS_SMALL, true, 0);
        content_path(path);
        flip(path, 5);
}

static void lose_first_records(void)
{
        lose_records(0);
}

static const struct {
        const char *name;
        size_t size;
} kept[] = {
        { "small0", SMALL }, { "small1", SMALL },    { "small2", SMALL }, { "large0", LARGE },
        { "large1", LARGE }, { "chunks0", 200000 }, { "both", SMALL },   { "both large", LARGE },
};

/* Which of these can be read. */
static unsigned what_is_left(void)
{
        unsigned left = 0;

        open_store();
        for (unsigned i = 0; i < ARRAY_LEN(kept); i++) {
                struct err *e = get(kept[i].name, kept[i].size);

                left |= (unsigned)!e << i;
                err_free(e);
        }
        close_store();
        return left;
}

/* Objects of every kind on one disk; on the other one newer ones of the same names. */
static void populate_both(void)
{
        struct obj_key deleted = key_of("deleted");

        close_store();
        for (unsigned disk = 0; disk < 2; disk++) {
                open_on(&path_list[disk], 1, "t");
                for (unsigned i = disk ? ARRAY_LEN(kept) - 2 : 0; i < ARRAY_LEN(kept); i++)
                        if (kept[i].size > LARGE)
                                put_chunks(kept[i].name, kept[i].size, 2);
                        else
                                put(kept[i].name, kept[i].size);
                for (unsigned i = 0; i < 3 && disk == 0; i++)
                        (void)put_version("versions", 5);
                if (disk == 0) {
                        store_set_tombstones(store, true);
                        put("deleted", SMALL);
                        assert_ok(store_delete(store, &deleted, NULL, false));
                        leave_unfinished();
                }
                close_store();
        }
}

/* A run in which something fails that has not failed before; false: there was nothing left. */
static bool fails_anew(enum fsck_mode mode, bool memory)
{
        struct fsck_report r;
        struct err *e;
        bool failed;

        said_n = 0;
        atomic_store(&failed_calls, 0);
        atomic_store(&calls_since, CALLS_BETWEEN);
        if (memory) {
                test_alloc_fail_new();
        } else {
                fault_on = true;
                atomic_store(&calls_fail, true);
        }
        e = store_fsck(path_list, npaths, mode, say, NULL, &r);
        atomic_store(&calls_fail, false);
        failed = memory ? test_alloc_end() : atomic_load(&failed_calls) > 0;
        assert_ok(fault_set(STR_NONE));
        if (e && err_code(e) != ERR_PRECONDITION && (!failed || (memory && err_code(e) != ERR_NO_MEMORY)))
                assert_ok(e);
        err_free(e);
        return failed;
}

/* What is left of a store that was damaged, met each failure that is new, one after the other, and was rebuilt. */
static unsigned left_after(const char saved[static 80], void (*damage)(void), enum fsck_mode mode, bool memory, unsigned *failures)
{
        char from[120];

        for (unsigned i = 0; i < npaths; i++) {
                (void)snprintf(from, sizeof(from), "%.79s%u", saved, i);
                assert_ok(file_remove_tree(AT_FDCWD, paths[i]));
                copy_tree(from, paths[i]);
        }
        damage();
        while (failures && fails_anew(mode, memory))
                ++*failures;
        (void)check(mode);
        (void)check(FSCK_ACCEPT_LOSS);
        return what_is_left();
}

/* Whatever allocation or call fails in a check, a repair or a rebuild: what a rebuild can make is there after the next one. */
static void test_any_failure(void **state)
{
        static const struct {
                void (*damage)(void);
                unsigned disks;
        } rows[] = { { damage_rows, 2 }, { damage_manifest, 1 }, { lose_first_records, 1 } };
        const char *all = getenv("ORLOP_TEST_ALL");
        unsigned sum = 0, step = all && *all == '1' ? 1 : 6; /* else every sixth, and the seed chooses the first: all are met in time */
        char saved[80];

        (void)state;
        populate_both();
        (void)snprintf(saved, sizeof(saved), "%.60s/saved", base);
        for (unsigned i = 0; i < 2; i++) {
                char to[120];

                (void)snprintf(to, sizeof(to), "%.79s%u", saved, i);
                copy_tree(paths[i], to);
        }
        for (unsigned i = run_seed() % step; i < ARRAY_LEN(rows) * 6; i += step) {
                void (*damage)(void) = rows[i / 6].damage;
                enum fsck_mode mode = i / 2 % 3 == 2 ? FSCK_ACCEPT_LOSS : (enum fsck_mode)(i / 2 % 3);
                bool memory = i % 2;
                unsigned expected, left, n;

                npaths = rows[i / 6].disks;
                expected = left_after(saved, damage, mode, memory, NULL);
                do {
                        n = 0;
                        left = left_after(saved, damage, mode, memory, &n);
                        if ((left & expected) != expected)
                                fail_msg("damage %u, mode %d: %x is left of %x after %u failures", i / 6, (int)mode, left, expected, n);
                        sum += n;
                } while (n > 0);
        }
        print_message("%u failures\n", sum);
        assert_true(sum > 100 / step);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test_setup_teardown(test_any_failure, setup2, teardown) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}

#endif
