/* Which kernels and file systems get to use syncfs. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "os/file.h"
#include "os/syncfs.h"

static void test_releases(void **)
{
        const char *const old[] = { "4.18.0-553.el8_10.x86_64", "5.8.0", "5.16.20", "5", "", "x" };
        const char *const new[] = { "5.17.0", "5.19", "6.1.0-30-amd64", "10.0" };
        for (size_t i = 0; i < ARRAY_LEN(old); i++)
                assert_false(syncfs_reports_errors(old[i]));
        for (size_t i = 0; i < ARRAY_LEN(new); i++)
                assert_true(syncfs_reports_errors(new[i]));
}

static void test_another_file_system(void **)
{
        AUTO_FD int fd = open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        assert_true(fd >= 0);
        assert_false(syncfs_is_safe(fd));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_releases),
                cmocka_unit_test(test_another_file_system),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
