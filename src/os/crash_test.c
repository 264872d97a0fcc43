/* Tests of os/crash.c. Each crash happens in a thread of a child process. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "os/crash.h"
#include "os/priv.h"

static char report[8192];

/* Returns the signal that has ended the child. */
static int crash_in_thread(void (*fn)(void *arg))
{
        int out[2], status = 0;
        size_t n = 0;
        assert_int_equal(pipe(out), 0);
        pid_t pid = fork();
        if (pid == 0) {
                struct thread *t = NULL;
                (void)prctl(PR_SET_DUMPABLE, 0);
                (void)dup2(out[1], STDERR_FILENO);
                crash_setup("test", "1.0");
                if (thread_start(&t, "victim", THREAD_OTHER, fn, NULL) == NULL)
                        thread_join(t);
                _exit(0);
        }
        close(out[1]);
        for (ssize_t got; (got = read(out[0], report + n, sizeof(report) - 1 - n)) > 0;)
                n += (size_t)got;
        report[n] = '\0';
        close(out[0]);
        assert_true(pid > 0 && waitpid(pid, &status, 0) == pid);
        return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

static void assert_reported(const char *text)
{
        if (strstr(report, text) == NULL)
                fail_msg("\"%s\" is not in: %s", text, report);
}

static void fail_assertion(void *arg)
{
        ASSERT(arg != NULL);
}

static void test_assertion(void **state)
{
        (void)state;
        assert_int_equal(crash_in_thread(fail_assertion), SIGABRT);
        assert_reported("assertion failed: arg != NULL, in thread victim\ntest 1.0, build ID ");
        assert_reported("  #2 test 0x");
        assert_true(str_ends(crash_cause(str_of(report)), STR("!= NULL, in thread victim")));
}

/* A sanitizer reports faults itself. */
#if OS__STACK_SCALE == 1
static void overflow(void *arg)
{
        static void (*volatile again)(void *arg) = overflow;
        char frame[4096];
        (void)arg;
        again(frame);
}

static void test_stack_overflow(void **state)
{
        (void)state;
        assert_int_equal(crash_in_thread(overflow), SIGSEGV);
        assert_reported("test crashed: SIGSEGV, in thread victim\n");
        assert_reported("  #50 test 0x");
}

static void call_data(void *arg)
{
        void (*volatile data)(void *arg) = (void (*)(void *))(uintptr_t)0x5ec2e750;
        data(&arg);
}

static void test_a_bad_call_shows_its_caller_but_no_data(void **state)
{
        (void)state;
        assert_int_equal(crash_in_thread(call_data), SIGSEGV);
        assert_reported("  #0 unknown\n  #1 test 0x");
        assert_null(strstr(report, "5ec2e750"));
}
#endif

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_assertion),
#if OS__STACK_SCALE == 1
                cmocka_unit_test(test_stack_overflow),
                cmocka_unit_test(test_a_bad_call_shows_its_caller_but_no_data),
#endif
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
