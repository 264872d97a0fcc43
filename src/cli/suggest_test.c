/* cli/suggest_test.c: the nearest word to a mistyped one. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "cli/suggest.h"

static void test_distance(void **state)
{
        (void)state;
        assert_int_equal(cli_distance(STR("stats"), STR("status")), 1);
        assert_int_equal(cli_distance(STR("sl"), STR("ls")), 1);
        assert_int_equal(cli_distance(STR("kitten"), STR("sitting")), 3);
        assert_int_equal(cli_distance(STR(""), STR("abc")), 3);
        assert_int_equal(cli_distance(STR("same"), STR("same")), 0);
}

static void test_nearest(void **state)
{
        static const char *const words[] = { "put", "get", "status", "summary" };
        static const char *const rows[][2] = {
                { "stauts", "status" }, { "summ", "summary" }, { "gte", "get" },
                { "list", "" },         { "xyz", "" },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
                struct cli_nearest n;
                cli_nearest_init(&n, str_of(rows[i][0]));
                for (size_t k = 0; k < ARRAY_LEN(words); k++)
                        cli_nearest_try(&n, str_of(words[k]));
                assert_string_equal(n.word, rows[i][1]);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_distance),
                cmocka_unit_test(test_nearest),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
