/* Passwords: what was kept is known again, what was not made here is of nobody. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>
#include <openssl/evp.h>

#include "base/hash.h"
#include "base/test_assert.h"
#include "os/password.h"

static void test_again(void **state)
{
        (void)state;
        char first[PASSWORD_TEXT_MAX], second[PASSWORD_TEXT_MAX];
        assert_ok(password_hash(STR("correct horse"), first));
        assert_ok(password_hash(STR("correct horse"), second));
        assert_string_not_equal(first, second); /* each has its salt */
        assert_true(password_check(STR("correct horse"), str_of(first)));
        assert_true(password_check(STR("correct horse"), str_of(second)));
        assert_false(password_check(STR("correct horse "), str_of(first)));
        assert_false(password_check(STR(""), str_of(first)));
        assert_true(str_starts(str_of(first), STR("$scrypt$ln=15,r=8,p=1$")));
        password_unusable(first);
        password_unusable(second);
        assert_string_not_equal(first, second);
        assert_false(password_check(STR(""), str_of(first)));
}

/* RFC 7914 has N = 16384, r = 8, p = 1 for "pleaseletmein" with another length of salt; this one
 * was made by Python's hashlib.scrypt. */
static void test_elsewhere(void **state)
{
        (void)state;
        static const char text[] = "$scrypt$ln=10,r=8,p=1$"
                                   "000102030405060708090a0b0c0d0e0f$c748c7505929341889570635021b87ecdbb2c559646ab1675e344d869d41fde5";
        assert_true(password_check(STR("pleaseletmein"), STR(text)));
        assert_false(password_check(STR("pleaseletmeIn"), STR(text)));
}

static void test_none(void **state)
{
        (void)state;
        char text[PASSWORD_TEXT_MAX];
        static const char *const bad[] = {
                "", "secret", "$scrypt$", "$scrypt$ln=15,r=8,p=1$$", "$2b$10$abcdefghijklmnopqrstuv",
                "$scrypt$ln=63,r=8,p=1$000102030405060708090a0b0c0d0e0f$00",
        };
        assert_err(password_hash(STR(""), text), ERR_INVALID);
        for (size_t i = 0; i < ARRAY_LEN(bad); i++)
                assert_false(password_check(STR("secret"), str_of(bad[i])));
}

/* FIPS mode has neither scrypt nor MD5. Only passwords may depend on that. */
static void test_fips_mode(void **state)
{
        (void)state;
        char text[PASSWORD_TEXT_MAX], message[300], whole[CKSUM_HEX_MAX], streamed[CKSUM_HEX_MAX];
        assert_int_equal(EVP_set_default_properties(NULL, "fips=yes"), 1);
        AUTO_ERR struct err *e = password_hash(STR("secret"), text);
        assert_int_equal(err_code(e), ERR_UNSUPPORTED);
        assert_non_null(strstr(err_text(e, message, sizeof(message)), "FIPS"));

        struct cksum_ctx *md5 = cksum_new(CKSUM_MD5);
        assert_non_null(md5);
        cksum_update(md5, "abc", 3);
        cksum_final(md5, streamed);
        cksum_free(md5);
        cksum_of(CKSUM_MD5, "abc", 3, whole);
        assert_string_equal(streamed, "900150983cd24fb0d6963f7d28e17f72");
        assert_string_equal(whole, streamed);
        assert_int_equal(EVP_set_default_properties(NULL, ""), 1);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_again),
                cmocka_unit_test(test_elsewhere),
                cmocka_unit_test(test_none),
                cmocka_unit_test(test_fips_mode),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
