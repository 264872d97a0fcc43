/* A library for LD_PRELOAD that counts a daemon's work in the file $COUNT_WORK/PID, for test_work_per_byte.py and test_path_costs.py. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define POPULATE_READ 22 /* this advice changes no mapping */
#define THIRD_ARGUMENT(second)                                                                     \
        ({                                                                                         \
                va_list rest;                                                                      \
                va_start(rest, second);                                                            \
                long third = va_arg(rest, long);                                                   \
                va_end(rest);                                                                      \
                third;                                                                             \
        })

enum {
        COPIED,
        SUMMED,
        ENCRYPTED,
        CACHED,
        FILE_CALLS,
        SOCKET_CALLS,
        HUGE,
        PAUSES,
        ALLOCATED,
        OPENS,
        READS,
        DESCRIPTORS,
        MAPPINGS,
        COUNTERS
};
static _Atomic uint64_t early[COUNTERS], *counts = early;

__attribute__((constructor)) static void map_counts(void)
{
        char path[4096];
        snprintf(path, sizeof(path), "%s/%d", getenv("COUNT_WORK"), getpid());
        int fd = open(path, O_CREAT | O_RDWR, 0600);
        if (fd < 0 || ftruncate(fd, sizeof(early)) != 0)
                abort();
        counts = mmap(NULL, sizeof(early), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        close(fd);
}

/* Short pieces belong to headers and heartbeats, whose number depends on the time. The store
 * checksums a direct read in steps of 1 KiB. */
static void count_bytes(int counter, int64_t n)
{
        if (n >= (counter == SUMMED ? 1024 : 2048))
                counts[counter] += n;
}

static void count_file(int fd, ssize_t n)
{
        counts[FILE_CALLS] += n > 4096;
        if (n > 0 && !(fcntl(fd, F_GETFL) & O_DIRECT))
                count_bytes(CACHED, n);
}

static int is_data_file(int fd)
{
        char link[32], path[4096] = "";
        struct stat st;
        snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
        return fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode) &&
               readlink(link, path, sizeof(path) - 1) > 0 && strstr(path, "/content/") != NULL;
}

static void count_read(int fd, ssize_t n)
{
        count_file(fd, n);
        counts[READS] += n > 0 && is_data_file(fd);
}

/* A full socket takes a part of the bytes. Only the call that sends their end counts. */
static void count_send(const struct iovec *iov, size_t count, ssize_t sent)
{
        ssize_t n = 0;
        for (size_t i = 0; i < count; i++)
                n += iov[i].iov_len;
        counts[SOCKET_CALLS] += sent == n && n > 4096;
}

/* The mappings of data files. */
static struct {
        _Atomic uintptr_t from, to;
} mapped[256];

static void count_map(void *p, size_t n, int fd)
{
        if (p == MAP_FAILED || !is_data_file(fd))
                return;
        counts[MAPPINGS]++;
        for (size_t i = 0; i < sizeof(mapped) / sizeof(mapped[0]); i++) {
                uintptr_t none = 0;
                if (atomic_compare_exchange_strong(&mapped[i].from, &none, (uintptr_t)p)) {
                        mapped[i].to = (uintptr_t)p + n;
                        return;
                }
        }
        abort();
}

static void count_change(void *p, int removes)
{
        for (size_t i = 0; i < sizeof(mapped) / sizeof(mapped[0]); i++) {
                if ((uintptr_t)p >= mapped[i].to || (uintptr_t)p < mapped[i].from)
                        continue;
                counts[MAPPINGS]++;
                if (removes) {
                        mapped[i].to = 0;
                        mapped[i].from = 0;
                }
                return;
        }
}

int munmap(void *p, size_t n)
{
        count_change(p, 1);
        return syscall(SYS_munmap, p, n);
}

int close(int fd)
{
        counts[DESCRIPTORS] += is_data_file(fd);
        return syscall(SYS_close, fd);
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

WRAP(void *, memcpy, (void *to, const void *p, size_t n), (to, p, n), count_bytes(COPIED, n))
WRAP(unsigned, crc32_iscsi, (void *p, int n, unsigned crc), (p, n, crc), count_bytes(SUMMED, n))
WRAP(int, EVP_EncryptUpdate, (void *c, void *to, int *k, void *p, int n), (c, to, k, p, n),
     count_bytes(ENCRYPTED, n))
WRAP(ssize_t, pread64, (int fd, void *p, size_t n, off_t at), (fd, p, n, at),
     count_read(fd, result))
WRAP(ssize_t, pwrite64, (int fd, const void *p, size_t n, off_t at), (fd, p, n, at),
     count_file(fd, result))
WRAP(ssize_t, pread, (int fd, void *p, size_t n, off_t at), (fd, p, n, at), count_read(fd, result))
WRAP(ssize_t, pwrite, (int fd, const void *p, size_t n, off_t at), (fd, p, n, at),
     count_file(fd, result))
WRAP(ssize_t, send, (int fd, const void *p, size_t n, int flags), (fd, p, n, flags),
     count_send(&(struct iovec){ (void *)p, n }, 1, result))
WRAP(ssize_t, sendmsg, (int fd, const struct msghdr *m, int flags), (fd, m, flags),
     count_send(m->msg_iov, m->msg_iovlen, result))
WRAP(void *, aligned_alloc, (size_t alignment, size_t n), (alignment, n), count_bytes(ALLOCATED, n))
WRAP(int, madvise, (void *p, size_t n, int advice), (p, n, advice),
     counts[HUGE] += advice == MADV_HUGEPAGE ? n : 0;
     if (advice != POPULATE_READ) count_change(p, 0))
#define WRAP_MMAP(name)                                                                            \
        WRAP(void *, name, (void *p, size_t n, int access, int flags, int fd, off_t at),           \
             (p, n, access, flags, fd, at), count_map(result, n, fd))
#define WRAP_FCNTL(name)                                                                           \
        WRAP(int, name, (int fd, int command, ...), (fd, command, THIRD_ARGUMENT(command)),        \
             counts[DESCRIPTORS] += command == F_DUPFD_CLOEXEC && is_data_file(fd))
WRAP_MMAP(mmap)
WRAP_MMAP(mmap64)
WRAP_FCNTL(fcntl)
WRAP_FCNTL(fcntl64)
/* A worker waits 20 ms for more of a body (net/receive.c). */
WRAP(int, poll, (void *fds, unsigned long n, int ms), (fds, n, ms),
     counts[PAUSES] += result == 0 && ms > 0 && ms <= 21)

static int count_open(int dir, const char *path, int flags, va_list rest)
{
        int has_mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE;
        int fd = syscall(SYS_openat, dir, path, flags, has_mode ? va_arg(rest, int) : 0);
        counts[OPENS] += is_data_file(fd);
        return fd;
}

#define WRAP_OPEN(name, parameters, dir)                                                           \
        int name parameters                                                                        \
        {                                                                                          \
                va_list rest;                                                                      \
                va_start(rest, flags);                                                             \
                int fd = count_open(dir, path, flags, rest);                                       \
                va_end(rest);                                                                      \
                return fd;                                                                         \
        }

WRAP_OPEN(open, (const char *path, int flags, ...), AT_FDCWD)
WRAP_OPEN(open64, (const char *path, int flags, ...), AT_FDCWD)
WRAP_OPEN(openat, (int dir, const char *path, int flags, ...), dir)
WRAP_OPEN(openat64, (int dir, const char *path, int flags, ...), dir)
