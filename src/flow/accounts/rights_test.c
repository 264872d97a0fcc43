/* Tests that an object path gives the user names of its home folders. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "flow/accounts/rights.h"

static void the_user_of_a_home(void **state)
{
        static const char *const cases[][3] = {
                { "b/home/${aws:username}/*", "b/home/corp:leo/a/b", "corp:leo" },
                { "b/home/${aws:username}/*", "b/home/readme", "" },
                { "b/home/${aws:username}/*", "c/home/leo/a", "" },
                { "b/home/${AWS:UserId, 'guest'}*", "b/home/leo/a", "leo" },
                { "b/${aws:username}.json", "b/leo.m.json", "leo.m" },
                { "home-${aws:username}/*", "home-leo/a", "leo" },
                { "*/users/${aws:username}/*", "b/x/users/leo/a", "leo" },
                { "*/users/${aws:username}/*", "b/leo/a", "" },
                { "b/${jwt:team}/${aws:username}/*", "b/ml/leo/a", "leo" },
                { "b/*/${aws:username}/*", "b/2026/12/leo/a", "12 leo" },
                { "b/*", "b/leo/a", "" },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
                struct str home = str_of(cases[i][0]), path = str_of(cases[i][1]),
                           want = str_of(cases[i][2]), user;
                while (flow__rights_next_user(&home, &path, &user))
                        assert_true(str_eq(user, str_cut(&want, ' ')));
                assert_int_equal(want.n, 0);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(the_user_of_a_home) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
