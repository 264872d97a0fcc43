"""Streams seek rarely on a model hard disk. It requires root."""

import contextlib
import io
import json
import random
import tarfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import loopfs
from lib.hard_disk import HardDisk
from lib.node import scratch_until_exit
from lib.orlop import Node

MIB, MEMBERS, CLIENTS = 1 << 20, 600, 4


class Bed:
    def __init__(self, stack):
        self.disk = HardDisk(scratch_until_exit("orlop-hard-disk-"), stack)
        self.node = stack.enter_context(Node([self.disk.path / "disk"]))
        out, rng = io.BytesIO(), random.Random(1)
        with tarfile.open(fileobj=out, mode="w") as tar:
            for i in range(MEMBERS):
                info = tarfile.TarInfo(f"m{i}")
                info.size = 110 << 10
                tar.addfile(info, io.BytesIO(rng.randbytes(info.size)))
        self.shard = out.getvalue()
        with self.node.wire() as w:
            w.expect(w.create_bucket("data"))
        self.together(lambda w, i: w.expect(w.put("data", f"{i}.tar", self.shard)))

    def together(self, action):
        def client(i):
            with self.node.wire(200) as w:
                action(w, i)
        with ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(client, range(CLIENTS)))

    def seeks_of(self, action):
        """For each client. A seek for every 2 MiB would make 33."""
        self.node.stop()
        self.disk.evict()
        self.node.start()
        before = self.disk.seeks, self.disk.bytes_moved
        with self.disk.slow():
            self.together(action)
        assert self.disk.bytes_moved - before[1] > 0.9 * CLIENTS * len(self.shard)
        seeks = (self.disk.seeks - before[0]) / CLIENTS
        print(f"{seeks} seeks")
        return seeks


@pytest.fixture(scope="module")
def bed():
    if reason := loopfs.why_not("xfs"):
        pytest.skip(reason)
    with contextlib.ExitStack() as stack:
        yield Bed(stack)


def test_readers_of_files_that_were_written_together(bed):
    def read(w, i):
        assert w.expect(w.get("data", f"{i}.tar"))[2] == bed.shard
    assert bed.seeks_of(read) < 20


@pytest.mark.parametrize("part", [8 * MIB, 7 * MIB + 12345, 8 * MIB - 100])
def test_readers_of_parts(bed, part):
    """The footer gets its own buffer, shares the last one, or fits neither."""
    def write(w, i):
        upload, starts = w.upload_create("data", f"p{i}")[1], range(0, len(bed.shard), part)
        for n, at in enumerate(starts, 1):
            w.expect(w.upload_part("data", f"p{i}", upload, n, bed.shard[at:at + part]))
        w.expect(w.upload_complete("data", f"p{i}", upload, list(range(1, len(starts) + 1))))

    def read(w, i):
        assert w.expect(w.get("data", f"p{i}"))[2] == bed.shard
    bed.together(write)
    assert bed.seeks_of(read) < 30


def test_batches_in_order(bed):
    def read(w, i):
        items = [{"objname": f"{i}.tar", "archpath": f"m{n}"} for n in range(MEMBERS)]
        w.expect(w.request("GET", "/v1/ml/moss/data?provider=ais", json.dumps({"in": items, "strm": True})))
    bed.together(read)  # creates the indexes
    assert bed.seeks_of(read) < 20


@pytest.mark.parametrize("read_ahead_kib", [16384, 128])
def test_indexing(bed, read_ahead_kib):
    """It reads the header of every member. The kernel's read-ahead starts again after each gap."""
    def read_last(w, i):
        w.expect(w.request("GET", f"/v1/objects/data/new{i}.tar?provider=ais&archpath=m{MEMBERS - 1}"))
    bed.together(lambda w, i: w.expect(w.put("data", f"new{i}.tar", bed.shard)))
    bed.disk.set_read_ahead(read_ahead_kib)
    assert bed.seeks_of(read_last) < 30
