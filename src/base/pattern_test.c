/* base/pattern_test.c: wildcards. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "base/pattern.h"

static void test_patterns(void **state)
{
        static const struct {
                const char *pattern, *name;
                bool fits;
        } rows[] = {
                { "", "", true },
                { "*", "", true },
                { "*.jpg", "1.jpg", true },
                { "*.jpg", "a/1.jpg", false },
                { "**.jpg", "a/b/1.jpg", true },
                { "a/*/c", "a/b/c", true },
                { "a/*/c", "a/b/b/c", false },
                { "a/**/c", "a/b/b/c", true },
                { "a*b*c", "axbxbc", true },
                { "a*b*c", "axbxb", false },
                { "*a/b", "aaa/b", true },
                { "**a*b/c", "x/a/aab/c", true },
                { "?", "\xc3\xbc", true },
                { "?", "/", false },
                { "??", "a", false },
                { "[a-c]x", "bx", true },
                { "[a-c]x", "dx", false },
                { "[!a-c]x", "dx", true },
                { "[!a-c]x", "/x", false },
                { "[]]", "]", true },
                { "[\xc3\xa4-\xc3\xbc]", "\xc3\xb6", true },
                { "[a", "[a", true },
                { "a", "ab", false },
                { "ab", "a", false },
                { "part-0000[0-3]", "part-00002", true },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(rows); i++)
                if (pattern_match(str_of(rows[i].pattern), str_of(rows[i].name)) != rows[i].fits)
                        fail_msg("\"%s\" and \"%s\"", rows[i].pattern, rows[i].name);
        assert_int_equal(pattern_plain(STR("dir/[a]")), 4);
        assert_true(pattern_is("a?"));
        assert_false(pattern_is("a{1..3}"));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_patterns),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
