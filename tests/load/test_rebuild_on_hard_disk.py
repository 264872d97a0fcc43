"""A new node receives its copies or slices on a model hard disk, and they share their flushes. It requires root."""

import contextlib
import os
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import loopfs, pages
from lib.cluster import Cluster
from lib.hard_disk import HardDisk
from lib.node import scratch_until_exit


@pytest.mark.parametrize(("redundancy", "size", "count", "most"), [
    ("3", 160_000, 1000, 0.4),
    ("3", 16_000_000, 32, 6),
    ("2+1", 2_000_000, 200, 2),
])
def test_flushes_for_each_object(redundancy, size, count, most, monkeypatch):
    monkeypatch.setenv("ORLOP_FAULT", pages.ALWAYS_GROUPS)
    if reason := loopfs.why_not("xfs"):
        pytest.skip(reason)
    data = memoryview(os.urandom(size + count))
    with contextlib.ExitStack() as stack:
        disk = HardDisk(scratch_until_exit("orlop-hard-disk-"), stack)
        c = stack.enter_context(Cluster(0, 1 if redundancy == "3" else 2, both=1, mountpaths=1, faults=False,
                                        args=["--weight", "1TiB"]))
        with c.rebalanced().wire() as w:
            w.expect(w.create_bucket("data", {"redundancy": redundancy}))

        def store(first):
            with c.wire(timeout=60) as w:
                for i in range(first, count, 8):
                    w.expect(w.put("data", str(i), bytes(data[i:i + size])))
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(store, range(8)))
        c.admin("set-config", {"rebalance": {"enabled": False}})
        new = c.add("target")
        new.dirs = [disk.path / "disk"]
        new.start("--join", c.token())
        c.settle()
        os.sync()
        with disk.slow():
            c.admin("set-config", {"rebalance": {"enabled": True}})
            c.rebalanced()
        sizes = [f.stat().st_size for f in (new.dirs[0] / "orlop/content").rglob("*") if f.is_file()]
        n = len(sizes)
        print(f"\n{redundancy}, {n} files of {sum(sizes) // n} bytes: {sum(sizes) / disk.busy_s / 1e6:.1f} MB/s; "
              f"{disk.seeks / n:.2f} seeks and {disk.flushes / n:.2f} flushes for each; {disk.bytes_moved / sum(sizes):.2f} times the bytes")
        assert n >= count * 0.6
        assert disk.flushes / n < most
