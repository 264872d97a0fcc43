/* Files: the calls that act on one open descriptor. Directories and whole files are in dir.c.
 *
 * Each system call goes through CALL, which asks os/fault.h first, repeats after EINTR, and reports a mutating
 * success to it. Short transfers are continued. fdatasync and fsync are never repeated after an error: the kernel
 * may have dropped the pages it could not write, and a second call would report success for data that is gone. */
#include "os/file.h"

#include <errno.h>
#include <linux/fs.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "os/cached.h"
#include "os/file_priv.h"
#include "os/large_io.h"
#include "os/missing.h"

#ifndef SYS_cachestat
#define SYS_cachestat 451 /* on all processors of Debian but MIPS */
#endif

void cleanup_fd(int *fd)
{
        if (*fd >= 0) {
                int saved = errno;

                (void)close(*fd); /* nothing to do about an error: what had to be durable was synced */
                errno = saved;
        }
}

struct err *file_open(int dirfd, const char *path, int flags, mode_t mode, int *ret_fd)
{
        bool mutating = (flags & (O_CREAT | O_TRUNC)) != 0 || (flags & O_TMPFILE) == O_TMPFILE;
        int fd;

        CALL(fd, "open", mutating, NULL, openat(dirfd, path, flags | O_CLOEXEC | O_NOFOLLOW, mode));
        if (fd < 0)
                return os__err(errno, "open %s", path);
        *ret_fd = fd;
        return NULL;
}

struct err *file_pread(int fd, void *p, size_t n, int64_t offset, size_t *ret_n)
{
        ssize_t r;

        CALL(r, "pread", false, &n, pread(fd, p, n, offset));
        if (r < 0)
                return err_sys(errno, "read");
        *ret_n = (size_t)r;
        return NULL;
}

bool file_is_warm(int fd, int64_t offset)
{
        char byte;
        struct iovec v = { &byte, 1 };
        return preadv2(fd, &v, 1, offset, RWF_NOWAIT) >= 0 || (errno != EAGAIN && !(errno == EOPNOTSUPP && missing_nowait()));
}

/* Whether the page cache has or is reading all of a range; -1 if cachestat(2) cannot tell. */
static int has_pages(int fd, int64_t offset, int64_t n)
{
        uint64_t range[2] = { (uint64_t)offset, (uint64_t)n }, counts[5]; /* the first: cached pages */
        int64_t page = getpagesize(), pages = (offset + n + page - 1) / page - offset / page;

        if (syscall(SYS_cachestat, fd, range, counts, 0) != 0 || (counts[0] == 0 && missing_cachestat()))
                return -1;
        return counts[0] >= (uint64_t)pages;
}

/* file_is_warm is second choice: newer kernels begin to read ahead when it finds nothing. */
bool file_is_cached(int fd, int64_t offset, int64_t n)
{
        int has = has_pages(fd, offset, n);

        return has >= 0 ? has : file_is_warm(fd, offset) && file_is_warm(fd, offset + n / 2);
}

/* The kernel silently shortens the advice to the disk's largest request or its read-ahead setting. */
void file_will_need(int fd, int64_t offset, int64_t n)
{
        enum { LARGE = 1 << 20, USUAL_LIMIT = 128 << 10 };

        for (int64_t end = offset + n; offset < end;) {
                int64_t length = MIN(end - offset, (int64_t)LARGE), stop = offset + length;

                (void)posix_fadvise(fd, offset, length, POSIX_FADV_WILLNEED);
                if (length > USUAL_LIMIT && has_pages(fd, offset, length) != 1)
                        while ((offset += USUAL_LIMIT) < stop)
                                (void)posix_fadvise(fd, offset, MIN(stop - offset, (int64_t)USUAL_LIMIT), POSIX_FADV_WILLNEED);
                offset = stop;
        }
}

/* Waits for the first and the last whole page. One that was evicted is read again only without cachestat(2). */
void cached_await(int dirfd, const char *path, int64_t offset, int64_t n)
{
        AUTO_FD int fd = openat(dirfd, path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
        const int64_t probes[] = { offset + MAX(n - getpagesize(), (int64_t)0), offset };
        char byte;

        for (unsigned i = 0; fd >= 0 && i < ARRAY_LEN(probes); i++)
                if (has_pages(fd, probes[i], 1) != 0 && pread(fd, &byte, 1, probes[i]) < 0)
                        return;
}

struct err *file_pread_full(int fd, void *p, size_t n, int64_t offset)
{
        char *at = p;

        while (n > 0) {
                size_t got = 0;

                TRY(file_pread(fd, at, n, offset, &got));
                if (got == 0)
                        return err_new(ERR_CORRUPT, "file ends %zu bytes early", n);
                at += got;
                offset += (int64_t)got;
                n -= got;
        }
        return NULL;
}

/* Setting O_DIRECT on fd would also apply to its other users. */
int large_io_reopen(int fd)
{
        char path[32];

        (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
        return open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
}

struct err *file_read_direct(int fd, void *p, size_t n, int64_t offset)
{
        size_t got = 0;
        bool is_direct = (fcntl(fd, F_GETFL) & O_DIRECT) != 0;
        AUTO_FD int reopened = is_direct ? -1 : large_io_reopen(fd);
        int direct = is_direct ? fd : reopened;

        if (direct >= 0) /* A disk with larger blocks refuses. Other errors show again below. */
                err_free(file_pread(direct, p, file_direct_room(n), offset, &got));
        return got >= n ? NULL : file_pread_full(fd, (char *)p + got, n - got, offset + (int64_t)got);
}

struct err *file_read(int fd, void *p, size_t n, size_t *ret_n)
{
        ssize_t r;

        CALL(r, "read", false, &n, read(fd, p, n));
        if (r < 0)
                return err_sys(errno, "read");
        *ret_n = (size_t)r;
        return NULL;
}

struct err *file_pwrite_full(int fd, const void *p, size_t n, int64_t offset)
{
        const char *at = p;

        while (n > 0) {
                size_t len = n;
                ssize_t r;

                CALL(r, "pwrite", true, &len, pwrite(fd, at, len, offset));
                if (r < 0)
                        return err_sys(errno, "write");
                at += r;
                offset += r;
                n -= (size_t)r;
        }
        return NULL;
}

struct err *file_write_full(int fd, const void *p, size_t n)
{
        const char *at = p;

        while (n > 0) {
                size_t len = n;
                ssize_t r;

                CALL(r, "write", true, &len, write(fd, at, len));
                if (r < 0)
                        return err_sys(errno, "write");
                at += r;
                n -= (size_t)r;
        }
        return NULL;
}

struct err *file_datasync(int fd)
{
        int r;

        CALL_ONCE(r, "fdatasync", true, NULL, fdatasync(fd));
        return r == 0 ? NULL : err_sys(errno, "fdatasync");
}

struct err *file_sync(int fd)
{
        int r;

        CALL_ONCE(r, "fsync", true, NULL, fsync(fd));
        return r == 0 ? NULL : err_sys(errno, "fsync");
}

void file_writeback_hint(int fd, int64_t offset, int64_t n)
{
        (void)sync_file_range(fd, offset, n, SYNC_FILE_RANGE_WRITE);
}

void file_spread_hint(int dirfd)
{
        int flags;

        if (ioctl(dirfd, FS_IOC_GETFLAGS, &flags) == 0) {
                flags |= FS_TOPDIR_FL;
                (void)ioctl(dirfd, FS_IOC_SETFLAGS, &flags);
        }
}

struct err *file_allocate(int fd, int64_t n)
{
        int r;

        CALL(r, "fallocate", true, NULL, fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, n));
        if (r == 0 || errno == EOPNOTSUPP || errno == ENOSYS)
                return NULL;
        return err_sys(errno, "reserve %lld bytes", (long long)n);
}

struct err *file_truncate(int fd, int64_t n)
{
        int r;

        CALL(r, "ftruncate", true, NULL, ftruncate(fd, n));
        return r == 0 ? NULL : err_sys(errno, "truncate");
}

struct err *file_stat(int fd, struct stat *ret)
{
        struct stat st;
        int r;

        CALL(r, "fstat", false, NULL, fstat(fd, &st));
        if (r != 0)
                return err_sys(errno, "stat");
        *ret = st;
        return NULL;
}

struct err *file_lock(int fd)
{
        int r;

        CALL(r, "flock", false, NULL, flock(fd, LOCK_EX | LOCK_NB));
        if (r == 0)
                return NULL;
        if (errno == ENOSYS || errno == EOPNOTSUPP || errno == ENOLCK)
                return err_sys(errno, "the file system does not support flock (on Lustre, mount it with flock or localflock)");
        return errno == EWOULDBLOCK ? err_static(ERR_IN_USE) : err_sys(errno, "lock");
}
