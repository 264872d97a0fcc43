/* os/crash.c: see crash.h. The handlers make system calls directly: any lock may be held. */
#include "os/crash.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/assertion.h"
#include "os/clock.h"
#include "os/frames.h"
#include "os/priv.h"

#define SANITIZED (OS__STACK_SCALE > 1)
#define HANDLER_STACK ((size_t)64 << 10)
#define NULL_REACH 65536u /* a larger address may consist of data, and is not printed */
#define REPORT_S 10u      /* the process ends then, even if the log or the disk hangs */
#define CRASHED " crashed: "

static const struct {
        const char *name;
        int number;
} faults[] = { { "SIGSEGV", SIGSEGV }, { "SIGBUS", SIGBUS },   { "SIGILL", SIGILL },
               { "SIGFPE", SIGFPE },   { "SIGTRAP", SIGTRAP }, { "SIGSYS", SIGSYS } };

static struct {
        const char *program; /* null before crash_setup() */
        pthread_key_t stack_key;
        atomic_bool to_syslog, to_file;
        atomic_long reporter; /* the ID of the first thread that has crashed */
        struct frames_text report;
        char path[PATH_MAX];
        struct frames_text previous;
        int64_t previous_ns;
} crash;

/* ---- output ---- */

static void write_all(int fd, struct str text)
{
        while (text.n > 0) {
                ssize_t n = write(fd, text.p, text.n);
                if (n < 0 && errno == EINTR)
                        continue;
                if (n <= 0)
                        return;
                text = str_skip(text, (size_t)n);
        }
}

static void send_to_syslog(struct str lines)
{
        const struct sockaddr_un address = { .sun_family = AF_UNIX, .sun_path = "/dev/log" };
        int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        if (fd < 0)
                return;
        bool connected = connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0;
        while (connected && lines.n > 0) {
                struct str line = str_cut(&lines, '\n');
                struct frames_text t = { .n = 0 };
                frames_add(&t, "<27>"); /* LOG_DAEMON | LOG_ERR */
                frames_add(&t, crash.program);
                frames_add(&t, "[");
                frames_add_number(&t, (uint64_t)getpid(), 10);
                frames_add(&t, "]: ");
                size_t n = MIN(line.n, sizeof(t.p) - t.n);
                memcpy(t.p + t.n, line.p, n);
                write_all(fd, (struct str){ t.p, t.n + n });
        }
        close(fd);
}

void crash_use_syslog(void)
{
        crash.to_syslog = true;
}

void crash_print(struct str lines)
{
        if (crash.to_syslog)
                send_to_syslog(lines);
        else
                write_all(STDERR_FILENO, lines);
}

/* ---- the report ---- */

static void use_default_action(int sig)
{
        sigset_t one;
        sigemptyset(&one);
        sigaddset(&one, sig);
        (void)signal(sig, SIG_DFL);
        (void)pthread_sigmask(SIG_UNBLOCK, &one, NULL);
}

static NORETURN void die(int sig)
{
        use_default_action(sig);
        (void)raise(sig);
        _exit(128 + sig); /* the first process of a container ignores its own signals */
}

static int exit_later(void *sig)
{
        const struct timespec delay = { .tv_sec = REPORT_S };
        (void)syscall(SYS_clock_nanosleep, CLOCK_MONOTONIC, 0, &delay, NULL);
        _exit(128 + *(const int *)sig);
}

/* The first process of a container ignores SIGALRM, and a handler would not run while the reporter waits for a disk.
 * So a thread ends that process. pthread_create() takes locks, and clone() does not. */
static void limit_report_time(int sig)
{
        static _Alignas(16) char stack[HANDLER_STACK];
        static int cause;
        sigset_t all, before;
        use_default_action(SIGALRM);
        (void)alarm(REPORT_S);
        if (getpid() != 1)
                return;
        cause = sig;
        sigfillset(&all);
        (void)pthread_sigmask(SIG_SETMASK, &all, &before); /* the thread inherits it */
        int flags =
                CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD | CLONE_SYSVSEM;
        if (clone(exit_later, stack + sizeof(stack), flags, &cause) < 0)
                die(sig);
        (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
}

/* Only the first thread reports. The others wait for the end. */
static struct frames_text *begin_report(int sig)
{
        long first = 0, self = syscall(SYS_gettid);
        if (!atomic_compare_exchange_strong(&crash.reporter, &first, self)) {
                if (first != self)
                        clock_sleep_ns(REPORT_S * NS_PER_SEC);
                die(sig);
        }
        limit_report_time(sig);
        frames_add(&crash.report, crash.program);
        frames_add(&crash.report, CRASHED);
        return &crash.report;
}

static void store_report(struct str report)
{
        int flags = O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC;
        int fd = crash.to_file ? open(crash.path, flags, 0600) : -1;
        if (fd >= 0)
                write_all(fd, report);
}

static NORETURN void finish_report(int sig, const void *context)
{
        struct frames_text *t = &crash.report;
        struct frames frames;
        char thread[17] = "";
        (void)prctl(PR_GET_NAME, thread);
        frames_add(t, ", in thread ");
        frames_add(t, thread);
        frames_add(t, "\n");
        frames_add_program(t);
        frames_take(context, &frames);
        frames_add_stack(t, &frames);
        /* The disk may hang, so the log comes first, unless it is blocked. */
        const struct str report = { t->p, t->n };
        bool blocked = poll(&(struct pollfd){ .fd = STDERR_FILENO, .events = POLLOUT }, 1, 0) == 0;
        if (blocked)
                store_report(report);
        crash_print(report);
        if (!blocked)
                store_report(report);
        die(sig);
}

static const char *name_of(int sig)
{
        for (size_t i = 0; i < ARRAY_LEN(faults); i++)
                if (faults[i].number == sig)
                        return faults[i].name;
        return "SIGABRT";
}

static void on_signal(int sig, siginfo_t *info, void *context)
{
        bool is_fault = info->si_code > 0;
        if (is_fault)
                frames_recover();
        struct frames_text *t = begin_report(sig);
        frames_add(t, name_of(sig));
        if (!is_fault && info->si_pid != getpid()) {
                frames_add(t, " from another process");
        } else if (sig == SIGSEGV && info->si_code == SEGV_MAPERR &&
                   (uintptr_t)info->si_addr < NULL_REACH) {
                frames_add(t, " at address 0x");
                frames_add_number(t, (uintptr_t)info->si_addr, 16);
        }
        finish_report(sig, context);
}

static void on_assertion(const char *condition, const char *file, int line)
{
        struct frames_text *t = begin_report(SIGABRT);
        frames_add(t, file);
        frames_add(t, ":");
        frames_add_number(t, (uint64_t)line, 10);
        frames_add(t, ": assertion failed: ");
        frames_add(t, condition);
        finish_report(SIGABRT, NULL);
}

/* ---- set-up ---- */

void crash_allow_faults(sigset_t *mask)
{
        for (size_t i = 0; i < ARRAY_LEN(faults); i++)
                sigdelset(mask, faults[i].number);
}

static void free_stack(void *stack)
{
        if (sigaltstack(&(stack_t){ .ss_flags = SS_DISABLE }, NULL) == 0)
                (void)munmap(stack, HANDLER_STACK);
}

/* The stack takes no memory until a handler runs on it. */
void crash_prepare_thread(void)
{
        if (SANITIZED || crash.program == NULL || pthread_getspecific(crash.stack_key) != NULL)
                return;
        void *stack = mmap(NULL, HANDLER_STACK, PROT_READ | PROT_WRITE,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
        if (stack == MAP_FAILED)
                return;
        if (pthread_setspecific(crash.stack_key, stack) == 0)
                (void)sigaltstack(&(stack_t){ .ss_sp = stack, .ss_size = HANDLER_STACK }, NULL);
        else
                (void)munmap(stack, HANDLER_STACK);
}

void crash_setup(const char *program, const char *version)
{
        /* SA_NODEFER lets frames_recover() see a fault of the unwinder. */
        const struct sigaction action = { .sa_sigaction = on_signal,
                                          .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER };
        sigset_t mask;
        int r = pthread_key_create(&crash.stack_key, free_stack);
        ASSERT(r == 0);
        frames_setup(program, version);
        crash.program = program;
        crash_prepare_thread();
        assertion_reporter = on_assertion;
        if (SANITIZED)
                return;
        (void)sigaction(SIGABRT, &action, NULL);
        for (size_t i = 0; i < ARRAY_LEN(faults); i++)
                (void)sigaction(faults[i].number, &action, NULL);
        (void)pthread_sigmask(SIG_SETMASK, NULL, &mask); /* "orlop run" blocks all signals */
        crash_allow_faults(&mask);
        (void)pthread_sigmask(SIG_SETMASK, &mask, NULL);
}

/* ---- the previous crash ---- */

/* A damaged file must not make a response invalid. */
static void read_previous(int fd)
{
        struct frames_text *t = &crash.previous;
        struct stat st;
        ssize_t n = fstat(fd, &st) == 0 ? read(fd, t->p, sizeof(t->p)) : 0;
        if (n <= 0)
                return;
        t->n = (size_t)n;
        crash.previous_ns = st.st_mtim.tv_sec * NS_PER_SEC;
        for (char *c = t->p; c < t->p + t->n; c++)
                if (*c != '\n' && (*c < ' ' || *c > '~'))
                        *c = '?';
}

void crash_use_file(const char *dir, const char *name)
{
        ASSERT(!crash.to_file);
        if (snprintf(crash.path, sizeof(crash.path), "%s/%s", dir, name) >= PATH_MAX)
                return;
        int fd = open(crash.path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
        if (fd >= 0) {
                read_previous(fd);
                close(fd);
        }
        crash.to_file = true;
}

struct crash_record crash_previous(void)
{
        return (struct crash_record){ .report = { crash.previous.p, crash.previous.n },
                                      .time_ns = crash.previous_ns,
                                      .path = crash.path };
}

struct str crash_cause(struct str report)
{
        struct str line = str_cut(&report, '\n');
        ptrdiff_t at = str_find_str(line, STR(CRASHED));
        return at >= 0 ? str_skip(line, (size_t)at + strlen(CRASHED)) : STR("unknown cause");
}
