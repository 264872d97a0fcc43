"""Pages whose objects have files (docs/design/pages.md#groups-of-files): their costs, power cuts, and failing syncs.

Each node has a file system of its own, so that no node's sync saves the files of another."""

import contextlib
import random
import shutil
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import loopfs, pages
from lib.cluster import Member
from lib.orlop import Cluster, until

OBJECTS = {f"{i:04}": random.Random(i).randbytes(33_000 + i) for i in range(300)}
# Too few to share a syncfs, and at the limits of a record, a writer's buffer and a group.
FEW = {str(size): random.Random(size).randbytes(size) for size in (32768, 32769, 256 << 10, 315 << 10, 1 << 20, (1 << 20) + 1)}


class Machines(Cluster):
    disks: dict[Member, loopfs.LoopFs]

    def cut_power(self, members: list[Member]) -> None:
        for member in members:
            if member.alive():
                member.kill()
            self.disks[member].cut()
            self.disks[member].umount()
            self.disks[member].mount()

    def restart(self, member: Member, fault: str) -> None:
        assert not member.alive() or member.stop() == 0
        member.env["ORLOP_FAULT"] = fault
        member.start()
        self.settle().rebalanced()

    def create(self, bucket: str) -> None:
        with self.wire() as w:
            w.expect(w.create_bucket(bucket, {"redundancy": "3"}))

    def promote(self, bucket: str, objects: dict[str, bytes]) -> str:
        self.create(bucket)
        with pages.files(objects) as folder:
            return pages.wait(self, pages.start_promote(self, bucket, folder))

    def check(self, bucket: str, objects: dict[str, bytes]) -> None:
        with self.wire(timeout=60) as w:
            assert w.names(bucket) == sorted(objects)
            assert [name for name, data in objects.items() if w.expect(w.get(bucket, name))[2] != data] == []

    def files_of(self, member: Member) -> list[bytes]:
        return [path.read_bytes() for path in member.dirs[0].glob("orlop/content/*/*")]

    def was_slow(self) -> bool:
        return any("a group of files was slow" in member.log() for member in self.members)


@pytest.fixture(scope="module")
def c() -> Iterator[Machines]:
    if reason := loopfs.why_not("ext4") or loopfs.why_not("xfs"):
        pytest.skip(reason)
    c = Machines(0, 0, both=3, mountpaths=1, secure=True)
    c.keep, c.disks = True, {}
    with contextlib.ExitStack() as undo:
        undo.callback(shutil.rmtree, c.root, ignore_errors=True)
        for member, fs in zip(c.members, ("ext4", "xfs", "ext4"), strict=True):
            member.dir.mkdir()
            c.disks[member] = disk = loopfs.LoopFs(fs, member.dir, 600)
            undo.callback(disk.detach)
            disk.attach()
            disk.mount()
            member.dirs = [disk.mnt / "disk"]
        undo.enter_context(c).rebalanced()
        yield c


def test_few_syncs_make_all_copies_durable(c: Machines) -> None:
    """Single writes take eight flushes and two calls for each object."""
    before = sum(disk.flushes() for disk in c.disks.values()), pages.metric(c.members, "worker_tasks_total")
    assert c.promote("promoted", OBJECTS) == ""
    c.create("copied")
    assert pages.wait(c, pages.start_copy(c, "promoted", "copied")) == ""
    flushes = (sum(disk.flushes() for disk in c.disks.values()) - before[0]) / (2 * len(OBJECTS))
    tasks = (pages.metric(c.members, "worker_tasks_total") - before[1]) / (2 * len(OBJECTS))
    print(f"{flushes:.2f} flushes and {tasks:.2f} tasks for each object")
    was_slow = c.was_slow()
    assert c.promote("few", FEW) == ""

    c.cut_power(c.members)
    expected = sorted(data for data in [*OBJECTS.values(), *OBJECTS.values(), *FEW.values()] if len(data) > 32768)
    for member in c.members:  # before a repair can hide a loss
        files = sorted(c.files_of(member))
        assert len(files) == len(expected) and all(map(bytes.startswith, files, expected)), member.name
    with ThreadPoolExecutor() as pool:
        list(pool.map(Member.start, c.members))
    c.settle()
    for bucket, objects in ("promoted", OBJECTS), ("copied", OBJECTS), ("few", FEW):
        c.check(bucket, objects)
    assert (flushes < 2 and tasks < 1.5) or was_slow


def test_a_failed_group_is_written_again(c: Machines) -> None:
    victim = c.members[1]
    c.restart(victim, "syncfs:1+:EIO")
    before = len(c.files_of(victim))
    assert c.promote("failed", OBJECTS) == ""
    assert "a group of files is written again" in victim.log()
    assert len(c.files_of(victim)) - before == len(OBJECTS)
    c.check("failed", OBJECTS)


def test_a_node_loses_power_before_a_group_is_synced(c: Machines) -> None:
    victim = c.members[2]
    c.restart(victim, "syncfs:1:kill")
    victim.expect_exit(-9)
    c.promote("crashed", OBJECTS)
    until("the crash", lambda: not victim.alive())
    c.cut_power([victim])
    c.check("crashed", OBJECTS)
    c.restart(victim, "")
    c.check("crashed", OBJECTS)
