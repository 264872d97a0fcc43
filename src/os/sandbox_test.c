/* Tests of sandbox.c. Each case runs in a process of its own, since nothing can be taken back. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "os/sandbox.h"

static char dir[64];

static int setup(void **state)
{
        (void)state;
        snprintf(dir, sizeof(dir), "/tmp/orlop-sandbox-XXXXXX");
        return mkdtemp(dir) == NULL;
}

static int teardown(void **state)
{
        (void)state;
        char file[80];
        snprintf(file, sizeof(file), "%s/x", dir);
        unlink(file);
        return rmdir(dir);
}

/* Runs fn in a child that has entered this sandbox; its exit status as wait() has it. Skips where the kernel lacks what is tested. */
static int confined(enum sandbox_mode mode, const char *path, bool needs_writes, int (*fn)(void))
{
        fflush(NULL);
        pid_t pid = fork();
        assert_true(pid >= 0);
        if (pid == 0) {
                struct sandbox_result r;
                struct sandbox_options o = { .mode = mode, .paths = &path, .npaths = path != NULL };
                if (sandbox_enter(&o, &r) != NULL)
                        _exit(99);
                _exit(!(needs_writes ? r.writes : r.calls) && mode != SANDBOX_OFF ? 77 : fn());
        }
        int status;
        assert_int_equal(waitpid(pid, &status, 0), pid);
        if (WIFEXITED(status) && WEXITSTATUS(status) == 77)
                skip();
        return status;
}

static int run_program(void)
{
        execl("/bin/true", "true", (char *)NULL);
        return errno;
}

static int write_there(void)
{
        char file[80];
        snprintf(file, sizeof(file), "%s/x", dir);
        int fd = open(file, O_WRONLY | O_CREAT | O_TRUNC, 0600);
        return fd < 0 ? errno : write(fd, "x", 1) != 1;
}

static int write_to_system(void)
{
        int fd = open("/etc/orlop-sandbox-test", O_WRONLY | O_CREAT, 0600);
        if (fd < 0)
                return errno;
        unlink("/etc/orlop-sandbox-test");
        return 0;
}

static int fork_and_wait(void)
{
        pid_t pid = fork();
        if (pid == 0)
                _exit(0);
        int status;
        return waitpid(pid, &status, 0) == pid ? status : 1;
}

static void test_programs(void **state)
{
        (void)state;
        int status = confined(SANDBOX_SYSTEM, NULL, false, run_program);
        assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGSYS);
        assert_int_equal(confined(SANDBOX_OFF, NULL, false, run_program), 0);
        assert_int_equal(confined(SANDBOX_SYSTEM, NULL, false, fork_and_wait), 0);
}

static void test_writes(void **state)
{
        (void)state;
        assert_int_equal(confined(SANDBOX_SYSTEM, NULL, true, write_there), 0);
        int unconfined = write_to_system(); /* EROFS in ./dev's own Debian */
        assert_int_equal(WEXITSTATUS(confined(SANDBOX_SYSTEM, NULL, true, write_to_system)), unconfined == EROFS ? EROFS : EACCES);
        assert_int_equal(confined(SANDBOX_SYSTEM, "/etc", true, write_to_system), unconfined << 8);
        assert_int_equal(confined(SANDBOX_STRICT, dir, true, write_there), 0);
        assert_int_equal(WEXITSTATUS(confined(SANDBOX_STRICT, "/var", true, write_there)), EACCES);
}

static int is_dumpable(void)
{
        return prctl(PR_GET_DUMPABLE);
}

static void test_dumps(void **state)
{
        (void)state;
        assert_int_equal(confined(SANDBOX_SYSTEM, dir, false, is_dumpable), 0);
        assert_int_equal(WEXITSTATUS(confined(SANDBOX_OFF, dir, false, is_dumpable)), 1);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_programs), cmocka_unit_test(test_writes), cmocka_unit_test(test_dumps) };
        return cmocka_run_group_tests(tests, setup, teardown);
}
