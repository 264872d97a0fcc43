/* A preloaded library that fails file operations below DIR/state/orlop, including those of libraft and libuv.
 *
 * The symbolic link DIR/state/fault holds the rule: "KINDS ERRNO once|always PATTERN". PATTERN is a glob for the
 * path below "orlop/". Each failure prints "injected: KIND PATH" to stderr. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <linux/aio_abi.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define STATE "/state/orlop/"
#define NEXT(name) ((long (*)(long, ...))dlsym(RTLD_NEXT, name))

static bool rule_applies(const char *kind, const char *path)
{
        char link[1024], rule[256] = "", kinds[128], number[8], times[8], pattern[64];
        const char *state = strstr(path, STATE);
        if (state == NULL)
                return false;
        snprintf(link, sizeof(link), "%.*s/state/fault", (int)(state - path), path);
        if (readlink(link, rule, sizeof(rule) - 1) <= 0 ||
            sscanf(rule, "%127s %7s %7s %63s", kinds, number, times, pattern) != 4)
                return false;
        if (strstr(kinds, kind) == NULL || fnmatch(pattern, state + strlen(STATE), 0) != 0)
                return false;
        if (strcmp(times, "once") == 0 && unlink(link) != 0)
                return false;
        dprintf(STDERR_FILENO, "injected: %s %s\n", kind, state + strlen(STATE));
        errno = (int)strtol(number, NULL, 10);
        return true;
}

/* The file is `name` in the directory `fd`, or `fd` itself if there is no name. */
static bool fails(const char *kind, long fd, long name_address)
{
        const char *name = (const char *)name_address;
        char link[32], base[512] = "", path[1024];
        if (name != NULL && name[0] == '/')
                return rule_applies(kind, name);
        snprintf(link, sizeof(link), "/proc/self/fd/%d", (int)fd);
        if (readlink(link, base, sizeof(base) - 1) <= 0)
                return false;
        snprintf(path, sizeof(path), "%s/%s", base, name != NULL ? name : "");
        return rule_applies(kind, path);
}

/* All these functions take their arguments in integer registers, so one signature serves them. */
#define WRAP(name, condition, failure)                                                             \
        long wrap_##name(long a, long b, long c, long d, long e, long f, long g) __asm__(#name);   \
        long wrap_##name(long a, long b, long c, long d, long e, long f, long g)                   \
        {                                                                                          \
                static long (*next)(long, ...);                                                    \
                if (next == NULL)                                                                  \
                        next = NEXT(#name);                                                        \
                return (condition) ? (failure) : next(a, b, c, d, e, f, g);                        \
        }
#define WRAP_64(name, condition, failure)                                                          \
        WRAP(name, condition, failure) WRAP(name##64, condition, failure)

static const char *kind_of_open(long flags)
{
        return (flags & O_ACCMODE) == O_RDONLY ? "open" : "create";
}

WRAP_64(open, fails(kind_of_open(b), AT_FDCWD, a), -1)
WRAP_64(openat, fails(kind_of_open(c), a, b), -1)
WRAP_64(scandir, fails("list", AT_FDCWD, a), -1)
WRAP(read, fails("read", a, 0), -1)
WRAP_64(pread, fails("read", a, 0), -1)
WRAP(write, fails("write", a, 0), -1)
WRAP(writev, fails("write", a, 0), -1)
WRAP_64(pwrite, fails("write", a, 0), -1)
WRAP_64(pwritev, fails("write", a, 0), -1)
WRAP_64(posix_fallocate, fails("allocate", a, 0), errno)
WRAP_64(ftruncate, fails("truncate", a, 0), -1)
WRAP(fsync, fails("sync", a, 0), -1)
WRAP(fdatasync, fails("sync", a, 0), -1)
WRAP(rename, fails("rename", AT_FDCWD, a), -1)
WRAP(renameat, fails("rename", a, b), -1)
WRAP(renameat2, fails("rename", a, b), -1)
WRAP(linkat, fails("rename", c, d), -1)
WRAP(unlink, fails("unlink", AT_FDCWD, a), -1)
WRAP(unlinkat, fails("unlink", a, b), -1)
WRAP(syscall, a == SYS_io_submit && fails("write", (*(struct iocb **)d)->aio_fildes, 0), -1)
