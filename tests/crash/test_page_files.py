"""Pages whose objects have files (docs/design/pages.md#groups-of-files): their costs, power cuts, and failing syncs.

Each node has a file system of its own, so that no node's sync saves the files of another."""

import contextlib
import random
import shutil
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import loopfs, pages
from lib.accounts import admin_of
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

    def restart(self, member: Member, *faults: str) -> None:
        assert not member.alive() or member.stop() == 0
        member.env["ORLOP_FAULT"] = ";".join([pages.ALWAYS_GROUPS, *faults])
        member.start()
        self.settle().rebalanced()

    def start_all(self) -> None:
        with ThreadPoolExecutor() as pool:
            list(pool.map(Member.start, self.members))
        self.settle().rebalanced()

    def create(self, bucket: str, versions: bool = False) -> None:
        with self.wire() as w:
            w.expect(w.create_bucket(bucket, {"redundancy": "3"}))
            if versions:
                w.expect(w.request("PUT", f"/s3/{bucket}?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"))

    def promote(self, bucket: str, objects: dict[str, bytes], versions: bool = False) -> str:
        self.create(bucket, versions)
        with pages.files(objects) as folder:
            return pages.wait(self, pages.start_promote(self, bucket, folder))

    def check(self, bucket: str, objects: dict[str, bytes]) -> None:
        with self.wire(timeout=60) as w:
            assert w.names(bucket) == sorted(objects)
            assert [name for name, data in objects.items() if w.expect(w.get(bucket, name))[2] != data] == []

    def files_of(self, member: Member) -> list[bytes]:
        return [path.read_bytes() for path in member.dirs[0].glob("orlop/content/*/*") if not path.suffix]

    def lacks(self, member: Member, objects: dict[str, bytes]) -> list[str]:
        """Reads the disk, so that no repair can hide a loss."""
        files = {data[:64]: data for data in self.files_of(member)}
        return [name for name, data in objects.items() if not files.get(data[:64], b"").startswith(data)]

    def flushes(self, members: list[Member]) -> int:
        return sum(self.disks[member].flushes() for member in members)


def samples(kind: str, count: int = 300) -> dict[str, bytes]:
    return {f"{i:04}": random.Random(f"{kind}{i}").randbytes(33_000 + i) for i in range(count)}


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
            c.disks[member] = disk = loopfs.LoopFs(fs, member.dir, 6000)  # With less than 4 GiB free, versions take no pages.
            undo.callback(disk.detach)
            disk.attach()
            disk.mount()
            member.dirs = [disk.mnt / "disk"]
            member.env["ORLOP_FAULT"] = pages.ALWAYS_GROUPS
        undo.enter_context(c).rebalanced()
        yield c


@pytest.mark.parametrize("number", [1, 2], ids=["xfs", "ext4"])
def test_a_repair_shares_its_syncs(c: Machines, number: int) -> None:
    """The node that returns owns a third of the names, and is a holder of the others. Single copies take three flushes.
    This test comes first, because a repair makes small groups if its node has served any client since the last repair."""
    victim, bucket, objects = c.members[number], f"repaired{number}", samples(f"repaired{number}")
    assert victim.stop() == 0
    assert c.promote(bucket, objects) == ""
    c.admin("set-config", {"rebalance": {"enabled": False}})
    victim.start()
    c.settle()
    before = c.flushes([victim])
    c.admin("set-config", {"rebalance": {"enabled": True}})
    c.rebalanced()
    flushes = (c.flushes([victim]) - before) / len(objects)
    print(f"{flushes:.2f} flushes for each repaired object")
    c.cut_power([victim])
    assert c.lacks(victim, objects) == []
    c.restart(victim)
    assert flushes < 1


def test_few_syncs_make_all_copies_durable(c: Machines) -> None:
    """Single writes take eight flushes and two calls for each object."""
    earlier = {member: set(c.files_of(member)) for member in c.members}
    before = c.flushes(c.members), pages.metric(c.members, "worker_tasks_total")
    assert c.promote("promoted", OBJECTS) == ""
    c.create("copied")
    assert pages.wait(c, pages.start_copy(c, "promoted", "copied")) == ""
    flushes = (c.flushes(c.members) - before[0]) / (2 * len(OBJECTS))
    tasks = (pages.metric(c.members, "worker_tasks_total") - before[1]) / (2 * len(OBJECTS))
    print(f"{flushes:.2f} flushes and {tasks:.2f} tasks for each object")
    c.create("uploaded")
    before_upload = c.flushes(c.members)
    with pages.files(OBJECTS) as folder:
        admin_of(c).orlop("put", "-r", folder, "ais://uploaded/")
    upload_flushes = (c.flushes(c.members) - before_upload) / len(OBJECTS)
    print(f"{upload_flushes:.2f} flushes for each uploaded object")
    assert c.promote("few", FEW) == ""

    c.cut_power(c.members)
    expected = sorted(data for data in [*list(OBJECTS.values()) * 3, *FEW.values()] if len(data) > 32768)
    for member in c.members:  # before a repair can hide a loss
        files = sorted(data for data in c.files_of(member) if data not in earlier[member])
        assert len(files) == len(expected) and all(map(bytes.startswith, files, expected)), member.name
    c.start_all()
    for bucket, objects in ("promoted", OBJECTS), ("copied", OBJECTS), ("uploaded", OBJECTS), ("few", FEW):
        c.check(bucket, objects)
    assert max(flushes, upload_flushes) < 2 and tasks < 1.5


def test_the_descriptions_of_versions_share_their_syncs(c: Machines) -> None:
    """fsck takes a version's ID from a second file at its owner."""
    objects, before = samples("versions"), c.flushes(c.members)
    assert c.promote("versions", objects, versions=True) == ""
    flushes = (c.flushes(c.members) - before) / len(objects)
    print(f"{flushes:.2f} flushes for each version")
    c.cut_power(c.members)
    described = [path.read_bytes() for member in c.members for path in member.dirs[0].glob("orlop/content/*/*.self")]
    assert sorted(text[42:46].decode() for text in described) == sorted(objects)  # The name follows the header and the bucket.
    assert [c.lacks(member, objects) for member in c.members] == [[], [], []]
    c.start_all()
    c.check("versions", objects)
    assert flushes < 2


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
    c.restart(victim)
    c.check("crashed", OBJECTS)
