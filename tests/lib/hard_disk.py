"""XFS on a model of a hard disk: 200 MB/s, and 8 ms for a seek or a flush. It requires root, libfuse3-dev and a loop device."""

from __future__ import annotations

import contextlib
import mmap
import os
import pathlib
import random
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from lib.orlop import until


class HardDisk:
    """It is fast, and counts nothing, outside of slow()."""

    def __init__(self, folder: pathlib.Path, stack: contextlib.ExitStack):
        self.folder, self.path = folder, folder / "fs"
        self.path.mkdir(parents=True)
        self._run("cc", "-D_FILE_OFFSET_BITS=64", str(pathlib.Path(__file__).with_suffix(".c")), "-lfuse3", "-o", "disk")
        self._run("sh", "-c", "truncate -s 64G image && truncate -s 40 sums && mkfs.xfs -q image && touch fuse")
        with (folder / "sums").open("r+b") as f:
            self._sums = memoryview(mmap.mmap(f.fileno(), 0)).cast("d")
        server = stack.enter_context(subprocess.Popen([folder / "disk", folder / "fuse"], cwd=folder, start_new_session=True))
        stack.callback(server.kill)
        until("the model disk", lambda: (folder / "fuse").stat().st_size)
        stack.callback(self._run, "umount", "--lazy", "fuse")
        self.device = self._run("losetup", "-f", "--show", "--direct-io=on", "fuse")
        stack.callback(self._run, "losetup", "-d", self.device)
        for name, value in ("rotational", "1"), ("read_ahead_kb", "128"):
            setting = pathlib.Path("/sys/block", os.path.basename(self.device), "queue", name)
            stack.callback(setting.write_text, setting.read_text())
            setting.write_text(value)
        self._run("mount", "-o", "noatime", self.device, "fs")
        stack.callback(self._run, "umount", "fs")

    def _run(self, *words: str) -> str:
        return subprocess.check_output(words, cwd=self.folder, text=True).strip()

    def set_read_ahead(self, kib: int) -> None:
        pathlib.Path("/sys/block", os.path.basename(self.device), "queue/read_ahead_kb").write_text(str(kib))

    def scatter_inodes(self) -> None:
        """Leaves every 32nd inode free, so that each new file's inode takes its own seek, as on an old file system."""
        for group in range(4):
            (folder := self.path / f"other{group}").mkdir()
            for n in range(4000):
                os.mknod(folder / str(n))
            for n in range(0, 4000, 32):
                os.unlink(folder / str(n))

    def evict(self) -> None:
        """Removes object data from the page cache."""
        self._run("sync", "-f", "fs")
        for file in filter(pathlib.Path.is_file, self.path.glob("*/orlop/content/**/*")):
            with file.open("rb") as f:
                os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def remount(self) -> None:
        """Empties all caches."""
        self._run("umount", "fs")
        self._run("mount", "-o", "noatime", self.device, "fs")

    @contextlib.contextmanager
    def slow(self) -> Iterator[None]:
        self._sums[0] = 1
        try:
            yield
        finally:
            self._sums[0] = 0

    @contextlib.contextmanager
    def saturated(self, depth: int = 24) -> Iterator[None]:
        """Random reads keep the queue full, whatever the page cache holds. Every request then waits for about 200 ms."""
        def seek(seed: int) -> None:
            rng, page = random.Random(seed), mmap.mmap(-1, 4096)
            while not ending.is_set():
                os.preadv(device.fileno(), [page], rng.randrange(64) << 30)

        ending = threading.Event()
        with open(os.open(self.device, os.O_RDONLY | os.O_DIRECT), "rb", 0) as device, self.slow(), ThreadPoolExecutor(depth) as pool:
            seekers = pool.map(seek, range(depth))
            try:
                yield
            finally:
                ending.set()
                list(seekers)

    @property
    def busy_s(self) -> float:
        return self._sums[1]

    @property
    def seeks(self) -> float:
        return self._sums[2]

    @property
    def flushes(self) -> float:
        return self._sums[3]

    @property
    def bytes_moved(self) -> float:
        return self._sums[4]
