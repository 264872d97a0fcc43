/* What the daemon does under a service manager that refuses calls. Each case runs in a process of its own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/macros.h"
#include "os/guard.h"
#include "os/sandbox.h"
#include "os/sock.h"

/* The call fails with EPERM from now on; of socket() only that with this family. */
static bool refuse(unsigned call, unsigned family)
{
        struct sock_filter f[] = {
                BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 4),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_socket, 0, 2),
                BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, family, 0, 1),
                BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
                BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        };
        struct sock_fprog program = { .len = ARRAY_LEN(f), .filter = f };
        return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
               prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

/* The exit status of fn in a process of its own; 77 skips. */
static int alone(int (*fn)(void))
{
        int status;
        fflush(NULL);
        pid_t pid = fork();
        assert_true(pid >= 0);
        if (pid == 0)
                _exit(fn());
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_true(WIFEXITED(status));
        if (WEXITSTATUS(status) == 77)
                skip();
        return WEXITSTATUS(status);
}

static char told[64];

static int address_without_netlink(void)
{
        char ip[64];
        if (!refuse(SYS_socket, AF_NETLINK))
                return 77;
        if (socket(AF_NETLINK, SOCK_RAW, 0) >= 0)
                return 2;
        return strcmp(sock_host_ip(ip), told) != 0;
}

static void test_address(void **state)
{
        (void)state;
        sock_host_ip(told);
        assert_int_equal(alone(address_without_netlink), 0);
}

static int sandbox_without_capset(void)
{
        struct __user_cap_header_struct head = { .version = _LINUX_CAPABILITY_VERSION_3 };
        struct __user_cap_data_struct none[2] = { { 0 } };
        struct sandbox_options o = { .mode = SANDBOX_SYSTEM };
        struct sandbox_result r;
        if (syscall(SYS_capset, &head, none) != 0 || !refuse(SYS_capset, 0))
                return 77;
        return sandbox_enter(&o, &r) != NULL;
}

static void test_sandbox(void **state)
{
        (void)state;
        assert_int_equal(alone(sandbox_without_capset), 0);
}

/* Only the second page of the file is in the page cache. */
static int page_cache_without_cachestat(void)
{
        enum { CACHESTAT = 451 };
        uint64_t page = (uint64_t)getpagesize(), far = (uint64_t)1 << 30; /* beyond a huge page */
        struct file_guard g = { .fd = memfd_create("sparse", MFD_CLOEXEC), .size = far + page };
        if (ftruncate(g.fd, (off_t)g.size) != 0 || pwrite(g.fd, "x", 1, (off_t)page) != 1)
                return 2;
        for (int i = 0; i < 2; i++) {
                if (!guard_is_cached(&g, page + 1, page - 1) || guard_is_cached(&g, page, far) || guard_is_cached(&g, far, 1))
                        return 3 + i;
                if (!refuse(i == 0 ? CACHESTAT : SYS_mincore, 0))
                        return 77;
        }
        return guard_is_cached(&g, page, 1);
}

static void test_page_cache(void **state)
{
        (void)state;
        assert_int_equal(alone(page_cache_without_cachestat), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_address), cmocka_unit_test(test_sandbox), cmocka_unit_test(test_page_cache) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
