"""Three voters whose state directories fail on demand (state_faults.c), and a model of their buckets."""

import concurrent.futures
import contextlib
import errno
import http.client
import itertools
import json
import pathlib
import subprocess

from control_tools import buckets, control, same_state
from lib.cluster import Cluster
from lib.node import note_fault, until

FULL = "create,allocate"  # the blocks of an open segment can still be written


class Voters(Cluster):
    def __init__(self, folder, monkeypatch, role="both"):
        library = folder / "state-faults.so"
        subprocess.run(["cc", "-shared", "-fPIC", pathlib.Path(__file__).with_name("state_faults.c"), "-o", library], check=True)
        monkeypatch.setenv("LD_PRELOAD", str(library))
        monkeypatch.setenv("UV_USE_IO_URING", "0")
        monkeypatch.setenv("ORLOP_TEST_RENEW", "2")  # seconds between two start counts
        super().__init__(**{"proxies": 0, "targets": 0, role: 3}, mountpaths=1)
        self.acknowledged, self.numbers = set(), itertools.count()

    def fail(self, member, kinds, pattern="*", error=errno.ENOSPC, times="always"):
        note_fault()
        (member.dir / "state/fault").symlink_to(f"{kinds} {error} {times} {pattern}")

    def repair(self):
        for m in self.members:
            (m.dir / "state/fault").unlink(missing_ok=True)

    def try_change(self, member, timeout=5):
        name = f"bucket{next(self.numbers)}"
        with contextlib.suppress(OSError, http.client.HTTPException), member.wire(timeout) as w:
            if w.create_bucket(name)[0] == 200:
                self.acknowledged.add(name)
        return name in self.acknowledged

    def change(self):
        until("an acknowledged change", lambda: any(self.try_change(m) for m in self.up()))

    def followers(self):
        primary = self.primary()
        return [m for m in self.members if m is not primary]

    def problems(self, words=""):
        return [p for p in self.primary().ask("/v1/orlop/health?objects=false", 20)["problems"] if words in p]

    def kill_all(self):
        for m in self.members:
            m.kill()

    def start_all(self, members=None):
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            list(pool.map(lambda m: m.start(), members or self.members))

    def check(self):
        """All three vote, accept a change, and have the same documents with every acknowledged bucket."""
        self.settle()
        self.change()
        assert self.acknowledged <= buckets(same_state(self))


def inspect(member):
    return json.loads(control(member, "inspect", "--json"))


def logs_set_aside(member):
    return sorted(p.name for p in member.dir.glob("state/orlop/raft.old*"))
