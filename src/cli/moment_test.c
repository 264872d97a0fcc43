/* cli/moment_test.c: the forms of --at. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "cli/moment.h"

#define NOW_NS INT64_C(1800000000123456789) /* 2027-01-15T08:00:00.123456789Z */

static void test_accepted(void **state)
{
        static const struct {
                const char *typed, *printed;
                bool lacks_zone;
        } rows[] = {
                { "2026-12-24", "2026-12-24T00:00:00Z", true },
                { "2026-12-24 06:44", "2026-12-24T06:44:00Z", true },
                { "2026-12-24T06:44:10", "2026-12-24T06:44:10Z", true },
                { "2026-12-24T06:44:10.250Z", "2026-12-24T06:44:10.25Z", false },
                { "2026-12-24T06:44:10.9999999999Z", "2026-12-24T06:44:10.999999999Z", false },
                { "2026-12-24 06:44 utc", "2026-12-24T06:44:00Z", false },
                { "2026-12-24T06:44+05:30", "2026-12-24T01:14:00Z", false },
                { "2026-12-24 06:44:00 -0800", "2026-12-24T14:44:00Z", false },
                { "2026-12-24 +01", "2026-12-23T23:00:00Z", false },
                { "2h", "2027-01-15T06:00:00Z", false },
                { "-90m", "2027-01-15T06:30:00Z", false },
                { "3d", "2027-01-12T08:00:00Z", false },
                { "1d12h ago", "2027-01-13T20:00:00Z", false },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
                struct cli_moment moment;
                char text[CLI_MOMENT_TEXT];
                assert_null(cli_moment_parse(str_of(rows[i].typed), NOW_NS, &moment));
                assert_string_equal(cli_moment_text(moment.ns, text), rows[i].printed);
                assert_int_equal(moment.lacks_zone, rows[i].lacks_zone);
        }
}

static void test_refused(void **state)
{
        static const char *const rows[][2] = {
                { "", "expected a time" },
                { "yesterday", "expected a time" },
                { "06:44", "expected a time" },
                { "2026", "expected a time" },
                { "+2h", "expected a time" },
                { "1d-2h", "expected a time" },
                { "2026-02-30", "expected a time" },
                { "2026-12-24 25:00 CET", "expected a time" },
                { "2026-12-24T06:44+25:00", "is not a zone" },
                { "2026-12-24 06:44 CET", "\"CET\" is not a zone" },
                { "2026-12-24 06:44 Europe/Berlin", "such as +01:00" },
                { "1970-01-01", "later than 1970" },
                { "36500d2000000h", "later than 1970" },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
                struct cli_moment moment;
                char text[512];
                AUTO_ERR struct err *e = cli_moment_parse(str_of(rows[i][0]), NOW_NS, &moment);
                assert_int_equal(err_code(e), ERR_INVALID);
                assert_non_null(strstr(err_text(e, text, sizeof(text)), rows[i][1]));
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_accepted),
                cmocka_unit_test(test_refused),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
