/* os/large_io.c: see large_io.h. */
#include "os/large_io.h"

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
