"""The slow devices of the scale model: a network card for each node, or two disks. They need root."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import subprocess
from collections.abc import Iterator

from lib.loopfs import LoopFs
from lib.network import run
from lib.orlop import Cluster, until


class Cards:
    rate = 10_000_000  # bytes per second in each direction

    def __init__(self, cluster: Cluster) -> None:
        self.switch_ports = [f"v{cluster.base}-{m.number}" for m in cluster.members]
        self.ends: list[tuple[list[str], str]] = [([], port) for port in self.switch_ports]
        self.ends += [(["-n", m.ns], "eth0") for m in cluster.members]

    @contextlib.contextmanager
    def throttled(self) -> Iterator[None]:
        limit = f"tbf rate {self.rate}bps burst 128k latency 100ms".split()
        for where, name in self.ends:
            run("tc", *where, "qdisc", "add", "dev", name, "root", *limit)
        yield
        for where, name in self.ends:
            run("tc", *where, "qdisc", "del", "dev", name, "root")

    def counted(self, writes: bool) -> list[int]:
        """The bytes that each node has received, or sent."""
        links = json.loads(subprocess.check_output(["ip", "-s", "-j", "link"]))
        counters = {link["ifname"]: link["stats64"]["tx" if writes else "rx"]["bytes"] for link in links}
        return [counters[port] for port in self.switch_ports]


class Disks:
    rate = 3_000_000  # bytes per second in each direction

    def __init__(self, cluster: Cluster, stack: contextlib.ExitStack, count: int = 2) -> None:
        """Gives each member so many file systems. Call it before the cluster starts."""
        v1 = pathlib.Path("/sys/fs/cgroup/blkio")
        self.is_v1 = v1.exists()
        self.group = (v1 if self.is_v1 else v1.parent) / f"orlop-bench-{cluster.base}"
        self.group.mkdir()
        stack.callback(until, "the removal of the cgroup", self._remove_group)
        self.disks: list[LoopFs] = []
        for member in cluster.members:
            member.dirs = [self._add(member.dir / f"disk{i}", stack) for i in range(count)]

    def _remove_group(self) -> bool:
        self.group.rmdir()
        return True

    def _add(self, folder: pathlib.Path, stack: contextlib.ExitStack) -> pathlib.Path:
        folder.mkdir(parents=True)
        disk = LoopFs("ext4", folder, 2048)
        disk.journal_mib = 128  # a full journal would stop all writes to the disk
        disk.attach()
        stack.callback(disk.detach)
        disk.mount("noinit_itable")
        self.disks.append(disk)
        return pathlib.Path(disk.mnt, "data")

    def limit(self, pids: list[int]) -> None:
        for pid in pids:
            (self.group / "cgroup.procs").write_text(str(pid))

    def _numbers(self) -> list[str]:
        devices = [disk.mnt.stat().st_dev for disk in self.disks]
        return [f"{os.major(device)}:{os.minor(device)}" for device in devices]

    def _set_rate(self, rate: int) -> None:
        for device in self._numbers():
            for way in ("read", "write"):
                if self.is_v1:
                    (self.group / f"blkio.throttle.{way}_bps_device").write_text(f"{device} {rate}")
                else:
                    (self.group / "io.max").write_text(f"{device} {way[0]}bps={rate or 'max'}")

    @contextlib.contextmanager
    def throttled(self) -> Iterator[None]:
        """Also drops the files from the page cache."""
        for path in (path for disk in self.disks for path in disk.mnt.rglob("*")):
            with contextlib.suppress(FileNotFoundError, IsADirectoryError), path.open("rb") as file:
                os.fdatasync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        self._set_rate(self.rate)
        yield
        self._set_rate(0)

    def counted(self, writes: bool) -> list[int]:
        """The bytes that each disk has written, or read."""
        stats = [pathlib.Path(f"/sys/dev/block/{device}/stat").read_text().split() for device in self._numbers()]
        return [512 * int(fields[6 if writes else 2]) for fields in stats]
