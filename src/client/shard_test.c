/* Archives in memory, of each format: all files as they were written, or a refusal. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "archive/archive.h"
#include "base/hash.h"
#include "base/test_assert.h"
#include "client/orlop.h"

static const char *const names[] = { "empty", "d/small.jpg", "large" };
static const size_t sizes[] = { 0, 700, (1 << 20) + 5 };
static char bytes[(1 << 20) + 8];

static struct err *into(void *arg, const void *p, size_t n)
{
        buf_add(arg, p, n);
        return buf_err(arg);
}

static void make(enum archive_format f, size_t files, struct buf *b)
{
        AUTO_ARCHIVE_WRITER struct archive_writer *w = NULL;
        for (size_t i = 0; i < sizeof(bytes); i++)
                bytes[i] = (char)hash_mix(i / 3);
        assert_ok(archive_writer_new(f, into, b, &w));
        for (size_t i = 0; i < files; i++) {
                assert_ok(archive_writer_member(w, str_of(names[i]), sizes[i], 0, 0));
                assert_ok(archive_writer_write(w, bytes + i, sizes[i]));
        }
        assert_ok(archive_writer_finish(w));
}

static void expect(const struct orlop_shard *s, enum archive_format f)
{
        assert_true(orlop_shard_count(s) <= ARRAY_LEN(names));
        for (size_t i = 0; i < ARRAY_LEN(names) && i < orlop_shard_count(s); i++) {
                struct orlop_member m;
                orlop_shard_member(s, i, &m);
                assert_string_equal(m.name, names[i]);
                assert_int_equal(m.name_size, strlen(names[i]));
                assert_int_equal(m.size, sizes[i]);
                assert_non_null(m.data);
                assert_memory_equal(m.data, bytes + i, m.size);
                assert_true(f == ARCHIVE_ZIP || m.in_place == (f == ARCHIVE_TAR));
        }
}

static void test_formats(void **state)
{
        (void)state;
        for (enum archive_format f = ARCHIVE_TAR; f <= ARCHIVE_ZIP; f++)
                for (size_t files = 0; files <= ARRAY_LEN(names); files++) {
                        AUTO_BUF struct buf b = BUF_INIT;
                        struct orlop_shard *s;
                        make(f, files, &b);
                        assert_int_equal(orlop_shard_open(b.p, b.n, &s, NULL), ORLOP_OK);
                        assert_int_equal(orlop_shard_count(s), files);
                        expect(s, f);
                        orlop_shard_free(s);
                }
}

/* Wherever it is cut, no file is given in part. A TAR may end between two. */
static void test_cut_off(void **state)
{
        (void)state;
        for (enum archive_format f = ARCHIVE_TAR; f <= ARCHIVE_ZIP; f++) {
                AUTO_BUF struct buf b = BUF_INIT;
                unsigned refused = 0;
                make(f, 2, &b);
                for (size_t n = 0; n < b.n; n += 7) {
                        AUTO_FREE char *part = malloc(n + 1);
                        struct orlop_shard *s = NULL;
                        assert_non_null(part);
                        memcpy(part + 1, b.p, n);
                        enum orlop_code code = orlop_shard_open(part + 1, n, &s, NULL);
                        assert_true(code == ORLOP_OK || code == ORLOP_INVALID);
                        if (code == ORLOP_OK)
                                expect(s, f);
                        refused += code == ORLOP_INVALID;
                        orlop_shard_free(s);
                }
                assert_true(refused > 30);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_formats),
                                            cmocka_unit_test(test_cut_off) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
