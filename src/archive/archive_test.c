/* Members that go into an archive come out of it: in order, by name, from any cut-off or damaged archive an error and never other bytes. Archives of other tools are read
 * in tests/archive. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "archive/test_disk.h"
#include "base/hash.h"

enum { MEMBERS = 500 };

static const enum archive_format formats[] = { ARCHIVE_TAR, ARCHIVE_TGZ, ARCHIVE_TLZ4, ARCHIVE_ZIP };

/* Member i: its name and its bytes, half of them hard to pack. */
static size_t member_size(unsigned i)
{
        return i % 7 == 0 ? 0 : i % 50 == 1 ? 3000000 / (i + 1) * 2 : (i * 7919u) % 20000u;
}

static struct str member_name(unsigned i, char buf[static 512])
{
        if (i % 11 == 3) /* too long for ustar */
                return (struct str){ buf, (size_t)snprintf(buf, 512, "%0250u/é/%0200u", i, i) };
        if (i % 11 == 4) /* fits when split */
                return (struct str){ buf, (size_t)snprintf(buf, 512, "%0120u/%u.jpg", i, i) };
        return (struct str){ buf, (size_t)snprintf(buf, 512, "dir %u/%u.jpg", i % 10, i) };
}

static void member_bytes(unsigned i, char *p, size_t n)
{
        uint32_t x = i * 2654435761u + 1;

        for (size_t k = 0; k < n; k++) {
                x = x * 1103515245u + 12345u;
                p[k] = (char)(i % 2 ? x >> 16 : 'a' + k / 97 % 26);
        }
}

static void write_all(enum archive_format f, struct disk *d, unsigned n)
{
        AUTO_ARCHIVE_WRITER struct archive_writer *w = NULL;

        assert_ok(archive_writer_new(f, disk_write, d, &w));
        for (unsigned i = 0; i < n; i++) {
                size_t size = member_size(i), half = size / 2;
                AUTO_FREE char *p = malloc(size + 1);
                char name[512];

                member_bytes(i, p, size);
                assert_ok(archive_writer_member(w, member_name(i, name), size, 0600, 1000000000 + i * 2));
                assert_ok(archive_writer_write(w, p, half));
                assert_ok(archive_writer_write(w, p + half, size - half));
        }
        assert_ok(archive_writer_finish(w));
}

static void check_bytes(struct archive_reader *r, unsigned i)
{
        size_t size = member_size(i), at = 0, n;
        AUTO_FREE char *want = malloc(size + 1);
        AUTO_FREE char *got = malloc(size + 1);

        member_bytes(i, want, size);
        do {
                assert_ok(archive_reader_read(r, got + at, size + 1 - at, &n));
                at += n;
        } while (n > 0);
        assert_int_equal(at, size);
        assert_memory_equal(got, want, size);
}

static void test_in_order(void **state)
{
        (void)state;
        for (size_t f = 0; f < ARRAY_LEN(formats); f++) {
                struct disk d = { 0 };
                AUTO_ARCHIVE_READER struct archive_reader *r = NULL;
                struct archive_member m;
                bool end;

                write_all(formats[f], &d, MEMBERS);
                assert_int_equal(archive_format_of_magic(d.b.p, d.b.n), formats[f]);
                struct archive_source src = source_of(&d);
                assert_ok(archive_reader_new(formats[f], &src, &r));
                for (unsigned i = 0; i < MEMBERS; i++) {
                        char name[512];

                        assert_ok(archive_reader_next(r, &m, &end));
                        assert_false(end);
                        assert_true(str_eq(m.name, member_name(i, name)));
                        assert_int_equal(m.size, member_size(i));
                        assert_int_equal(m.mode, 0600);
                        assert_int_equal(m.mtime_s, 1000000000 + i * 2);
                        if (i % 3 != 1) /* others are passed over */
                                check_bytes(r, i);
                }
                assert_ok(archive_reader_next(r, &m, &end));
                assert_true(end);
                buf_fini(&d.b);
        }
}

/* One reader goes from member to member, also back, and is done with some before their end; in order all of it is read about once. */
static void test_moved(void **state)
{
        (void)state;
        for (size_t f = 0; f < ARRAY_LEN(formats); f++) {
                struct disk d = { 0 };
                AUTO_ARCHIVE_INDEX struct archive_index *ix = NULL;
                AUTO_ARCHIVE_READER struct archive_reader *r = NULL;

                write_all(formats[f], &d, MEMBERS);
                struct archive_source src = source_of(&d);
                assert_ok(archive_index_build(formats[f], &src, &ix));
                d.bytes = 0;
                assert_ok(archive_index_open(ix, 0, &src, &r));
                for (unsigned i = 0; i < MEMBERS; i++) {
                        assert_ok(archive_index_move(r, i));
                        check_bytes(r, i);
                }
                assert_true(d.bytes <= d.b.n + 64 * 1024);
                for (unsigned i = 0, at = 5; i < 60; i++, at = (at * 7 + 3) % MEMBERS) {
                        char some[100];
                        size_t n;

                        assert_ok(archive_index_move(r, at));
                        if (i % 3 == 0)
                                assert_ok(archive_reader_read(r, some, sizeof(some), &n));
                        else
                                check_bytes(r, at);
                }
                buf_fini(&d.b);
        }
}

/* Only a local source is read through for the checksums of larger members. */
static void test_local_checksums(void **state)
{
        static const size_t sizes[] = { 65537, 512 * 1024, 512 * 1024 + 1 };
        struct disk d = { 0 };
        AUTO_ARCHIVE_INDEX struct archive_index *ix = NULL;

        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
                archive_tar_head(&d.b, STR("member"), sizes[i], 0, 0);
                for (size_t k = 0; k < sizes[i] + -sizes[i] % 512; k++)
                        buf_addc(&d.b, (char)(k % 251));
        }
        for (size_t k = 0; k < 1024; k++)
                buf_addc(&d.b, 0);
        struct archive_source src = source_of(&d);
        assert_ok(archive_index_build_local(ARCHIVE_TAR, &src, &ix));
        for (uint32_t i = 0; i < ARRAY_LEN(sizes); i++) {
                struct archive_member m;
                uint32_t crc;

                archive_index_member(ix, i, &m);
                assert_int_equal(archive_index_checksum(ix, i, &crc), i < 2);
                assert_true(i == 2 || crc == hash_crc32c(0, d.b.p + m.offset, m.size));
        }
        buf_fini(&d.b);
}

/* One member costs one read where it lies plain, a bounded part of the archive where it is packed. */
static void test_by_index(void **state)
{
        (void)state;
        for (size_t f = 0; f < ARRAY_LEN(formats); f++) {
                struct disk d = { 0 };
                AUTO_ARCHIVE_INDEX struct archive_index *ix = NULL;

                write_all(formats[f], &d, MEMBERS);
                struct archive_source src = source_of(&d);
                assert_ok(archive_index_build(formats[f], &src, &ix));
                assert_int_equal(archive_index_count(ix), MEMBERS);
                for (unsigned i = MEMBERS; i-- > 0;) {
                        AUTO_ARCHIVE_READER struct archive_reader *r = NULL;
                        struct archive_member m;
                        char name[512];
                        uint32_t at;

                        assert_true(archive_index_find(ix, member_name(i, name), &at));
                        assert_int_equal(at, i);
                        archive_index_member(ix, at, &m);
                        uint32_t crc;
                        bool summed = archive_index_checksum(ix, at, &crc);
                        assert_int_equal(summed, formats[f] == ARCHIVE_TAR && m.size > 0 && m.size <= 65536);
                        assert_true(!summed || crc == hash_crc32c(0, d.b.p + m.offset, m.size));
                        d.reads = d.bytes = 0;
                        assert_ok(archive_index_open(ix, at, &src, &r));
                        check_bytes(r, i);
                        if (formats[f] == ARCHIVE_TAR || formats[f] == ARCHIVE_ZIP)
                                assert_true(d.bytes <= m.size + m.size / 512 && (m.size > 65536 || d.reads <= 1));
                        else
                                assert_true(d.bytes <= m.size + 600 * 1024);
                        if (m.plain)
                                assert_int_equal(d.bytes, m.size);
                }
                uint32_t none;
                assert_false(archive_index_find(ix, STR("no such"), &none));
                buf_fini(&d.b);
        }
}

static void test_index_is_kept(void **state)
{
        struct disk d = { 0 };
        AUTO_ARCHIVE_INDEX struct archive_index *ix = NULL, *back = NULL;
        struct str bytes;
        char *copy;

        (void)state;
        write_all(ARCHIVE_TLZ4, &d, 50);
        struct archive_source src = source_of(&d);
        assert_ok(archive_index_build(ARCHIVE_TLZ4, &src, &ix));
        bytes = archive_index_bytes(ix);
        assert_ok(archive_index_load(str_dup(bytes), bytes.n, &back));
        assert_int_equal(archive_index_count(back), 50);
        for (size_t i = 0; i < bytes.n; i += 97) { /* any damage is seen */
                copy = str_dup(bytes);
                copy[i] ^= 1;
                assert_err(archive_index_load(copy, bytes.n, &back), ERR_CORRUPT);
        }
        assert_err(archive_index_load(str_dup(bytes), bytes.n / 2, &back), ERR_CORRUPT);
        buf_fini(&d.b);
}

/* What was there stays, whoever made the archive; the new member is the last. */
static void test_continued(void **state)
{
        (void)state;
        for (size_t f = 0; f < ARRAY_LEN(formats); f++) {
                struct disk d = { 0 };

                write_all(formats[f], &d, 20);
                for (unsigned i = 20; i < 25; i++) {
                        struct disk next = { 0 };
                        struct archive_source src = source_of(&d);
                        AUTO_ARCHIVE_WRITER struct archive_writer *w = NULL;
                        size_t size = member_size(i);
                        AUTO_FREE char *p = malloc(size + 1);
                        char name[512];
                        uint64_t keep;

                        member_bytes(i, p, size);
                        assert_ok(archive_writer_continue(formats[f], &src, disk_write, &next, &keep, &w));
                        assert_ok(archive_writer_member(w, member_name(i, name), size, 0600, 0));
                        assert_ok(archive_writer_write(w, p, size));
                        assert_ok(archive_writer_finish(w));
                        d.b.n = keep;
                        buf_adds(&d.b, buf_str(&next.b));
                        buf_fini(&next.b);
                }
                AUTO_ARCHIVE_READER struct archive_reader *r = NULL;
                struct archive_source src = source_of(&d);
                struct archive_member m;
                bool end;
                assert_ok(archive_reader_new(formats[f], &src, &r));
                for (unsigned i = 0; i < 25; i++) {
                        assert_ok(archive_reader_next(r, &m, &end));
                        assert_false(end);
                        check_bytes(r, i);
                }
                assert_ok(archive_reader_next(r, &m, &end));
                assert_true(end);
                buf_fini(&d.b);
        }
}

static void test_last_of_a_name(void **state)
{
        (void)state;
        for (size_t f = 0; f < ARRAY_LEN(formats); f++) {
                struct disk d = { 0 };
                AUTO_ARCHIVE_INDEX struct archive_index *ix = NULL;
                AUTO_ARCHIVE_WRITER struct archive_writer *w = NULL;
                uint32_t at;

                assert_ok(archive_writer_new(formats[f], disk_write, &d, &w));
                for (int i = 0; i < 3; i++) {
                        assert_ok(archive_writer_member(w, i == 1 ? STR("./b") : STR("a"), 1, 0, 0));
                        assert_ok(archive_writer_write(w, "x", 1));
                }
                assert_ok(archive_writer_finish(w));
                struct archive_source src = source_of(&d);
                assert_ok(archive_index_build(formats[f], &src, &ix));
                assert_true(archive_index_find(ix, STR("a"), &at) && at == 2);
                assert_true(archive_index_find(ix, STR("b"), &at) && at == 1);
                assert_true(archive_index_find(ix, STR("/b"), &at) && at == 1);
                assert_false(archive_index_find(ix, STR("../b"), &at));
                buf_fini(&d.b);
        }
}

/* Reads all there is; the bytes of members that were complete. */
static struct err *read_through(enum archive_format f, struct disk *d, unsigned *ret_members)
{
        AUTO_ARCHIVE_READER struct archive_reader *r = NULL;
        struct archive_source src = source_of(d);
        char p[4096];

        *ret_members = 0;
        TRY(archive_reader_new(f, &src, &r));
        for (;;) {
                struct archive_member m;
                bool end;
                size_t n;

                TRY(archive_reader_next(r, &m, &end));
                if (end)
                        return NULL;
                do
                        TRY(archive_reader_read(r, p, sizeof(p), &n));
                while (n > 0);
                ++*ret_members;
        }
}

static void test_cut_off(void **state)
{
        (void)state;
        for (size_t f = 0; f < ARRAY_LEN(formats); f++) {
                struct disk d = { 0 };
                unsigned members;
                size_t whole;

                write_all(formats[f], &d, 30);
                whole = d.b.n;
                for (size_t n = 0; n < whole; n += 1 + whole / 301) {
                        d.b.n = n;
                        struct err *e = read_through(formats[f], &d, &members);
                        /* A TAR may end between members without a word, as one of tar's own that lost its zeros. */
                        assert_true(e || (formats[f] != ARCHIVE_ZIP && members <= 30));
                        if (!e && n < whole / 2)
                                assert_true(members < 30);
                        err_free(e);
                }
                d.b.n = whole;
                assert_ok(read_through(formats[f], &d, &members));
                assert_int_equal(members, 30);
                buf_fini(&d.b);
        }
}

static void test_writer_refuses(void **state)
{
        struct disk d = { 0 };
        AUTO_ARCHIVE_WRITER struct archive_writer *w = NULL;

        (void)state;
        assert_ok(archive_writer_new(ARCHIVE_TAR, disk_write, &d, &w));
        assert_err(archive_writer_member(w, STR(""), 1, 0, 0), ERR_INVALID);
        assert_err(archive_writer_member(w, STR("a\0b"), 1, 0, 0), ERR_INVALID);
        assert_ok(archive_writer_member(w, STR("a"), 2, 0, 0));
        assert_err(archive_writer_write(w, "xyz", 3), ERR_INVALID);
        assert_ok(archive_writer_write(w, "x", 1));
        assert_err(archive_writer_finish(w), ERR_INVALID);
        buf_fini(&d.b);
}

static void test_formats_by_name(void **state)
{
        (void)state;
        assert_int_equal(archive_format_of_name(STR("a/b.tar.gz")), ARCHIVE_TGZ);
        assert_int_equal(archive_format_of_name(STR("b.tar.lz4")), ARCHIVE_TLZ4);
        assert_int_equal(archive_format_of_name(STR("b.gz")), ARCHIVE_NONE);
        assert_int_equal(archive_format_of_mime(STR("application/zip")), ARCHIVE_ZIP);
        assert_int_equal(archive_format_of_mime(STR("tar")), ARCHIVE_TAR);
        assert_int_equal(archive_format_of_mime(STR("application/x-tar")), ARCHIVE_TAR);
        assert_int_equal(archive_format_of_mime(STR("image/png")), ARCHIVE_NONE);
        assert_int_equal(archive_format_of_magic("", 0), ARCHIVE_NONE);
        assert_int_equal(archive_format_of_name(STR("SHARD.TAR.GZ")), ARCHIVE_TGZ);
        assert_string_equal(archive_foreign_format("BZh91AY", 7), "bzip2");
        assert_null(archive_foreign_format("BZ", 2));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_in_order),       cmocka_unit_test(test_by_index),
                cmocka_unit_test(test_local_checksums), cmocka_unit_test(test_moved), cmocka_unit_test(test_index_is_kept),
                cmocka_unit_test(test_last_of_a_name), cmocka_unit_test(test_cut_off),  cmocka_unit_test(test_writer_refuses),
                cmocka_unit_test(test_formats_by_name), cmocka_unit_test(test_continued),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
