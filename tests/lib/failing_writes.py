"""A disk whose writes return EIO. A preloaded library fails them, so this does not require root."""

from __future__ import annotations

import pathlib
import subprocess

SOURCE = r"""
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
ssize_t pwrite(int fd, const void *p, size_t n, off_t offset)
{
        char link[32], file[4096] = "", disk[4096];
        ssize_t length = readlink(MARK, disk, sizeof(disk));
        snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
        if (length <= 0 || readlink(link, file, sizeof(file)) <= length || memcmp(file, disk, length) != 0)
                return syscall(SYS_pwrite64, fd, p, n, offset);
        errno = EIO;
        return -1;
}
ssize_t pwrite64(int, const void *, size_t, off_t) __attribute__((alias("pwrite")));
"""


class FailingWrites:
    """Start the daemons with `library` in LD_PRELOAD."""

    def __init__(self, folder: pathlib.Path):
        self.mark, self.library = folder / "failing-disk", folder / "failing-writes.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", f'-DMARK="{self.mark}"', "-o", self.library],
                       input=SOURCE.encode(), check=True)

    def begin(self, disk: pathlib.Path) -> None:
        self.mark.symlink_to(disk.resolve())
