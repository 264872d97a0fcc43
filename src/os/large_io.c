/* os/large_io.c: see large_io.h. */
#include "os/large_io.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "os/file.h"
#include "os/file_priv.h"

#ifndef MADV_POPULATE_READ
#define MADV_POPULATE_READ 22 /* Linux 5.14 */
#endif

#define MAP_SIZE ((int64_t)64 << 20) /* its page tables take at most 128 KiB */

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

struct shared_fd *large_io_open_direct(struct shared_fd *file)
{
        int fd = large_io_reopen(file->fd);
        struct shared_fd *direct = fd >= 0 ? shared_fd_new(fd) : NULL;

        if (direct != NULL)
                direct->buffered = shared_fd_ref(file);
        return direct;
}

struct err *large_io_read(const struct shared_fd *file, void *p, size_t n, int64_t offset)
{
        size_t got = 0;

        if (file->buffered == NULL)
                return file_read_direct(file->fd, p, n, offset);
        /* A disk with larger blocks refuses. Other errors show again below. */
        err_free(file_pread(file->fd, p, file_direct_room(n), offset, &got));
        if (got >= n)
                return NULL;
        return file_pread_full(file->buffered->fd, (char *)p + got, n - got, offset + (int64_t)got);
}

/* What the one call has not read is read piece by piece, which also reports its error. */
struct err *large_io_read_run(const struct shared_fd *file, const struct iovec *pieces,
                              unsigned count, int64_t offset)
{
        ssize_t got = 0;

        ASSERT(count <= LARGE_RUN_PIECES);
        if (count > 1 && file->buffered != NULL) {
                struct iovec whole[LARGE_RUN_PIECES];
                memcpy(whole, pieces, count * sizeof(*pieces));
                whole[count - 1].iov_len = file_direct_room(whole[count - 1].iov_len);
                CALL(got, "pread", false, NULL, preadv(file->fd, whole, (int)count, offset));
        }
        for (const struct iovec *x = pieces; x < pieces + count; x++) {
                got -= (ssize_t)x->iov_len;
                if (got < 0)
                        TRY(large_io_read(file, x->iov_base, x->iov_len, offset));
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

/* The mapping of a guard (os/guard.h) cannot serve for this, because it must get only verified pages.
 * Immutable, except for `refs`. */
struct large_map {
        _Atomic unsigned refs;
        struct shared_fd *file;
        int64_t offset;
        char *p; /* null: there are no huge pages for this file */
};

/* POSIX_FADV_WILLNEED always allocates single pages. A fault in a mapping with MADV_HUGEPAGE reads
 * one huge page (Linux 5.18), and with MADV_RANDOM no second one. */
static char *map_for_huge_pages(int fd, int64_t offset)
{
        char *p = (size_t)getpagesize() == FILE_ALIGN
                          ? mmap(NULL, MAP_SIZE, PROT_READ, MAP_SHARED, fd, offset)
                          : MAP_FAILED;

        if (p == MAP_FAILED)
                return NULL;
        if (madvise(p, MAP_SIZE, MADV_HUGEPAGE) == 0 && madvise(p, MAP_SIZE, MADV_RANDOM) == 0)
                return p;
        (void)munmap(p, MAP_SIZE);
        return NULL;
}

void large_map_move(struct large_map **map, struct shared_fd *file, int64_t offset)
{
        offset -= offset % MAP_SIZE;
        if (*map != NULL && (*map)->file == file && (*map)->offset == offset)
                return;
        large_map_unref(*map);
        *map = malloc(sizeof(**map));
        if (*map != NULL)
                **map = (struct large_map){ 1, shared_fd_ref(file), offset,
                                            map_for_huge_pages(file->fd, offset) };
}

struct large_map *large_map_ref(struct large_map *map)
{
        if (map != NULL)
                atomic_fetch_add_explicit(&map->refs, 1, memory_order_relaxed);
        return map;
}

void large_map_unref(struct large_map *map)
{
        if (map == NULL || atomic_fetch_sub(&map->refs, 1) != 1)
                return;
        if (map->p != NULL)
                (void)munmap(map->p, MAP_SIZE);
        shared_fd_unref(map->file);
        free(map);
}

void large_map_load(const struct large_map *map, int64_t offset, int64_t n)
{
        ASSERT(offset >= map->offset && offset + n <= map->offset + MAP_SIZE);
        if (map->p != NULL)
                (void)madvise(map->p + (offset - map->offset), FILE_ALIGN, MADV_POPULATE_READ);
        if (!file_is_cached(map->file->fd, offset, n))
                file_will_need(map->file->fd, offset, n);
}
