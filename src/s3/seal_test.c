/* Streams open as they were, range by range; whatever is changed, cut off or moved does not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/test_assert.h"
#include "os/gcm.h"
#include "s3/seal.h"

[[gnu::nonstring]] static const unsigned char key[S3_SEAL_KEY] = "a key of thirty-two bytes, 01234";

static struct err *keep(void *b, const void *p, size_t n)
{
        buf_add(b, p, n);
        return buf_err(b);
}

/* Seals n bytes, written in pieces of `step`. */
static void seal(size_t n, size_t step, struct buf *plain, struct buf *sealed)
{
        struct s3_sealer *s;
        for (size_t i = 0; i < n; i++)
                buf_addc(plain, (char)(i * 7 + i / 251));
        assert_ok(s3_sealer_new(key, keep, sealed, &s));
        for (size_t at = 0; at < n; at += step)
                assert_ok(s3_sealer_write(s, plain->p + at, MIN(step, n - at)));
        assert_ok(s3_sealer_end(s));
        s3_sealer_free(s);
}

/* Opens a whole stream; false when a segment does not open or differs. */
static bool opens(const struct buf *sealed, const struct buf *plain)
{
        unsigned char one[S3_SEAL_SEGMENT + S3_SEAL_TAG];
        size_t at = S3_SEAL_SALT, got = 0;
        for (uint64_t i = 0; at < sealed->n; i++) {
                size_t n = MIN(sizeof(one), sealed->n - at);
                memcpy(one, sealed->p + at, n);
                at += n;
                struct gcm *stream;
                assert_ok(s3_seal_cipher(key, (const unsigned char *)sealed->p, &stream));
                struct err *e = s3_seal_open(stream, i, at == sealed->n, one, n, one);
                gcm_free(stream);
                bool ok = e == NULL;
                err_free(e);
                if (!ok || got + n - S3_SEAL_TAG > plain->n || (n > S3_SEAL_TAG && memcmp(one, plain->p + got, n - S3_SEAL_TAG) != 0))
                        return false;
                got += n - S3_SEAL_TAG;
        }
        return got == plain->n;
}

static void sizes(void **state)
{
        (void)state;
        static const size_t each[] = { 0, 1, 65535, 65536, 65537, 131072, 200000 };
        for (size_t i = 0; i < ARRAY_LEN(each); i++) {
                AUTO_BUF struct buf plain = BUF_INIT, sealed = BUF_INIT;
                uint64_t back;
                seal(each[i], 1000 + each[i] / 3, &plain, &sealed);
                assert_int_equal(sealed.n, s3_sealed_size(each[i]));
                assert_true(s3_plain_size(sealed.n, &back));
                assert_int_equal(back, each[i]);
                assert_true(opens(&sealed, &plain));
        }
        uint64_t none;
        assert_false(s3_plain_size(0, &none));
        assert_false(s3_plain_size(S3_SEAL_SALT + S3_SEAL_TAG - 1, &none));
        assert_false(s3_plain_size(S3_SEAL_SALT + S3_SEAL_SEGMENT + S3_SEAL_TAG + 5, &none));
}

static void what_is_changed_does_not_open(void **state)
{
        (void)state;
        AUTO_BUF struct buf plain = BUF_INIT, sealed = BUF_INIT;
        const size_t whole = S3_SEAL_SEGMENT + S3_SEAL_TAG;
        seal(3 * S3_SEAL_SEGMENT, 4096, &plain, &sealed);
        static const size_t places[] = { 0, 31, 32, 70000, 196607 };
        for (size_t i = 0; i < ARRAY_LEN(places); i++) {
                sealed.p[places[i]] ^= 1;
                assert_false(opens(&sealed, &plain));
                sealed.p[places[i]] ^= 1;
        }
        assert_true(opens(&sealed, &plain));
        sealed.n -= whole; /* cut off between two segments */
        plain.n -= S3_SEAL_SEGMENT;
        assert_false(opens(&sealed, &plain));
        sealed.n += whole;
        plain.n += S3_SEAL_SEGMENT;
        char *first = sealed.p + S3_SEAL_SALT; /* two segments change places */
        for (size_t i = 0; i < whole; i++) {
                char c = first[i];
                first[i] = first[whole + i];
                first[whole + i] = c;
        }
        assert_false(opens(&sealed, &plain));
}

static void streams_differ(void **state)
{
        (void)state;
        AUTO_BUF struct buf plain = BUF_INIT, a = BUF_INIT, again = BUF_INIT, b = BUF_INIT;
        seal(100, 100, &plain, &a);
        seal(100, 100, &again, &b);
        assert_memory_not_equal(a.p + S3_SEAL_SALT, b.p + S3_SEAL_SALT, 100);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(sizes), cmocka_unit_test(what_is_changed_does_not_open), cmocka_unit_test(streams_differ) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
