/* Archives that were made to mislead or to exhaust: each is an error, and soon. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "archive/test_tar.h"
#include "archive/zip_head.h"
#include "base/hash.h"

static struct err *index_of(enum archive_format f, struct disk *d)
{
        AUTO_ARCHIVE_INDEX struct archive_index *ix = NULL;
        struct archive_source src = source_of(d);

        return archive_index_build(f, &src, &ix);
}

static void two_members(enum archive_format f, struct disk *d)
{
        AUTO_ARCHIVE_WRITER struct archive_writer *w = NULL;

        assert_ok(archive_writer_new(f, disk_write, d, &w));
        for (int i = 0; i < 2; i++) {
                assert_ok(archive_writer_member(w, i ? STR("two") : STR("one"), 6, 0, 0));
                assert_ok(archive_writer_write(w, "abcdef", 6));
        }
        assert_ok(archive_writer_finish(w));
}

/* ---- ZIP ---- */

static char *last_entry(struct disk *d)
{
        char mark[4] = { 'P', 'K', 1, 2 }, *found = NULL;

        for (size_t i = 0; i + 4 <= d->b.n; i++)
                if (memcmp(d->b.p + i, mark, 4) == 0)
                        found = d->b.p + i;
        assert_non_null(found);
        return found;
}

static void test_zip(void **state)
{
        (void)state;
        for (int how = 0; how < 6; how++) {
                struct disk d = { 0 };
                enum err_code want = ERR_CORRUPT;

                two_members(ARCHIVE_ZIP, &d);
                char *e = last_entry(&d);
                if (how == 0)
                        memset(e + 42, 0, 4); /* the second entry points to the first member */
                if (how == 1)
                        memset(e + 42, 0x7f, 4); /* outside */
                if (how == 2)
                        memcpy(e + ZIP_ENTRY_N, "owt", 3); /* another name than before the data */
                if (how == 3)
                        memset(e + 20, 0x7f, 4); /* packed size */
                if (how == 4)
                        memset(d.b.p + d.b.n - 12, 0xff, 2); /* more entries than there are */
                if (how == 5)
                        memset(d.b.p + d.b.n - 10, 0x7f, 4); /* a directory longer than the file */
                assert_err(index_of(ARCHIVE_ZIP, &d), want);
                buf_fini(&d.b);
        }
}

/* ---- TAR ---- */

/* A pax header with one record "KEY=VALUE", then a plain member of ten bytes. */
static void pax_member(struct buf *b, char type, const char *pair)
{
        char text[512] = { 0 }, size[12];
        int n = snprintf(text, sizeof(text), "%02zu %s\n", strlen(pair) + 4, pair);

        snprintf(size, sizeof(size), "%011o", (unsigned)n);
        add_header(b, type, size, "pax");
        buf_add(b, text, sizeof(text));
        add_header(b, '0', "00000000012", "m");
        buf_add(b, text, sizeof(text));
}

static void test_pax(void **state)
{
        static const struct {
                char type;
                const char *pair;
                enum err_code want;
        } cases[] = {
                { 'x', "size=9223372036854775807", ERR_CORRUPT },
                { 'x', "size=-1", ERR_CORRUPT },
                { 'x', "size=4096", ERR_CORRUPT }, /* more than there is */
                { 'g', "size=0", ERR_UNSUPPORTED },
                { 'g', "path=all", ERR_UNSUPPORTED },
                { 'x', "GNU.sparse.map=0,10,5,0", ERR_CORRUPT }, /* parts overlap */
                { 'x', "GNU.sparse.map=0,11", ERR_CORRUPT },
                { 'x', "comment=fine", ERR_NONE },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
                struct disk d = { 0 };
                struct err *e;

                pax_member(&d.b, cases[i].type, cases[i].pair);
                e = index_of(ARCHIVE_TAR, &d);
                if (err_code(e) != cases[i].want)
                        fail_msg("%s: %s", cases[i].pair, err_code_name(err_code(e)));
                err_free(e);
                buf_fini(&d.b);
        }
}

/* A file of 8 EiB out of nothing, which is listed and never read; a header of gigabytes; names
 * without end. */
static void test_sizes(void **state)
{
        struct disk d = { 0 };
        char map[512] = "1\n9223372036854775000\n0\n";

        (void)state;
        char text[512] = { 0 };
        int n = snprintf(text, sizeof(text), "22 GNU.sparse.major=1\n43 GNU.sparse.realsize=9223372036854775000\n");
        char size[12];
        snprintf(size, sizeof(size), "%011o", (unsigned)n);
        add_header(&d.b, 'x', size, "pax");
        buf_add(&d.b, text, sizeof(text));
        add_header(&d.b, '0', "00000001000", "m");
        buf_add(&d.b, map, sizeof(map));
        AUTO_ARCHIVE_INDEX struct archive_index *ix = NULL;
        AUTO_ARCHIVE_READER struct archive_reader *r = NULL;
        struct archive_source src = source_of(&d);
        struct archive_member m;
        size_t got;
        bool end;
        assert_ok(archive_index_build(ARCHIVE_TAR, &src, &ix));
        assert_err(archive_index_check(ix, 0), ERR_TOO_LARGE);
        assert_err(archive_index_open(ix, 0, &src, &r), ERR_TOO_LARGE);
        assert_ok(archive_reader_new(ARCHIVE_TAR, &src, &r));
        assert_ok(archive_reader_next(r, &m, &end));
        assert_err(archive_reader_read(r, text, sizeof(text), &got), ERR_TOO_LARGE);

        buf_clear(&d.b);
        add_header(&d.b, 'L', "77777777777", "././@LongLink");
        assert_err(index_of(ARCHIVE_TAR, &d), ERR_TOO_LARGE);

        buf_clear(&d.b);
        for (int i = 0; i < 3000; i++) {
                add_header(&d.b, 'L', "00000000004", "././@LongLink");
                buf_add(&d.b, map, sizeof(map));
        }
        assert_err(index_of(ARCHIVE_TAR, &d), ERR_TOO_LARGE);
        buf_fini(&d.b);
}

/* Links and devices are no members, wherever they point, and bring no data with them. */
static void test_links(void **state)
{
        struct disk d = { 0 };
        AUTO_ARCHIVE_INDEX struct archive_index *ix = NULL;

        (void)state;
        for (const char *type = "123456"; *type != '\0'; type++)
                add_header(&d.b, *type, "00000001000", "../../etc/passwd");
        add_header(&d.b, '0', "00000000000", "../m");
        struct archive_source src = source_of(&d);
        assert_ok(archive_index_build(ARCHIVE_TAR, &src, &ix));
        assert_int_equal(archive_index_count(ix), 1);
        struct archive_member m;
        archive_index_member(ix, 0, &m);
        assert_true(str_eq(m.name, STR("../m")) && m.size == 0);
        buf_fini(&d.b);
}

/* Releases up to 0.7.0 left the flags at 0, and verified neither the end of a TAR nor its checksum. */
static void test_unverified_index(void **state)
{
        (void)state;
        for (enum archive_format f = ARCHIVE_TAR; f <= ARCHIVE_ZIP; f++) {
                AUTO_ARCHIVE_INDEX struct archive_index *ix = NULL, *old = NULL;
                struct disk d = { 0 };

                two_members(f, &d);
                struct archive_source src = source_of(&d);
                assert_ok(archive_index_build(f, &src, &ix));
                assert_true(archive_index_is_current(ix));
                size_t n = archive_index_bytes(ix).n;
                char *p = str_dup(archive_index_bytes(ix));
                memset(p + 28, 0, 4);
                uint64_t sum = hash_xxh64(p, n - 8, 0);
                memcpy(p + n - 8, &sum, 8);
                assert_ok(archive_index_load(p, n, &old));
                assert_int_equal(archive_index_is_current(old), f == ARCHIVE_ZIP);
                buf_fini(&d.b);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_zip), cmocka_unit_test(test_pax), cmocka_unit_test(test_sizes), cmocka_unit_test(test_links),
                                            cmocka_unit_test(test_unverified_index) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
