"""A cloud cache leaves inodes for writes, and evicts only what frees one. It requires root."""

import contextlib
import os
import pathlib
import re
import shutil
import sys

import pytest

from lib import loopfs, sick
from lib.cluster import Cluster
from lib.node import free_port, skip, until

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clouds"))
import azure_double
from double import Blob, Double
from place import azure_environment

INODES, RESERVE = 1024, 128
LARGE, SMALL = b"L" * 40_000, b"s" * 1000
OBJECTS = {f"small{i}": SMALL for i in range(20)} | {f"large{i}": LARGE for i in range(900)}


@pytest.fixture
def three():
    """A cluster whose nodes have one disk each, and the file systems of those disks."""
    if os.geteuid() != 0:
        skip("mounting a small file system requires root")
    loopfs.own_mounts()
    with contextlib.ExitStack() as stack:
        cloud = stack.enter_context(contextlib.closing(Double(free_port(), azure_double.Azure, 1)))
        cloud.buckets["source"] = {}
        for name, data in OBJECTS.items():
            cloud.put("source", name, Blob(data))
        c = Cluster(0, 0, 3, mountpaths=1, faults=False)
        stack.callback(shutil.rmtree, c.root, ignore_errors=True)
        disks = [stack.enter_context(sick.own_file_system(m, 0, 4000, INODES)) for m in c.members]
        for member in c.members:
            member.env.update(azure_environment(cloud.port))
        stack.enter_context(c).rebalanced().admin("set-config", {"backend": {"azure": {}}})
        until("the reserves", lambda: all(sick.has_reserve(m.dirs[0]) for m in c.members))
        yield c, disks


def metric(member, name):
    with member.wire() as w:
        return int(re.search(rf"^{name}{{.*}} (\d+)$", w.expect(w.request("GET", "/metrics"))[2].decode(), re.M)[1])


def usable_bytes(member):
    with member.wire() as w:
        text = w.expect(w.request("GET", "/metrics"))[2].decode()
    return [int(n) for n in re.findall(r'^orlop_health_usable_bytes{.*redundancy="3".*} (\d+)$', text, re.M)]


def test_the_cache_yields_its_inodes_to_writes(three):
    c, disks = three

    def least_free():
        return min(os.statvfs(fs.mnt).f_ffree for fs in disks)

    def is_cached(name):
        return w.request("HEAD", f"/v1/objects/source/{name}?provider=azure&presence=2")[0] == 200

    with c.wire(timeout=60) as w:
        w.expect(w.create_bucket("data"))
        w.expect(w.request("HEAD", "/v1/buckets/source?provider=azure"))
        w.expect(w.action("PATCH", "/v1/buckets/source?provider=azure", "set-bprops", {"redundancy": "3"}))
        c.rebalanced()
        for name, data in OBJECTS.items():
            assert w.expect(w.request("GET", f"/v1/objects/source/{name}?provider=azure"))[2] == data
        assert is_cached("large0") and not is_cached("large899")
        assert RESERVE + INODES // 10 <= least_free() <= RESERVE + INODES // 8
        assert metric(c.members[0], "orlop_mountpath_inodes") == INODES
        assert metric(c.members[0], "orlop_mountpath_free_inodes") < INODES // 3
        until("an estimate by the inodes", lambda: 0 < max(usable_bytes(c.primary()), default=0) < 200 << 20)

        # These writes take twice as many inodes as were free, in bursts that each fit.
        for burst in range(4):
            for i in range(60):
                w.expect(w.put("data", f"{burst}-{i}", LARGE))
            until("an eviction", lambda: least_free() >= RESERVE + INODES // 100 * 9)
        assert all(is_cached(name) for name, data in OBJECTS.items() if data == SMALL)
