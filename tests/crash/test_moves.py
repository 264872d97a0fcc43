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


def data_of(name: str) -> bytes:
    return random.Random(name).randbytes(50_000 if int(name) % 50 == 7 else int(name))


class Machine:
    def __init__(self, base: pathlib.Path, seed: int) -> None:
        self.rng, self.runs, self.disks = random.Random(seed), 0, list[loopfs.LoopFs]()
        for i in range(4):
            (base / str(i)).mkdir()
            self.disks.append(disk := loopfs.LoopFs("ext4", base / str(i), 400))
            disk.attach()
            disk.mount()
        self.paths = [disk.mnt / "store" for disk in self.disks]
        self.node = Node(self.paths[:2]).start()
        with self.node.wire() as w:
            (self.target,) = json.loads(w.request("GET", "/v1/daemon?what=smap")[2])["tmap"]

    def fill(self, copies: int) -> None:
        def put(names: list[str]) -> None:
            with self.node.wire() as w:
                for name in names:
                    w.expect(w.put("b", name, data_of(name)))

        with self.node.wire() as w:
            w.expect(w.create_bucket("b", {"mirror": {"enabled": True, "copies": copies}} if copies > 1 else None))
        with ThreadPoolExecutor(8) as clients:
            list(clients.map(put, [NAMES[i::8] for i in range(8)]))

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

    def resilver_dies_after(self, batches: int) -> bool:
        self.node.env["ORLOP_FAULT"] = f"point:store.commit.after:{batches}:kill"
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
            assert [name for name in NAMES if w.get("b", name)[2] != data_of(name)] == []
            assert w.names("b") == NAMES


@pytest.fixture
def machine(tmp_path: pathlib.Path, seed: int) -> Iterator[Machine]:
    if reason := loopfs.why_not("ext4"):
        pytest.skip(reason)
    m = Machine(tmp_path, seed)
    yield m
    m.node.kill()
    for disk in m.disks:
        disk.detach()


@pytest.mark.parametrize("copies", [1, 2])
def test_an_interrupted_resilver_loses_nothing(machine: Machine, copies: int) -> None:
    m = machine
    m.fill(copies)
    m.node.stop()
    m.node.dirs = m.paths
    m.node.start().kill()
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
