"""Processes that see a server with 192 CPUs, and counts of what their threads share. large_server.c does the imitation.

    with large_cluster() as (server, cluster), server.counted() as counts:
        ...  # requests to cluster.members[0]
    assert counts.descriptors <= 2 and counts.busiest("pins") < 1"""

from __future__ import annotations

import contextlib
import dataclasses
import os
import pathlib
import struct
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from typing import Any

from lib.cluster import Cluster
from lib.tally import Tally

SHARED = struct.Struct("11Q")


@dataclasses.dataclass
class Counts:
    """Totals of one process, including its background work."""

    descriptors: int = 0  # opens, duplicates and closes
    proc_opens: int = 0  # opens of /proc/self/fd/N
    mappings: int = 0  # changes by mmap, munmap and madvise
    looks: int = 0  # reads of pagemap, mincore and MADV_POPULATE_READ
    threads: int = 0  # that were started
    direct_reads: int = 0
    direct_bytes: int = 0
    compares: int = 0  # calls of memcmp by the program, without its libraries
    overlapping_reads: int = 0  # that began during another one; only within cold_reads()
    locks: dict[str, list[int]] = dataclasses.field(default_factory=dict, repr=False)  # see Tally.since()

    def busiest(self, name: str) -> int:
        """The acquisitions of the busiest lock with this name, which must have been taken."""
        return self.locks[name][0]


class LargeServer:
    """Start one process, once, with `env`. `folder` is created."""

    def __init__(self, folder: pathlib.Path, cpus: int = 192, memory_gib: int = 256):
        folder.mkdir(parents=True)
        library, self._file, self._tally = folder / "large.so", folder / "counts", Tally(folder / "tally")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_suffix(".c")], check=True)
        self.env = {"LD_PRELOAD": str(library), "LARGE_FILE": str(self._file), "LARGE_CPUS": str(cpus),
                    "LARGE_MEMORY": str(memory_gib), **self._tally.env}

    @contextlib.contextmanager
    def counted(self) -> Iterator[Counts]:
        """The result is filled in when the block ends."""
        counts, before = Counts(), SHARED.unpack(self._file.read_bytes())
        self._tally.begin()
        yield counts
        for field, old, new in zip(dataclasses.fields(Counts), before[2:], SHARED.unpack(self._file.read_bytes())[2:]):
            setattr(counts, field.name, new - old)
        counts.locks = self._tally.since()
        print(counts, sorted(((n[0], name) for name, n in counts.locks.items()), reverse=True)[:6])

    @contextlib.contextmanager
    def _switched_on(self, index: int) -> Iterator[None]:
        with self._file.open("r+b", buffering=0) as f:
            os.pwrite(f.fileno(), b"\1", 8 * index)
            try:
                yield
            finally:
                os.pwrite(f.fileno(), b"\0", 8 * index)

    def syncs_held(self) -> contextlib.AbstractContextManager[None]:
        """Each upload above 32 KiB holds its worker until the block ends, as on a slow disk."""
        return self._switched_on(0)

    def cold_reads(self) -> contextlib.AbstractContextManager[None]:
        """No read is served by the page cache, and each takes 10 ms."""
        return self._switched_on(1)


@contextlib.contextmanager
def large_cluster(nodes: int = 2, cpus: int = 192, memory_gib: int = 256, env: Mapping[str, str] | None = None,
                  **options: Any) -> Iterator[tuple[LargeServer, Cluster]]:
    """A cluster with TLS, tokens, four disks in each node, and one copy on each node. Only the first node is large, and gets `env`.
    `options` are those of Cluster. The disks are not in memory, which has no direct I/O."""
    options = {"mountpaths": 4, "copies": min(nodes, 3), "secure": True, "faults": False, **options}
    with tempfile.TemporaryDirectory(prefix="orlop-large-", dir="/var/tmp") as name:
        server = LargeServer(pathlib.Path(name, "server"), cpus, memory_gib)
        cluster = Cluster(proxies=0, targets=nodes - 1, both=1, root=name, **options)
        cluster.members[0].env = {**server.env, **(env or {})}
        with cluster:
            yield server, cluster.rebalanced()
