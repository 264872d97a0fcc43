/* os/large_io.h: file calls that move megabytes with little work for each page.
 * Each has a fallback for kernels and file systems that lack its feature. Threads: workers. */
#ifndef ORLOP_OS_LARGE_IO_H
#define ORLOP_OS_LARGE_IO_H

#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "base/err.h"
#include "os/shared.h"

#define LARGE_IO_SIZE ((size_t)2 << 20) /* a huge page, if pages have 4 KiB */
#define LARGE_RUN_PIECES 8u             /* the most buffers of one call */

/* As file_pwrite_full(), but whole multiples of FILE_ALIGN bypass the page cache if the file system
 * allows that. p and offset are aligned to FILE_ALIGN. No other thread may read or write fd meanwhile.
 * The data is durable only after file_datasync(). */
MUST_CHECK struct err *large_io_write(int fd, const void *p, size_t n, int64_t offset);
/* The same for consecutive pieces, which reach the disk together. */
MUST_CHECK struct err *large_io_write_run(int fd, const struct iovec *pieces, unsigned count,
                                          int64_t offset);
/* As file_read_direct(). With a descriptor from large_io_open_direct(), this is one system call. */
MUST_CHECK struct err *large_io_read(const struct shared_fd *file, void *p, size_t n,
                                     int64_t offset);
/* The same for consecutive pieces. Only the last one may have an unaligned length. */
MUST_CHECK struct err *large_io_read_run(const struct shared_fd *file, const struct iovec *pieces,
                                         unsigned count, int64_t offset);
/* Whether the kernel calls this disk (fs_usage.disk) rotational. */
bool large_io_is_rotational(const char *disk);
/* Opens the file of fd once more, for direct reads. -1: that is impossible. file_read_direct() does this
 * for each read, unless it is given such a descriptor; it then has no fallback. */
int large_io_reopen(int fd);
/* The same as a shared descriptor. Null: that is impossible. */
struct shared_fd *large_io_open_direct(struct shared_fd *file);
/* Sets or clears O_DIRECT on a descriptor that no other thread uses. False: it is unchanged. */
bool large_io_set_direct(int fd, bool direct);
/* As file_allocate(), for a range. */
MUST_CHECK struct err *large_io_allocate(int fd, int64_t offset, int64_t n);

/* A mapping through which a part of a file is loaded in huge pages. It has a reference count, and
 * one thread at a time may use each reference. */
struct large_map;
/* Makes *map a mapping that includes this offset of the file. It keeps a mapping that does, because
 * each change takes a lock of the whole process. *map is null at first, and without memory. */
void large_map_move(struct large_map **map, struct shared_fd *file, int64_t offset);
/* Returns map. Null is fine. */
struct large_map *large_map_ref(struct large_map *map);
/* The last reference removes the mapping. Null is fine. */
void large_map_unref(struct large_map *map);
/* As file_will_need() for LARGE_IO_SIZE bytes at a multiple of that size, but it asks for one huge
 * page, and waits for the disk. The kernel may later read ahead from there, up to the file's end.
 * n is smaller only at that end, where the kernel uses the largest pages that fit. */
void large_map_load(const struct large_map *map, int64_t offset, int64_t n);

#endif
