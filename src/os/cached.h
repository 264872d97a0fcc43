/* os/cached.h: file calls that use only the kernel's caches, and fail instead of waiting for a disk.
 * They also fail while faults are injected, so that the ordinary call meets those. Threads: any. */
#ifndef ORLOP_OS_CACHED_H
#define ORLOP_OS_CACHED_H

#include <stdint.h>
#include <sys/types.h>

/* Opens a file for reading. -1: use file_open(), as always before Linux 5.12. */
int cached_open(int dirfd, const char *path);
/* Reads up to n bytes, and stops at the first that is not cached. -1: use file_pread(). */
ssize_t cached_pread(int fd, void *p, size_t n, int64_t offset);

/* Unlike the calls above, this one waits: for the reads that file_will_need() has started in a
 * range. It ignores errors and injected faults. Threads: workers. */
void cached_await(int dirfd, const char *path, int64_t offset, int64_t n);

#endif
