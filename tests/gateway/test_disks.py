"""A gateway uses whatever its cache disks offer, and leaves room for others. These tests need root."""

import contextlib
import os
import shutil
import subprocess

import pytest

from lib.loopfs import LoopFs, own_mounts, why_not
from lib.node import Node, until
from wiring import MIB, call, gateway_at, metric, orlop

pytestmark = pytest.mark.skipif(why_not("xfs") is not None, reason=str(why_not("xfs")))
DATA, LIMIT, UNUSABLE = os.urandom(MIB), "orlop_host_cache_disk_limit_bytes", "orlop_host_cache_unusable_disks"


@pytest.fixture(scope="module")
def node():
    own_mounts()
    with Node() as started, started.wire() as w:
        w.expect(w.create_bucket("data"))
        for i in range(40):
            w.expect(w.put("data", f"o{i}", DATA))
        yield started


@pytest.fixture
def tmpfs(node, tmp_path):
    with contextlib.ExitStack() as stack:
        def mount(mib):
            (at := tmp_path / str(mib)).mkdir(exist_ok=True)
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mib}m", "none", at], check=True)
            stack.callback(subprocess.run, ["umount", "--lazy", at], check=True)
            return at
        yield mount


@pytest.fixture
def xfs(node, tmp_path):
    fs = LoopFs("xfs", tmp_path, 8192)
    fs.attach()
    fs.mount()
    yield fs.mnt
    fs.umount()
    fs.detach()


def caching(node, *dirs, size=None):
    return gateway_at(node.url, "--memory", "16MiB", *(f"--cache={x}" for x in dirs), *([f"--cache-size={size}"] if size else []))


def epoch(g):
    """Reads all objects, and returns the MiB that came from the cluster."""
    before = metric(g, fetched := 'orlop_host_cache_read_bytes_total{source="cluster"')
    assert all(call(g, "GET", f"/s3/data/o{i}")[2] == DATA for i in range(40))
    return (metric(g, fetched) - before) / MIB


def fill(disk):
    (disk / "other").write_bytes(bytes(shutil.disk_usage(disk).free))


def test_xfs_holds_as_much_as_its_limit_says(node, xfs):
    before = shutil.disk_usage(xfs).used
    with caching(node, xfs, size="42MiB") as g:
        assert (epoch(g), epoch(g)) == (40, 0) and shutil.disk_usage(xfs).used - before < 46 * MIB


def test_it_starts_while_a_disk_hangs_and_uses_it_later(node, xfs, tmpfs):
    subprocess.run(["fsfreeze", "--freeze", xfs], check=True)
    try:
        g = caching(node, xfs / "cache", tmpfs(100)).start()
        assert (epoch(g), epoch(g), metric(g, UNUSABLE)) == (40, 0, 1) and "hangs" in g.log()
    finally:
        subprocess.run(["fsfreeze", "--unfreeze", xfs], check=True)
    with g:
        until("the disk to be used", lambda: metric(g, UNUSABLE) == 0)
        assert metric(g, LIMIT) > 1000 * MIB and epoch(g) == 0


@pytest.mark.parametrize("size", [None, "50MiB"])
def test_a_disk_that_was_full_at_the_start_is_used_later(node, tmpfs, size):
    fill(disk := tmpfs(100))
    with caching(node, disk, size=size) as g:
        assert epoch(g) == 40 and until("the fault to show", lambda: metric(g, UNUSABLE))
        (disk / "other").unlink()
        until("the disk to be used", lambda: metric(g, LIMIT) > 49 * MIB)
        orlop(g, "gateway", "warm", "ais://data")
        assert (epoch(g), metric(g, UNUSABLE)) == (0, 0)


def test_a_disk_that_is_mounted_late_is_used(node, tmpfs):
    subprocess.run(["mount", "-o", "remount,ro", disk := tmpfs(100)], check=True)
    with caching(node, disk / "cache") as g:
        assert metric(g, UNUSABLE) == 1
        tmpfs(100)
        until("the disk to be used", lambda: metric(g, UNUSABLE) == 0)
        assert (epoch(g), epoch(g)) == (40, 0)


@pytest.mark.parametrize("size", [None, "50MiB"])
def test_disks_of_different_sizes_add_up(node, tmpfs, size):
    with caching(node, tmpfs(10), tmpfs(90), size=size) as g:
        assert (epoch(g), epoch(g)) == (40, 0)
        g.stop()
        assert epoch(g.start()) == 0


def test_a_small_further_disk_never_makes_the_cache_hold_less(node, tmpfs):
    """The model fits on the large disk alone. Its segments are filled side by side, and the small disk has room for one."""
    large, small = tmpfs(128), tmpfs(16)
    with node.wire() as w:
        w.expect(w.create_bucket("models"))
        for i in range(14):
            w.expect(w.put("models", f"part-{i}", DATA * 4))
    for attempt in range(6):  # The directories' names decide the placement.
        dirs = large / str(attempt), small / str(attempt)
        with gateway_at(node.url, "--memory", "32MiB", *(f"--cache={x}" for x in dirs)) as g:
            orlop(g, "gateway", "warm", "ais://models/")
        for folder in dirs:
            shutil.rmtree(folder)


def test_directories_of_one_file_system_share_its_space(node, tmpfs):
    disk = tmpfs(40)
    with caching(node, disk / "a", disk / "b") as g:
        assert metric(g, LIMIT) == 20 * MIB and epoch(g) == 40
        until("half of the disk to be used", lambda: 16 * MIB < shutil.disk_usage(disk).used <= 20 * MIB)


@pytest.mark.parametrize("size", [None, "1GiB"])
def test_three_caches_leave_a_reserve_free(node, tmpfs, size):
    disk = tmpfs(80)
    with contextlib.ExitStack() as stack:
        gateways = [stack.enter_context(caching(node, disk / name, size=size)) for name in "abc"]
        assert [(epoch(g), metric(g, "orlop_host_cache_errors_total")) for g in gateways] == [(40, 0)] * 3
        for other in range(2):
            until("the reserve to be free", lambda: shutil.disk_usage(disk).free >= 8 * MIB)
            (disk / f"other-{other}").write_bytes(bytes(6 * MIB))
