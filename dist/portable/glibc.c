/* What Orlop and Debian's static libraries use and glibc 2.28 lacks. */
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <search.h>
#include <semaphore.h>
#include <spawn.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define NS_PER_SEC INT64_C(1000000000)

char __libc_single_threaded; /* false is always safe */

/* Static libraries refer to glibc's variables by copy relocations, which work neither in a shared
 * library nor with Zig's stubs. dist/portable/make points the libraries to these instead. */
FILE *portable_stdin, *portable_stdout, *portable_stderr;
char *portable_progname;
char **portable_environ; /* for uv_spawn() and uv_os_environ(), which nothing calls */
const struct in6_addr portable_in6addr_any = IN6ADDR_ANY_INIT;

static int (*glibc_clockwait)(pthread_cond_t *, pthread_mutex_t *, clockid_t,
                              const struct timespec *);
static int (*glibc_sem_clockwait)(sem_t *, clockid_t, const struct timespec *);

/* This runs before the constructors of the libraries. */
__attribute__((constructor(101))) static void start(void)
{
        portable_stdin = stdin;
        portable_stdout = stdout;
        portable_stderr = stderr;
        portable_progname = program_invocation_short_name;
        portable_environ = environ;
        *(void **)&glibc_clockwait = dlsym(RTLD_NEXT, "pthread_cond_clockwait");
        *(void **)&glibc_sem_clockwait = dlsym(RTLD_NEXT, "sem_clockwait");
}

pid_t gettid(void)
{
        return (pid_t)syscall(SYS_gettid);
}

/* For Debian 13's OpenSSL. Unlike C23's function, this knows no prefix 0b. */
long __isoc23_strtol(const char *text, char **end, int base)
{
        return strtol(text, end, base);
}

void arc4random_buf(void *buffer, size_t size)
{
        for (size_t done = 0; done < size;) {
                ssize_t n = getrandom((char *)buffer + done, size - done, 0);
                if (n < 0 && errno != EINTR)
                        abort(); /* as glibc does: there is no way to report it */
                done += n > 0 ? (size_t)n : 0;
        }
}

uint32_t arc4random(void)
{
        uint32_t value;
        arc4random_buf(&value, sizeof(value));
        return value;
}

/* Before glibc 2.30 a wait can only end at a time of the wall clock. This gives the end of the next
 * wait, which is at most a second away. Only `clock` decides whether the time is up. Returns an errno. */
static int next_wall_time(clockid_t clock, const struct timespec *end, struct timespec *ret_wall)
{
        struct timespec now;
        if (clock_gettime(clock, &now) != 0)
                return EINVAL;
        int64_t left =
                end->tv_sec > now.tv_sec ? NS_PER_SEC - now.tv_nsec : end->tv_nsec - now.tv_nsec;
        if (end->tv_sec < now.tv_sec || left <= 0)
                return ETIMEDOUT;
        (void)clock_gettime(CLOCK_REALTIME, &now);
        left += now.tv_nsec;
        *ret_wall = (struct timespec){ now.tv_sec + left / NS_PER_SEC, left % NS_PER_SEC };
        return 0;
}

/* Callers treat an early return as a spurious wakeup. */
int pthread_cond_clockwait(pthread_cond_t *cond, pthread_mutex_t *mutex, clockid_t clock,
                           const struct timespec *end)
{
        struct timespec wall;
        if (glibc_clockwait != NULL)
                return glibc_clockwait(cond, mutex, clock, end);
        int result = next_wall_time(clock, end, &wall);
        if (result != 0)
                return result;
        result = pthread_cond_timedwait(cond, mutex, &wall);
        return result == ETIMEDOUT ? 0 : result;
}

int sem_clockwait(sem_t *sem, clockid_t clock, const struct timespec *end)
{
        if (glibc_sem_clockwait != NULL)
                return glibc_sem_clockwait(sem, clock, end);
        while (sem_trywait(sem) != 0) {
                struct timespec wall;
                int problem = next_wall_time(clock, end, &wall);
                if (problem != 0) {
                        errno = problem;
                        return -1;
                }
                int result = sem_timedwait(sem, &wall);
                if (result == 0 || errno != ETIMEDOUT)
                        return result;
        }
        return 0;
}

/* No open descriptor is above this. It allocates nothing, so it may run after fork(). */
static int highest_descriptor(void)
{
        _Alignas(struct dirent64) char entries[4096] = { 0 };
        int dir = open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        long highest = dir, n = -1;
        while (dir >= 0 && (n = syscall(SYS_getdents64, dir, entries, sizeof(entries))) > 0) {
                for (long at = 0; at < n;) {
                        const struct dirent64 *entry = (void *)(entries + at);
                        long fd = strtol(entry->d_name, NULL, 10);
                        highest = fd > highest ? fd : highest;
                        at += entry->d_reclen;
                }
        }
        if (dir >= 0)
                close(dir);
        return n == 0 ? (int)highest : getdtablesize() - 1;
}

void closefrom(int first)
{
        for (int fd = highest_descriptor(); fd >= first; fd--)
                close(fd);
}

/* This covers the descriptors that are open now. Orlop opens all of its own with O_CLOEXEC. */
int posix_spawn_file_actions_addclosefrom_np(posix_spawn_file_actions_t *actions, int first)
{
        int problem = 0;
        for (int fd = highest_descriptor(); fd >= first && problem == 0; fd--)
                if (fcntl(fd, F_GETFD) == 0)
                        problem = posix_spawn_file_actions_addclose(actions, fd);
        return problem;
}

static _Thread_local struct walk {
        void (*action)(const void *, VISIT, void *);
        void *closure;
} walk;

static void visit(const void *node, VISIT which, int depth)
{
        (void)depth;
        walk.action(node, which, walk.closure);
}

void twalk_r(const void *root, void (*action)(const void *, VISIT, void *), void *closure)
{
        struct walk outer = walk;
        walk = (struct walk){ action, closure };
        twalk(root, visit);
        walk = outer;
}
