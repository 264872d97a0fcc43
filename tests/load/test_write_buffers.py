"""The write buffers of all disks stay within a node's memory, also while journals are replayed. Requires root."""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import sick
from lib.cgroup import Cap
from lib.namespaces import own_mounts
from lib.orlop import Node, until

MIB = 1 << 20
FILLER = os.urandom(30_000)
THREADS = 4


def data(i):
    return b"%08d" % i + FILLER


def each(node, count, call):
    def some(first):
        with node.wire(60) as w:
            for i in range(first, count, THREADS):
                call(w, i)
    with ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(some, range(THREADS)))


def write(node, mib):
    count = mib * MIB // len(FILLER)
    with node.wire() as w:
        w.expect(w.create_bucket("b", {"durability": "fast"}))
    each(node, count, lambda w, i: w.expect(w.put("b", str(i), data(i))))
    return count


def check(node, count):
    def read(w, i):
        assert w.expect(w.get("b", str(i)))[2] == data(i)
    each(node, count, read)


def test_small_puts_on_disks_that_are_attached_later():
    with Cap(128) as cap, Node(1, prefix=cap.command()) as node:
        with node.wire() as w:
            target = {"Ais-Node-Id": re.search(r"target (\w+)", node.log())[1]}
            for i in range(5):
                (path := node.base / f"later{i}").mkdir()
                message = json.dumps({"action": "attach-mp", "value": str(path)})
                w.expect(w.request("PUT", "/v1/reverse/daemon/mountpaths", message, target))
        check(node, write(node, 150))
        assert node.rss_mib() < 96
        assert "disks require" not in node.log()


def test_a_start_with_more_unflushed_data_than_memory():
    """Without a limit, the node leaves its journals as release 0.6.0 did."""
    with Cap(128) as cap, Node(6) as node:
        count = write(node, 140)
        node.kill()
        assert sum(f.stat().st_size for f in node.base.rglob("*.blob")) < 10 * MIB, "the data was to stay unflushed"
        node.prefix = cap.command()
        node.start()
        assert node.rss_mib() < 64
        check(node, count)
        assert node.stop() == 0
        node.start()


@contextlib.contextmanager
def small_disk():
    own_mounts()
    with tempfile.TemporaryDirectory(prefix="orlop-disk-") as top:
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1400m,mode=700", "tmpfs", top], check=True)
        try:
            yield pathlib.Path(top)
        finally:
            subprocess.run(["umount", "--lazy", top], check=True)


def leave_free(disk, mib):
    fs = os.statvfs(disk)
    size = (fs.f_blocks - fs.f_bavail) * fs.f_frsize + mib * MIB
    subprocess.run(["mount", "-o", f"remount,size={size}", disk], check=True)


@pytest.mark.parametrize("free_mib", [2, 17])
def test_a_replay_on_a_full_disk(free_mib):
    """The disk has no reserve, and space for no flush or only for the first."""
    with Cap(128) as cap, small_disk() as disk, Node([disk / "data"]) as node:
        count = write(node, 26)
        node.kill()
        assert not (disk / "data/orlop/reserve/0").exists()
        leave_free(disk, free_mib)
        node.prefix = cap.command()
        node.start()
        assert "too full for a flush" in node.log()
        check(node, count)
        node.kill()
        leave_free(disk, 1400)
        node.start()
        assert "too full for a flush" not in node.log()
        check(node, count)
        with node.wire() as w:
            until("a write", lambda: w.put("b", "new", b"x")[0] == 200)


def fill(disk, free_mib):
    """Another program takes the rest, so that the node is also beyond its marks."""
    fs = os.statvfs(disk)
    with open(disk / "ballast", "wb") as f:
        os.posix_fallocate(f.fileno(), 0, fs.f_bavail * fs.f_frsize - free_mib * MIB)


def flushed_mib(disk):
    return sum(f.stat().st_size for f in disk.rglob("*.blob")) / MIB


@pytest.mark.parametrize("memory_mib", [128, 4096])
def test_starts_and_deletes_without_space_for_a_flush(memory_mib):
    """A failed flush ends all writes, and each start takes another file of the journal."""
    with Cap(memory_mib) as cap, small_disk() as disk, Node([disk / "data"]) as node:
        count = write(node, 26)
        node.kill()
        leave_free(disk, 100)
        fill(disk, 2)
        node.prefix = cap.command()
        for _ in range(6):
            node.start()
            check(node, count)
            count -= 1
            with node.wire() as w:
                w.expect(w.delete("b", str(count)))
            assert "No space left" not in node.log()
            node.kill()
        leave_free(disk, 1400)
        node.start()
        until("a flush", lambda: flushed_mib(disk) > 25)
        check(node, count)
        with node.wire() as w:
            assert w.get("b", str(count))[0] == 404


def test_the_reserve_makes_room_for_the_flush_after_a_replay():
    """The disk is not yet so full that the start releases the reserve."""
    with small_disk() as disk:
        leave_free(disk, 400)
        with Node([disk / "data"]) as node:
            until("the reserve", lambda: sick.has_reserve(disk / "data"))
            count = write(node, 7)
            node.kill()
            assert flushed_mib(disk) == 0
            fill(disk, 5)
            node.start()
            until("a flush", lambda: flushed_mib(disk) > 6.5)
            assert "No space left" not in node.log()
            check(node, count)


def test_too_many_disks_get_a_warning():
    with Cap(128) as cap, Node(9, prefix=cap.command()) as node:
        assert "9 disks require 144 MiB, but only 128 MiB are available" in node.log()
        check(node, write(node, 1))
