/* Tests of plaintext.c: random ranges of objects with random parts, and modified ciphertext. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#include "flow/crypt/plaintext.h"
#include "os/gcm.h"

static const unsigned char key[S3_SEAL_KEY] = { 7 };
static uint64_t seed;

static size_t below(size_t n)
{
        return (size_t)(hash_mix(++seed) % n);
}

struct object {
        struct buf plain, stored, parts;
        uint64_t next; /* where the last read of ciphertext ended */
        uint64_t lowest; /* offset of all reads */
        unsigned seeks;
};

static struct err *to_buf(void *b, const void *p, size_t n)
{
        buf_add(b, p, n);
        return buf_err(b);
}

static struct err *read_stored(void *arg, uint64_t offset, void *p, size_t n)
{
        struct object *o = arg;
        assert_true(offset + n <= o->stored.n);
        memcpy(p, o->stored.p + offset, n);
        o->seeks += offset != o->next;
        o->next = offset + n;
        o->lowest = MIN(o->lowest, offset);
        return NULL;
}

static void add_parts(struct object *o, unsigned count, size_t size)
{
        for (unsigned i = 0; i < count; i++) {
                struct s3_sealer *s;
                char *p = buf_reserve(&o->plain, size + 1);
                memset(p, 0, size);
                assert_null(aes_ctr(key, o->plain.n, p, size, p));
                o->plain.n += size;
                assert_null(s3_sealer_new(key, to_buf, &o->stored, &s));
                assert_null(s3_sealer_write(s, p, size));
                assert_null(s3_sealer_end(s));
                s3_sealer_free(s);
        }
        flow_parts_text_add(&o->parts, count, size);
}

static struct decryptor *open_object(struct object *o)
{
        struct ciphertext from = { .read = read_stored, .arg = o, .size = o->plain.n, .parts = buf_str(&o->parts) };
        struct decryptor *d;
        assert_null(flow_decryptor_new(key, &from, &d));
        return d;
}

static void end(struct object *o, struct decryptor *d)
{
        flow_decryptor_free(d);
        buf_fini(&o->plain);
        buf_fini(&o->stored);
        buf_fini(&o->parts);
}

static void test_any_range(void **state)
{
        static const size_t sizes[] = { 0, 1, 100, S3_SEAL_SEGMENT - 1, S3_SEAL_SEGMENT, S3_SEAL_SEGMENT + 1, 9 * S3_SEAL_SEGMENT + 5 };
        (void)state;
        for (unsigned round = 0; round < 30; round++) {
                struct object o = { .seeks = 0 };
                for (size_t runs = 1 + below(4); runs > 0; runs--)
                        add_parts(&o, 1 + (unsigned)below(3), sizes[below(ARRAY_LEN(sizes))]);
                struct decryptor *d = open_object(&o);
                AUTO_FREE char *got = malloc(o.plain.n + 1);
                for (unsigned i = 0; i < 20; i++) {
                        size_t at = below(o.plain.n + 1), n = below(MIN(o.plain.n - at, i % 2 ? (size_t)300 : SIZE_MAX - 1) + 1);
                        uint64_t first = 0, length = 0;
                        if (n > 0 && i % 3 == 0)
                                assert_null(flow_decryptor_select(d, at, n, &first, &length));
                        o.lowest = UINT64_MAX;
                        assert_null(flow_decryptor_read(d, at, got, n));
                        assert_true(length == 0 || (o.lowest == first && o.next == first + length));
                        assert_true(n == 0 || memcmp(got, o.plain.p + at, n) == 0);
                }
                assert_int_equal(err_code(flow_decryptor_read(d, o.plain.n, got, 1)), ERR_RANGE);
                end(&o, d);
        }
}

/* The stored bytes may be a stream from another node, where a seek costs a new request. */
static void test_reading_in_order_never_seeks(void **state)
{
        struct object o = { .seeks = 0 };
        (void)state;
        add_parts(&o, 2, 3 * S3_SEAL_SEGMENT + 9);
        add_parts(&o, 1, 77);
        struct decryptor *d = open_object(&o);
        static char got[100000];
        for (size_t at = 0, n; at < o.plain.n; at += n) {
                n = 1 + below(MIN(sizeof(got), o.plain.n - at));
                assert_null(flow_decryptor_read(d, at, got, n));
                assert_memory_equal(got, o.plain.p + at, n);
        }
        assert_int_equal(o.seeks, 0);
        end(&o, d);
}

static void test_any_modified_byte_is_found(void **state)
{
        (void)state;
        for (unsigned round = 0; round < 30; round++) {
                struct object o = { .seeks = 0 };
                add_parts(&o, 2, round % 2 ? 10 : 2 * S3_SEAL_SEGMENT + 10);
                o.stored.p[below(o.stored.n)] ^= 1;
                struct decryptor *d = open_object(&o);
                AUTO_FREE char *got = malloc(o.plain.n);
                AUTO_ERR struct err *e = flow_decryptor_read(d, 0, got, o.plain.n);
                assert_int_equal(err_code(e), ERR_CORRUPT);
                end(&o, d);
        }
}

static void test_plain_meta(void **state)
{
        AUTO_BUF struct buf custom = BUF_INIT;
        (void)state;
        buf_add_lstr(&custom, STR(CUSTOM_SEALED));
        buf_add_lstr(&custom, STR("S key"));
        struct obj_meta stored = { .size = 65601, .cksum_type = CKSUM_MD5, .cksum = STR("00"), .custom = buf_str(&custom) };
        struct obj_meta plain = flow_plain_meta(&stored);
        assert_true(plain.size == 65537 && plain.cksum_type == CKSUM_NONE && plain.cksum.n == 0);
        assert_int_equal(flow_plain_meta(&plain).size, 65537);
        buf_add_lstr(&custom, STR(CUSTOM_PLAIN_CKSUM));
        buf_add_lstr(&custom, STR("crc32c 0a0b0c0d"));
        stored.custom = buf_str(&custom);
        plain = flow_plain_meta(&stored);
        assert_true(plain.cksum_type == CKSUM_CRC32C && str_eq(plain.cksum, STR("0a0b0c0d")));
}

static void test_counter_mode_at_any_offset(void **state)
{
        char whole[200] = { 0 };
        (void)state;
        assert_null(aes_ctr(key, 0, whole, sizeof(whole), whole));
        for (size_t at = 0; at < 100; at++) {
                char piece[37] = { 0 };
                assert_null(aes_ctr(key, at, piece, sizeof(piece), piece));
                assert_memory_equal(piece, whole + at, sizeof(piece));
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_any_range), cmocka_unit_test(test_reading_in_order_never_seeks),
                cmocka_unit_test(test_any_modified_byte_is_found), cmocka_unit_test(test_plain_meta),
                cmocka_unit_test(test_counter_mode_at_any_offset),
        };
        if (getenv("SEED") != NULL && str_u64(str_of(getenv("SEED")), &seed))
                printf("seed %lu\n", (unsigned long)seed);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
