/* AWS's and Oracle's settings files, as editors and shells save them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "backend/aws/aws.h"
#include "backend/oci/oci.h"
#include "base/test_assert.h"

static void check_aws(struct str text, struct str token)
{
        struct profiles p = { .n = 0 };
        arena_init(&p.arena, 1024, 0);
        assert_ok(profiles_read(&p, text));
        const struct profile *found = profiles_find(&p, STR("DEFAULT"));
        assert_non_null(found);
        assert_true(str_eq(found->session_token, token));
        assert_true(str_eq(found->addressing, STR("path")));
        arena_fini(&p.arena);
}

static void check_oci(struct str text)
{
        AUTO_ARENA struct arena a;
        struct oci_settings s;
        arena_init(&a, 1024, 0);
        assert_ok(oci_settings_read(text, STR("OTHER"), &a, &s));
        assert_true(str_eq(s.user, STR("own")));
        assert_true(str_eq(s.fingerprint, STR("a1:b2")));
        assert_int_equal(s.tenancy.n, 0);
}

static void test_byte_order_marks_and_long_lines(void **state)
{
        AUTO_BUF struct buf token = BUF_INIT;
        AUTO_BUF struct buf marked = BUF_INIT;
        AUTO_BUF struct buf utf16 = BUF_INIT;
        (void)state;
        for (unsigned i = 0; i < 2000; i++)
                buf_adds(&token, STR("t0k="));
        buf_printf(&marked,
                   "\xef\xbb\xbf[OTHER]\r\nuser=own\r\n[DEFAULT]\r\nuser=usual\r\nfingerprint=a1:"
                   "b2\r\n"
                   "aws_session_token = " STR_FMT "\r\ns3 =\r\n  addressing_style = path\r\n"
                   "[THIRD]\r\ntenancy=t\r\n",
                   STR_ARG(buf_str(&token)));
        struct str plain = str_skip(buf_str(&marked), 3);
        buf_adds(&utf16, STR("\xff\xfe"));
        for (size_t i = 0; i < plain.n; i++) {
                buf_addc(&utf16, plain.p[i]);
                buf_addc(&utf16, '\0');
        }
        const struct str forms[] = { plain, buf_str(&marked), buf_str(&utf16) };
        for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
                check_aws(forms[i], buf_str(&token));
                check_oci(forms[i]);
        }
}

static void test_a_bad_line_is_named(void **state)
{
        AUTO_ARENA struct arena a;
        struct oci_settings s;
        char text[256];
        (void)state;
        arena_init(&a, 1024, 0);
        AUTO_ERR struct err *e =
                oci_settings_read(STR("[DEFAULT]\n\nuser u\n"), STR("DEFAULT"), &a, &s);
        assert_int_equal(err_code(e), ERR_MALFORMED);
        assert_non_null(strstr(err_text(e, text, sizeof(text)), "line 3"));
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_byte_order_marks_and_long_lines),
                                            cmocka_unit_test(test_a_bad_line_is_named) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
