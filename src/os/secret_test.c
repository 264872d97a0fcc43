/* The readers of secret files agree, except that shared secrets keep their bytes. */
#include "os/test_util.h"

#include <stdio.h>
#include <sys/stat.h>

#include "os/file.h"
#include "os/secret.h"

typedef struct err *reader_fn(const char *path, size_t max, struct buf *ret);
static char path[4096];

/* An empty `value` expects a refusal. */
static void check(reader_fn *reader, struct str stored, struct str value)
{
        AUTO_BUF struct buf b = BUF_INIT;
        assert_ok(file_replace(AT_FDCWD, path, stored, 0600));
        if (value.n == 0) {
                assert_err(reader(path, 100, &b), ERR_INVALID);
                return;
        }
        assert_ok(reader(path, 100, &b));
        assert_true(str_eq(buf_str(&b), value));
}

static void test_readers(void **state)
{
        reader_fn *const readers[] = { secret_read, secret_read_private, secret_read_shared };
        const struct str wide = STR("\xfe\xff\0k"),
                         pem = STR("\xfe\xff\0-\0-\0-\0-\0-\0B\0E\0G\0I\0N\0 \0X");
        AUTO_BUF struct buf b = BUF_INIT;
        snprintf(path, sizeof(path), "%s/secret", (const char *)*state);
        for (size_t i = 0; i < ARRAY_LEN(readers); i++) {
                check(readers[i], STR("\xef\xbb\xbf k y\r\n"), STR("k y"));
                check(readers[i], STR(""), STR(""));
                check(readers[i], STR(" \r\n"), STR(""));
                check(readers[i], STR("\xff\xfe\r\0\n\0"), STR(""));
                check(readers[i], pem, STR("-----BEGIN X"));
                check(readers[i], wide, readers[i] == secret_read_shared ? wide : STR("k"));
        }
        check(secret_read_shared, STR("\xff\xfe\x01"), STR("\xff\xfe\x01"));
        assert_int_equal(chmod(path, 0644), 0);
        assert_err(secret_read_private(path, 100, &b), ERR_FORBIDDEN);
        assert_err(secret_read_shared(path, 100, &b), ERR_FORBIDDEN);
}

static int teardown(void **state)
{
        assert_ok(file_remove_tree(AT_FDCWD, *state));
        free(*state);
        return 0;
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_readers) };
        return cmocka_run_group_tests(tests, test_dir_new, teardown);
}
