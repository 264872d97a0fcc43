"""Partial failures of a node, and the operator's remedy. tests/matrix and tests/cluster/operator share them.

Those that take a LoopFs require root."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import random
import shutil
import subprocess
from collections.abc import Iterator

from lib import loopfs
from lib.node import note_fault
from lib.orlop import BINARY, PATIENCE, Cluster, Member, until


@contextlib.contextmanager
def own_file_system(m: Member, index: int, mib: int, inodes: int | None = None) -> Iterator[loopfs.LoopFs]:
    """Puts a disk of a node that has not started yet on a sparse ext4 image."""
    base = m.dir / f"fs{index}"
    base.mkdir(parents=True)
    fs = loopfs.LoopFs("ext4", base, mib, inodes)
    try:
        fs.attach()
        fs.mount("discard,noinit_itable")
        m.dirs[index] = fs.mnt / "disk"
        yield fs
    finally:
        fs.detach()


def has_reserve(disk: pathlib.Path) -> bool:
    return (disk / "orlop/reserve/31").exists()


def set_usage(fs: loopfs.LoopFs, percent: float) -> None:
    """Resizes a ballast file so that `df` shows this usage, if the other files allow it."""
    usage = shutil.disk_usage(fs.mnt)
    with open(fs.mnt / "ballast", "ab") as f:
        size = max(f.tell() + int((usage.used + usage.free) * percent / 100) - usage.used, 1)
        os.posix_fallocate(f.fileno(), 0, size)
        f.truncate(size)


@contextlib.contextmanager
def full(fs: loopfs.LoopFs) -> Iterator[None]:
    """Another program takes all space that is free now, but not the reserve that the node then releases."""
    note_fault()
    stat = os.statvfs(fs.mnt)
    with open(fs.mnt / "filler", "wb") as f, contextlib.suppress(OSError):
        os.posix_fallocate(f.fileno(), 0, stat.f_bfree * stat.f_frsize)
    try:
        yield
    finally:
        (fs.mnt / "filler").unlink()


@contextlib.contextmanager
def hung(fs: loopfs.LoopFs) -> Iterator[None]:
    """Every write blocks. A helper thaws the file system, also if this process is killed."""
    assert fs.mnt.is_mount()
    note_fault()
    thaw = ["sh", "-c", 'read -r _; fsfreeze --unfreeze "$0"', str(fs.mnt)]
    with subprocess.Popen(thaw, stdin=subprocess.PIPE, start_new_session=True):
        loopfs.run("fsfreeze", "--freeze", str(fs.mnt))
        yield


def empty(disk: pathlib.Path) -> None:
    """Deletes all files, while the node may be creating new ones."""
    def emptied() -> bool:
        for entry in disk.iterdir():
            (shutil.rmtree if entry.is_dir() else os.unlink)(entry)
        return not any(disk.iterdir())
    note_fault()
    until(f"{disk} to be empty", emptied)


def flip(file: pathlib.Path, offset: int) -> None:
    note_fault()
    with file.open("r+b") as f:
        os.pwrite(f.fileno(), bytes([os.pread(f.fileno(), 1, offset)[0] ^ 1]), offset)


def damage_metadata(disk: pathlib.Path, rng: random.Random) -> None:
    """Changes a bit in the largest table of a node that was stopped cleanly."""
    table = max((disk / "orlop/records").glob("*.sst"), key=lambda f: f.stat().st_size)
    flip(table, rng.randrange(table.stat().st_size // 2))


def damage_data(disk: pathlib.Path) -> int:
    """Changes a bit in every file of object data, and returns their number."""
    damaged = set()
    for file in (disk / "orlop/content").glob("*/*"):
        with contextlib.suppress(FileNotFoundError):  # a running node removes the files of replaced objects
            if not file.suffix and (inode := file.stat().st_ino) not in damaged:
                flip(file, 0)
                damaged.add(inode)
    return len(damaged)


def fsck_repair(m: Member) -> None:
    """The node is stopped. The repair drops what is damaged, so a second check finds nothing."""
    command = [m.binary, "fsck", *map(str, m.dirs)]
    repair = subprocess.run([*command[:2], "--repair", *command[2:]], capture_output=True, text=True, check=False)
    again = subprocess.run(command, capture_output=True, text=True, check=False)
    assert again.returncode == 0, (repair.stdout[-1000:], repair.stderr[-1000:], again.stdout[-1000:])


def scrub(m: Member) -> None:
    """Finds damage that no request has met, so that it does not add to the next failure. The job may fail on it."""
    subprocess.run([pathlib.Path(BINARY).with_name("orlop"), "--endpoint", f"http://{m.host}:{m.port}", "job", "start", "scrub", "--wait"],
                   capture_output=True, timeout=5 * PATIENCE, check=False)


def allow_rollbacks() -> None:
    """A node raises its start count every minute, and refuses to start from disks with an older count.
    Daemons that start from now on do not raise it, so that a Snapshot always tests the repair."""
    os.environ["ORLOP_TEST_RENEW"] = "1000000"


class Snapshot:
    """All disks of a running node at one moment. It requires allow_rollbacks()."""

    def __init__(self, m: Member):
        self.copies = {disk: m.dir / f"snapshot{i}" for i, disk in enumerate(m.dirs)}
        m.pause()
        try:
            for disk, copy in self.copies.items():
                until(f"a copy of {disk}", lambda disk=disk, copy=copy: self.copy(disk, copy))
        finally:
            m.go_on()

    @staticmethod
    def copy(source: pathlib.Path, to: pathlib.Path) -> pathlib.Path:
        shutil.rmtree(to, ignore_errors=True)
        return shutil.copytree(source, to, ignore=shutil.ignore_patterns("reserve"))

    def restore(self) -> None:
        """The node is down, and loses all later writes."""
        for disk, copy in self.copies.items():
            self.copy(copy, disk)
            shutil.rmtree(copy)


def return_disks(c: Cluster, m: Member, replace: bool) -> None:
    """Enables the disks that the node has taken out of service, or replaces them by empty ones (docs/repair/recovery.md)."""
    def mountpath(*words: object) -> None:
        loopfs.run(str(pathlib.Path(BINARY).with_name("orlop")), "--endpoint", f"http://{m.host}:{m.port}",
                   "mountpath", *map(str, words), "--node", m.ids()["target"])

    def in_service() -> bool:
        disks = m.ask("/v1/orlop/health?objects=false", PATIENCE)["disks_down"]
        out = [d for d in m.dirs if any(x["path"] == str(d) for x in disks) or str(d) not in available()]
        for disk in out:
            if not replace:
                with contextlib.suppress(RuntimeError):  # it may be outdated by now
                    mountpath("enable", disk)
                    continue
            with contextlib.suppress(RuntimeError):  # an earlier try may have done it
                mountpath("detach", "--give-up", disk)
            empty(disk)
            mountpath("attach", "--anew", disk)
        return not out

    def available() -> list[str]:
        with m.wire() as w:
            reply = w.request("GET", "/v1/reverse/daemon?what=mountpaths", None, {"Ais-Node-Id": m.ids()["target"]})
        return list(json.loads(w.expect(reply)[2])["available"])

    c.settle()
    until(f"the disks of {m.name} to be in service", in_service, 2 * PATIENCE, 2, despite=AssertionError)
