/* os/large_io.c: see large_io.h. */
#include "os/large_io.h"

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "os/file.h"
#include "os/file_priv.h"

#ifndef MADV_POPULATE_READ
#define MADV_POPULATE_READ 22 /* Linux 5.14 */
#endif

bool large_io_set_direct(int fd, bool direct)
{
        int r;

        if (!direct)
                return fcntl(fd, F_SETFL, 0) == 0;
        CALL(r, "direct", false, NULL, fcntl(fd, F_SETFL, O_DIRECT));
        return r == 0;
}

/* A file system refuses O_DIRECT when the flag is set, or with EINVAL when it needs a larger alignment. */
static struct err *write_direct(int fd, const void *p, size_t n, int64_t offset, size_t *ret_n)
{
        *ret_n = 0;
        if (!large_io_set_direct(fd, true))
                return NULL;
        struct err *e = file_pwrite_full(fd, p, n, offset);
        if (!large_io_set_direct(fd, false))
                return err_first(e, err_sys(errno, "clear O_DIRECT"));
        if (e == NULL)
                *ret_n = n;
        else if (e->sys != EINVAL)
                return e;
        err_free(e);
        return NULL;
}

struct err *large_io_write(int fd, const void *p, size_t n, int64_t offset)
{
        size_t done = 0;

        ASSERT((uintptr_t)p % FILE_ALIGN == 0 && (uint64_t)offset % FILE_ALIGN == 0);
        if (n >= FILE_ALIGN)
                TRY(write_direct(fd, p, n - n % FILE_ALIGN, offset, &done));
        return file_pwrite_full(fd, (const char *)p + done, n - done, offset + (int64_t)done);
}

/* Writes the leading whole pages with one call. It can write fewer bytes, or none. */
static struct err *write_run_direct(int fd, const struct iovec *pieces, unsigned count,
                                    int64_t offset, size_t *ret_n)
{
        struct iovec whole[LARGE_RUN_PIECES];
        ssize_t r;

        if (!large_io_set_direct(fd, true))
                return NULL;
        memcpy(whole, pieces, count * sizeof(*pieces));
        whole[count - 1].iov_len -= whole[count - 1].iov_len % FILE_ALIGN;
        CALL(r, "pwrite", true, NULL, pwritev(fd, whole, (int)count, offset));
        struct err *e = r < 0 && errno != EINVAL ? err_sys(errno, "write") : NULL;
        *ret_n = r > 0 ? (size_t)r - (size_t)r % FILE_ALIGN : 0;
        return large_io_set_direct(fd, false) ? e : err_first(e, err_sys(errno, "clear O_DIRECT"));
}

struct err *large_io_write_run(int fd, const struct iovec *pieces, unsigned count, int64_t offset)
{
        size_t written = 0;

        ASSERT(count <= LARGE_RUN_PIECES);
        if (count > 1)
                TRY(write_run_direct(fd, pieces, count, offset, &written));
        for (const struct iovec *x = pieces; x < pieces + count; x++) {
                size_t done = MIN(written, x->iov_len);
                TRY(large_io_write(fd, (char *)x->iov_base + done, x->iov_len - done,
                                   offset + (int64_t)done));
                written -= done;
                offset += (int64_t)x->iov_len;
        }
        return NULL;
}

/* What the one call has not read is read piece by piece, which also reports its error. */
struct err *large_io_read_run(int fd, const struct iovec *pieces, unsigned count, int64_t offset)
{
        AUTO_FD int direct = count > 1 ? large_io_reopen(fd) : -1;
        ssize_t got = 0;

        ASSERT(count <= LARGE_RUN_PIECES);
        if (direct >= 0) {
                struct iovec whole[LARGE_RUN_PIECES];
                memcpy(whole, pieces, count * sizeof(*pieces));
                whole[count - 1].iov_len = file_direct_room(whole[count - 1].iov_len);
                CALL(got, "pread", false, NULL, preadv(direct, whole, (int)count, offset));
        }
        for (const struct iovec *x = pieces; x < pieces + count; x++) {
                got -= (ssize_t)x->iov_len;
                if (got < 0)
                        TRY(file_read_direct(fd, x->iov_base, x->iov_len, offset));
                offset += (int64_t)x->iov_len;
        }
        return NULL;
}

bool large_io_is_rotational(const char *disk)
{
        char path[96], flag = '0';

        (void)snprintf(path, sizeof(path), "/sys/block/%s/queue/rotational", disk);
        AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
        return fd >= 0 && read(fd, &flag, 1) == 1 && flag == '1';
}

struct err *large_io_allocate(int fd, int64_t offset, int64_t n)
{
        int r;

        CALL(r, "fallocate", true, NULL, fallocate(fd, FALLOC_FL_KEEP_SIZE, offset, n));
        if (r == 0 || errno == EOPNOTSUPP || errno == ENOSYS)
                return NULL;
        return err_sys(errno, "reserve %lld bytes", (long long)n);
}

/* POSIX_FADV_WILLNEED always allocates single pages. A fault in a mapping with MADV_HUGEPAGE reads
 * one huge page (Linux 5.18), and with MADV_RANDOM no second one. */
void large_io_load(int fd, int64_t offset, int64_t n)
{
        void *map = (size_t)getpagesize() == FILE_ALIGN
                            ? mmap(NULL, LARGE_IO_SIZE, PROT_READ, MAP_SHARED, fd, offset)
                            : MAP_FAILED;

        if (map != MAP_FAILED) {
                if (madvise(map, LARGE_IO_SIZE, MADV_HUGEPAGE) == 0 &&
                    madvise(map, LARGE_IO_SIZE, MADV_RANDOM) == 0)
                        (void)madvise(map, FILE_ALIGN, MADV_POPULATE_READ);
                (void)munmap(map, LARGE_IO_SIZE);
        }
        if (!file_is_cached(fd, offset, n))
                file_will_need(fd, offset, n);
}
