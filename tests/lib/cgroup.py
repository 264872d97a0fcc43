"""A limit of memory that the kernel enforces, for a daemon of a test. Needs root, and a memory cgroup (v1 or v2)."""

from __future__ import annotations

import os
import pathlib
import time

from lib.node import skip


class Cap:
    """A cgroup (v1 or v2) with a limit; the daemon is started in it."""

    def __init__(self, mib: int, name: str = "test"):
        v1 = pathlib.Path("/sys/fs/cgroup/memory")
        v2 = pathlib.Path("/sys/fs/cgroup")
        self.v1 = (v1 / "memory.limit_in_bytes").exists()
        given = v2 / "cgroup.subtree_control"
        if not self.v1 and not (given.exists() and "memory" in given.read_text()):
            skip("no memory cgroup here")
        self.path = (v1 if self.v1 else v2) / f"orlop-{name}-{os.getpid()}"
        try:
            self.path.mkdir()
            limit = "memory.limit_in_bytes" if self.v1 else "memory.max"
            (self.path / limit).write_text(str(mib << 20))
        except OSError as e:
            skip(f"no memory cgroup can be made here ({e.strerror}): root is needed")

    def command(self) -> list[str]:
        """Runs what follows within the limit."""
        return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.path / "cgroup.procs")]

    def peak_mib(self) -> float:
        name = "memory.max_usage_in_bytes" if self.v1 else "memory.peak"
        peak = self.path / name
        return int(peak.read_text()) / (1 << 20) if peak.exists() else float("nan")

    def __enter__(self) -> Cap:
        return self

    def __exit__(self, *_: object) -> None:
        for _ in range(50):
            try:
                self.path.rmdir()
                return
            except OSError:
                time.sleep(0.1)
