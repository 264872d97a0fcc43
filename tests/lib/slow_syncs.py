"""Disks whose syncs are slow. A preloaded library delays them, so RocksDB's and Raft's are included."""

from __future__ import annotations

import contextlib
import pathlib
import subprocess
from collections.abc import Iterator

SOURCE = r"""
#include <stdio.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
static void delay(void)
{
        char path[4096];
        snprintf(path, sizeof(path), "%s/%d", FOLDER, getpid());
        struct timespec step = { 0, 10000000 };
        for (long waited = 0;; waited += 10) {
                long ms = 0;
                FILE *f = fopen(path, "re");
                if (f != NULL) {
                        fscanf(f, "%ld", &ms);
                        fclose(f);
                }
                if (waited >= ms)
                        return;
                nanosleep(&step, NULL);
        }
}
int fsync(int fd) { delay(); return syscall(SYS_fsync, fd); }
int fdatasync(int fd) { delay(); return syscall(SYS_fdatasync, fd); }
"""


class SlowSyncs:
    """Start the daemons with `library` in LD_PRELOAD."""

    def __init__(self, folder: pathlib.Path):
        self.folder, self.library = folder, folder / "slow-syncs.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", f'-DFOLDER="{folder}"', "-o", self.library],
                       input=SOURCE.encode(), check=True)

    @contextlib.contextmanager
    def of(self, pids: list[int], seconds: float) -> Iterator[None]:
        """Each sync of these processes takes that long, or until the block ends."""
        for pid in pids:
            (self.folder / str(pid)).write_text(str(int(seconds * 1000)))
        try:
            yield
        finally:
            for pid in pids:
                (self.folder / str(pid)).unlink()
