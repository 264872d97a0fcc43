/* tests/cluster/clockshim.c: a preloaded library that shifts the clocks of one process, while it runs.
 *
 * CLOCKSHIM names a file of two numbers of eight bytes, little-endian, read at each look at a clock: the shift of the wall
 * clock in ns, and for how long the machine has slept: CLOCK_MONOTONIC has not counted that time, as after a suspend.
 * An optional third number is added to the uptime (CLOCK_BOOTTIME). CLOCKSHIM_DAYS shifts the wall clock by a fixed number of days. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static _Atomic int64_t *shift;
static int64_t fixed_ns;
static int (*real_gettime)(clockid_t, struct timespec *);
static int (*real_timedwait)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);

__attribute__((constructor)) static void setup(void)
{
        const char *path = getenv("CLOCKSHIM"), *days = getenv("CLOCKSHIM_DAYS");
        int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
        void *p = fd < 0 ? MAP_FAILED : mmap(NULL, 3 * sizeof(*shift), PROT_READ, MAP_SHARED, fd, 0);
        void *wait = dlvsym(RTLD_NEXT, "pthread_cond_timedwait", "GLIBC_2.3.2"); /* x86 has an older one, too */

        real_gettime = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
        real_timedwait = (int (*)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *))
                (wait ? wait : dlsym(RTLD_NEXT, "pthread_cond_timedwait"));
        fixed_ns = days ? strtoll(days, NULL, 10) * 86400 * 1000000000 : 0;
        if (p != MAP_FAILED)
                shift = p;
        if (fd >= 0)
                close(fd);
}

static void add(struct timespec *ts, int64_t ns)
{
        ns += (int64_t)ts->tv_sec * 1000000000 + ts->tv_nsec;
        ts->tv_sec = (time_t)(ns / 1000000000);
        ts->tv_nsec = (long)(ns % 1000000000);
}

int clock_gettime(clockid_t id, struct timespec *ts)
{
        if (!real_gettime)
                setup();
        int r = real_gettime(id, ts);
        if (r == 0 && (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE))
                add(ts, fixed_ns + (shift ? shift[0] : 0));
        if (r == 0 && shift && id == CLOCK_BOOTTIME)
                add(ts, shift[2]);
        if (r == 0 && shift && (id == CLOCK_MONOTONIC || id == CLOCK_MONOTONIC_COARSE))
                add(ts, -shift[1]);
        return r;
}

/* Its deadline is by the wall clock if it looks like a date, and else by the clock that slept. */
int pthread_cond_timedwait(pthread_cond_t *c, pthread_mutex_t *m, const struct timespec *until)
{
        struct timespec ts = *until;
        if (!real_timedwait)
                setup();
        if (ts.tv_sec > 1000000000 && ts.tv_sec < 9000000000)
                add(&ts, -fixed_ns - (shift ? shift[0] : 0));
        else if (shift)
                add(&ts, shift[1]);
        return real_timedwait(c, m, &ts);
}

time_t time(time_t *t)
{
        struct timespec ts = { 0, 0 };
        clock_gettime(CLOCK_REALTIME, &ts);
        if (t)
                *t = ts.tv_sec;
        return ts.tv_sec;
}

int gettimeofday(struct timeval *tv, void *zone)
{
        struct timespec ts = { 0, 0 };
        (void)zone;
        clock_gettime(CLOCK_REALTIME, &ts);
        tv->tv_sec = ts.tv_sec;
        tv->tv_usec = (suseconds_t)(ts.tv_nsec / 1000);
        return 0;
}

/* The store judges a file's age by its change time, which the kernel sets by the real clock. */
int fstatat64(int dirfd, const char *path, struct stat64 *st, int flags)
{
        int (*real)(int, const char *, struct stat64 *, int) = (int (*)(int, const char *, struct stat64 *, int))dlsym(RTLD_NEXT, "fstatat64");
        int r = real(dirfd, path, st, flags);
        if (r == 0)
                add(&st->st_ctim, fixed_ns);
        return r;
}
