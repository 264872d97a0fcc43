/* A library for LD_PRELOAD that counts a program's work in the file $COUNT_TLS/PID, for test_tls.py. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

enum { SENDS, RECEIVES, WAITS, LOOKS, COPIED, TIMEOUTS, COUNTERS };
static _Atomic uint64_t early[COUNTERS], *counts = early;

__attribute__((constructor)) static void map_counts(void)
{
        char path[4096];
        snprintf(path, sizeof(path), "%s/%d", getenv("COUNT_TLS"), getpid());
        int fd = open(path, O_CREAT | O_RDWR, 0600);
        if (fd < 0 || ftruncate(fd, sizeof(early)) != 0)
                abort();
        counts = mmap(NULL, sizeof(early), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        close(fd);
}

/* How often a socket is full or empty depends on the time, so such calls are counted apart. Short
 * calls belong to headers and to the end of a body. */
static void count_call(int counter, size_t asked, ssize_t moved)
{
        if (moved != (ssize_t)asked)
                counts[WAITS]++;
        else if (asked >= 2048)
                counts[counter]++;
}

static int is_pagemap(int fd)
{
        char link[32], path[4096] = "";
        snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
        return readlink(link, path, sizeof(path) - 1) > 0 && strstr(path, "/pagemap") != NULL;
}

#define WRAP(type, name, parameters, arguments, count)                                             \
        type name parameters                                                                       \
        {                                                                                          \
                static type(*real) parameters;                                                     \
                if (real == NULL)                                                                  \
                        real = dlsym(RTLD_NEXT, #name);                                            \
                type result = real arguments;                                                      \
                count;                                                                             \
                return result;                                                                     \
        }

WRAP(void *, memcpy, (void *to, const void *p, size_t n), (to, p, n),
     counts[COPIED] += n >= 2048 ? n : 0)
WRAP(ssize_t, preadv2, (int fd, const struct iovec *v, int n, off_t at, int flags),
     (fd, v, n, at, flags), counts[COPIED] += result > 0 ? result : 0)
WRAP(ssize_t, preadv64v2, (int fd, const struct iovec *v, int n, off_t at, int flags),
     (fd, v, n, at, flags), counts[COPIED] += result > 0 ? result : 0)
WRAP(ssize_t, pread, (int fd, void *p, size_t n, off_t at), (fd, p, n, at),
     counts[LOOKS] += is_pagemap(fd))
WRAP(ssize_t, pread64, (int fd, void *p, size_t n, off_t at), (fd, p, n, at),
     counts[LOOKS] += is_pagemap(fd))
WRAP(ssize_t, send, (int fd, const void *p, size_t n, int flags), (fd, p, n, flags),
     count_call(SENDS, n, result))
WRAP(ssize_t, recv, (int fd, void *p, size_t n, int flags), (fd, p, n, flags),
     count_call(RECEIVES, n, result))
WRAP(int, poll, (struct pollfd * fds, nfds_t n, int ms), (fds, n, ms),
     counts[TIMEOUTS] += result == 0 && n == 1 && fds->events == POLLIN && ms == 0)
