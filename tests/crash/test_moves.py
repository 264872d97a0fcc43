"""Crashes and power cuts in the middle of a resilver or a mirror job, whose records share their syncs.

Each disk is a file system of its own, so that a cut can keep the recent writes of some disks, and lose those of others."""

import contextlib
import json
import pathlib
import random
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import loopfs
from lib.orlop import Node, StartFailed, until
from lib.wire import DISCONNECTED

NAMES = [f"{i:04}" for i in range(900)]
MIXED = {name: 50_000 if int(name) % 50 == 7 else int(name) for name in NAMES}
FILES = dict.fromkeys(NAMES[:400], 33_000)


class Machine:
    def __init__(self, base: pathlib.Path, seed: int, fs: str) -> None:
        self.sizes = MIXED
        self.rng, self.runs, self.disks = random.Random(seed), 0, list[loopfs.LoopFs]()
        for i in range(4):
            (base / str(i)).mkdir()
            self.disks.append(disk := loopfs.LoopFs(fs, base / str(i), 400))
            disk.attach()
            disk.mount()
        self.paths = [disk.mnt / "store" for disk in self.disks]
        self.node = Node(self.paths[:2]).start()
        with self.node.wire() as w:
            (self.target,) = json.loads(w.request("GET", "/v1/daemon?what=smap")[2])["tmap"]

    def data_of(self, name: str) -> bytes:
        return random.Random(name).randbytes(self.sizes[name])

    def fill(self, copies: int) -> None:
        def put(names: list[str]) -> None:
            with self.node.wire() as w:
                for name in names:
                    w.expect(w.put("b", name, self.data_of(name)))

        with self.node.wire() as w:
            w.expect(w.create_bucket("b", {"mirror": {"enabled": True, "copies": copies}} if copies > 1 else None))
        with ThreadPoolExecutor(8) as clients:
            list(clients.map(put, [list(self.sizes)[i::8] for i in range(8)]))

    def cut_power(self, lucky: list[loopfs.LoopFs]) -> None:
        """The lucky disks have stored all that was written to them."""
        self.node.kill()
        for disk in self.disks:
            if disk in lucky:
                subprocess.run(["sync", "-f", disk.mnt], check=True)
            disk.cut()
            disk.umount()
            disk.mount()

    def has_finished(self, kind: str) -> bool:
        with self.node.wire() as w:
            reply = w.expect(w.request("GET", "/v1/cluster?what=qryxstats", json.dumps({"kind": kind})), 200, 404)
        parts = [part for parts in json.loads(reply[2]).values() for part in parts] if reply[0] == 200 else []
        assert not any(part["err"] for part in parts), parts
        return bool(parts) and all(part["end-time"] > "0002" for part in parts)

    def add_disks(self) -> None:
        self.node.stop()
        self.node.dirs = self.paths
        self.node.start().kill()

    def resilver_dies_after(self, batches: int) -> bool:
        return self.resilver_dies(f"point:store.commit.after:{batches}:kill")

    def resilver_dies(self, fault: str) -> bool:
        self.node.env["ORLOP_FAULT"] = fault
        try:
            self.node.start()
            self.node.allowed_exits.add(-9)
            self.runs += 1
            with contextlib.suppress(*DISCONNECTED), self.node.wire() as w:  # the automatic start comes seconds later
                w.expect(w.action("PUT", "/v1/cluster", "start", {"kind": "resilver", "DaemonID": self.target}), 200, 409)
            until("the resilver", lambda: not self.node.alive() or self.has_finished("resilver"), every=0.02)
        except StartFailed as failure:
            assert failure.status == -9, failure
        del self.node.env["ORLOP_FAULT"]
        return not self.node.alive()

    def lose(self, path: pathlib.Path) -> None:
        with self.node.wire() as w:
            message = json.dumps({"action": "disable-mp", "value": str(path)})
            w.expect(w.request("POST", "/v1/reverse/daemon/mountpaths?dntres=true", message, {"Ais-Node-Id": self.target}))

    def check(self) -> None:
        with self.node.wire() as w:
            assert [name for name in self.sizes if w.get("b", name)[2] != self.data_of(name)] == []
            assert w.names("b") == list(self.sizes)


@pytest.fixture
def fs() -> str:
    return "ext4"


@pytest.fixture
def machine(tmp_path: pathlib.Path, seed: int, fs: str) -> Iterator[Machine]:
    if reason := loopfs.why_not(fs):
        pytest.skip(reason)
    m = Machine(tmp_path, seed, fs)
    yield m
    m.node.kill()
    for disk in m.disks:
        disk.detach()


@pytest.mark.parametrize("copies", [1, 2])
def test_an_interrupted_resilver_loses_nothing(machine: Machine, copies: int) -> None:
    m = machine
    m.fill(copies)
    m.add_disks()
    batches = 1
    while m.resilver_dies_after(batches):
        if m.rng.random() < 0.8:  # the new disks lose what was not synced, while the old ones may have stored a removal
            m.cut_power(m.disks[:2] if m.rng.random() < 0.7 else m.rng.sample(m.disks, 2))
        batches += m.rng.randrange(20, 60) if copies > 1 else 1 if m.runs else 3
    assert m.runs > 3
    m.cut_power([])
    m.node.start()
    m.check()
    if copies > 1:
        m.lose(m.rng.choice(m.paths[1:]))
        m.check()


@pytest.mark.parametrize("fs", ["ext4", "xfs"])
def test_moved_files_share_their_syncs(machine: Machine) -> None:
    """The old disks keep their removals, so a file is lost unless its group was synced. The first run ends between a
    group's sync and its records."""
    m = machine
    m.sizes = FILES
    m.fill(1)
    m.add_disks()
    assert m.resilver_dies("syncfs:1:kill-after")
    m.cut_power(m.disks[:2])
    before = sum(disk.flushes() for disk in m.disks[2:])
    assert not m.resilver_dies("")
    flushes, log = sum(disk.flushes() for disk in m.disks[2:]) - before, m.node.log()
    m.cut_power(m.disks[:2])
    m.node.start()
    m.check()
    moved = sum(len(list(path.glob("orlop/content/*/*"))) for path in m.paths[2:])
    print(f"{flushes} flushes for {moved} files, including the start")
    assert moved > len(FILES) / 3
    assert flushes < 1.2 * moved or "a group of files was slow" in log


@pytest.mark.parametrize("call", ["syncfs", "sync_file_range"])
def test_the_files_of_a_failed_group_are_written_again(machine: Machine, call: str) -> None:
    m = machine
    m.sizes = dict(list(FILES.items())[:200])
    m.fill(1)
    m.add_disks()
    assert not m.resilver_dies(f"{call}:1+:EIO")
    assert "a group of files is written again" in m.node.log()
    assert sum(len(list(path.glob("orlop/content/*/*"))) for path in m.paths) == len(m.sizes)
    m.cut_power(m.disks[:2])
    m.node.start()
    m.check()


def test_the_copies_of_a_finished_mirror_job_survive_a_power_cut(machine: Machine) -> None:
    m = machine
    m.fill(1)
    with m.node.wire() as w:
        w.expect(w.action("POST", "/v1/buckets/b", "make-n-copies", 2))
    until("the mirror job", lambda: m.has_finished("make-n-copies"), every=0.005)
    m.cut_power([])
    m.node.start()
    m.lose(m.paths[1])
    m.check()


def mirror_files(m: Machine, fault: str) -> float:
    """Returns the job's flushes for each object. Each disk gets one group, so no slow one can prevent another."""
    m.sizes = dict(list(FILES.items())[:160])
    m.fill(1)
    m.node.stop()
    m.node.env["ORLOP_FAULT"] = fault
    m.node.start()
    del m.node.env["ORLOP_FAULT"]
    before = sum(disk.flushes() for disk in m.disks)
    with m.node.wire() as w:
        w.expect(w.action("POST", "/v1/buckets/b", "make-n-copies", 2))
    until("the mirror job", lambda: m.has_finished("make-n-copies"), every=0.005)
    return (sum(disk.flushes() for disk in m.disks) - before) / len(m.sizes)


def check_mirrored_files(m: Machine) -> None:
    m.cut_power([])
    files = sorted(file.read_bytes() for path in m.paths for file in path.glob("orlop/content/*/*"))
    expected = sorted(2 * [m.data_of(name) for name in m.sizes])
    assert len(files) == len(expected) and all(map(bytes.startswith, files, expected))
    m.node.start()
    m.lose(m.paths[1])
    m.check()


@pytest.mark.parametrize("fs", ["ext4", "xfs"])
def test_mirrored_files_share_their_syncs(machine: Machine) -> None:
    """Single copies take at least two flushes each."""
    flushes = mirror_files(machine, "")
    print(f"{flushes:.2f} flushes for each object")
    check_mirrored_files(machine)
    assert flushes < 1


def test_the_mirror_copies_of_a_failed_group_are_written_again(machine: Machine) -> None:
    mirror_files(machine, "syncfs:1+:EIO")
    assert "a group of files is written again" in machine.node.log()
    check_mirrored_files(machine)
