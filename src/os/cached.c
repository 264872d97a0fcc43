/* os/cached.c: see cached.h. */
#include "os/cached.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "os/fault.h"

#ifndef SYS_openat2
#define SYS_openat2 437
#endif
#define ONLY_CACHED 0x20 /* RESOLVE_CACHED */

/* O_NONBLOCK has no effect on the reads of a regular file. */
int cached_open(int dirfd, const char *path)
{
        struct {
                uint64_t flags, mode, resolve;
        } how = { O_RDONLY | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW, 0, ONLY_CACHED };
        return fault_on ? -1 : (int)syscall(SYS_openat2, dirfd, path, &how, sizeof(how));
}

ssize_t cached_pread(int fd, void *p, size_t n, int64_t offset)
{
        if (fault_on)
                return -1;
        ssize_t got = preadv2(fd, &(struct iovec){ p, n }, 1, offset, RWF_NOWAIT);
        return got < 0 && errno == EAGAIN ? 0 : got;
}
