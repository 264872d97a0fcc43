"""A cloud cache yields its inodes and bytes to writes, which wait for that. It requires root."""

import contextlib
import http.client
import itertools
import json
import os
import pathlib
import re
import shutil
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import loopfs, sick
from lib.cluster import Cluster
from lib.node import PATIENCE, free_port, skip, until

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clouds"))
import azure_double
from double import Blob, Delayed, Double
from place import azure_environment

INODES, RESERVE, WRITERS = 1024, 128, 8
LARGE, SMALL = b"L" * 40_000, b"s" * 1000
OBJECTS = {f"small{i}": SMALL for i in range(20)} | {f"large{i}": LARGE for i in range(900)}


@contextlib.contextmanager
def cluster(nodes, mib, inodes, objects, faults=False):
    """A cluster whose nodes have one disk each, and the file systems of those disks."""
    if os.geteuid() != 0:
        skip("mounting a small file system requires root")
    loopfs.own_mounts()
    with contextlib.ExitStack() as stack:
        cloud = stack.enter_context(contextlib.closing(Double(free_port(), azure_double.Azure, 1)))
        cloud.buckets["source"] = {}
        for name, data in objects.items():
            cloud.put("source", name, Blob(data))
        c = Cluster(0, 0, nodes, mountpaths=1, faults=faults)
        stack.callback(shutil.rmtree, c.root, ignore_errors=True)
        disks = [stack.enter_context(sick.own_file_system(m, 0, mib, inodes)) for m in c.members]
        for member in c.members:
            member.env.update(azure_environment(cloud.port))
        stack.enter_context(c).rebalanced().admin("set-config", {"backend": {"azure": {}}})
        c.cloud = cloud
        until("the reserves", lambda: all(sick.has_reserve(m.dirs[0]) for m in c.members))
        yield c, disks


@pytest.fixture
def three():
    with cluster(3, 4000, INODES, OBJECTS) as started:
        yield started


def metric(member, name):
    with member.wire() as w:
        return int(re.search(rf"^{name}{{.*}} (\d+)$", w.expect(w.request("GET", "/metrics"))[2].decode(), re.M)[1])


def usable_bytes(member):
    with member.wire() as w:
        text = w.expect(w.request("GET", "/metrics"))[2].decode()
    return [int(n) for n in re.findall(r'^orlop_health_usable_bytes{.*redundancy="3".*} (\d+)$', text, re.M)]


def evictions_for_writes(w):
    return w.expect(w.request("GET", "/v1/cluster?what=qryxstats", json.dumps({"kind": "lru"})))[2].count(b"writes wait for space")


def write_until_full(c, data, cloud_names, headers=None):
    """Writes beside a reader of the cloud until each writer gets 507. Returns the number of stored objects."""
    numbers, full = itertools.count(), threading.Event()

    def read():
        with c.wire(timeout=60) as w:
            for name in itertools.takewhile(lambda _: not full.wait(0.01), itertools.cycle(cloud_names)):
                w.expect(w.request("GET", f"/v1/objects/source/{name}?provider=azure", None, headers), 200, 206)

    def write(_):
        with c.wire(timeout=60) as w:
            for stored in itertools.count():
                if w.expect(w.put("data", f"o{next(numbers)}", data), 200, 507)[0] == 507:
                    return stored

    with ThreadPoolExecutor(1 + WRITERS) as pool:
        reader = pool.submit(read)
        try:
            stored = sum(pool.map(write, range(WRITERS)))
        finally:
            full.set()
        reader.result()
    return stored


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

        for i in range(60):  # These writes fit, and pass the mark.
            w.expect(w.put("data", f"first{i}", LARGE))
        until("an eviction", lambda: least_free() >= RESERVE + INODES // 100 * 9)

        write_until_full(c, LARGE, [name for name in OBJECTS if name.startswith("large")])
        assert not any(is_cached(name) for name, data in OBJECTS.items() if data == LARGE)
        assert all(is_cached(name) for name, data in OBJECTS.items() if data == SMALL)
        assert least_free() >= RESERVE // 2

        # The small objects cannot help. Once each node has found that out, it refuses writes without another eviction.
        before = evictions_for_writes(w)
        for i in range(30):
            w.expect(w.put("data", f"refused{i}", LARGE), 507)
        assert before > 0 and evictions_for_writes(w) - before <= len(c.members)


@pytest.mark.parametrize("cached, written, props", [
    (1 << 20, 3 << 20, {}),
    (30_000, 30_000, {}),
    (1 << 20, 1 << 20, {"extra": {"cold_range": "pieces"}}),
], ids=["files", "small", "pieces"])
def test_the_cache_yields_its_bytes_to_writes(cached, written, props):
    objects = dict.fromkeys((f"o{i}" for i in range((150 << 20) // cached)), os.urandom(cached))
    headers = {"Range": f"bytes=1-{cached - 2}"} if props else {}
    with cluster(1, 200, None, objects) as (c, [fs]), c.wire(timeout=60) as w:
        w.expect(w.create_bucket("data"))
        w.expect(w.request("HEAD", "/v1/buckets/source?provider=azure"))
        if props:
            w.expect(w.action("PATCH", "/v1/buckets/source?provider=azure", "set-bprops", props))
        empty = shutil.disk_usage(fs.mnt).free
        for name in objects:
            w.expect(w.request("GET", f"/v1/objects/source/{name}?provider=azure", None, headers), 200, 206)
        assert shutil.disk_usage(fs.mnt).free < empty // 2

        w.expect(w.put("data", "large", os.urandom(empty // 2)))
        stored = empty // 2 + written * write_until_full(c, os.urandom(written), list(objects), headers)
        assert stored > (empty - shutil.disk_usage(fs.mnt).total // 8) * 0.75


def runs(w, query):
    targets = json.loads(w.expect(w.request("GET", "/v1/cluster?what=qryxstats", json.dumps(query)))[2])
    return [run for of_target in targets.values() for run in of_target]


def has_ended(run):
    return not run["end-time"].startswith("0001")


def test_an_eviction_ends_when_writes_have_taken_its_space(tmp_path, monkeypatch):
    """The write for which it began fits before its end, and another one waits by then."""
    monkeypatch.setenv("ORLOP_FAULT", "point:cache.evicted:1:hold")
    monkeypatch.setenv("ORLOP_FAULT_RELEASE", str(release := tmp_path / "release"))
    monkeypatch.setenv("ORLOP_LOG_LEVEL", "debug")
    objects = dict.fromkeys((f"o{i}" for i in range(150)), os.urandom(1 << 20))
    with cluster(1, 200, None, objects) as (c, _), c.wire(timeout=60) as w, ThreadPoolExecutor(1) as pool:
        log = c.members[0].log
        w.expect(w.create_bucket("data"))
        for name in objects:
            w.expect(w.request("GET", f"/v1/objects/source/{name}?provider=azure"))

        def write_until_the_end():
            for i in itertools.takewhile(lambda _: "an eviction ends" not in log(), itertools.count()):
                w.expect(w.put("data", f"o{i}", bytes(3 << 20)))

        try:
            w.expect(w.put("data", "first", bytes(50 << 20)))
            until("the end of the eviction", lambda: "held at the fault point cache.evicted" in log())
            assert (waits := log().count("a write waits for an eviction")) > 0
            writer = pool.submit(write_until_the_end)
            until("another waiting write", lambda: log().count("a write waits for an eviction") > waits)
        finally:
            release.touch()
        writer.result()
        assert re.search("an eviction ends: (.*)", log())[1] == "writes have taken its space"


@pytest.fixture
def held_by_readers(monkeypatch):
    """A node whose cache takes most of the disk, and a function that ends the slow reads of all that data."""
    monkeypatch.setenv("ORLOP_LOG_LEVEL", "debug")
    objects = dict.fromkeys("abcd", os.urandom(28 << 20))
    with cluster(1, 200, None, objects, faults=True) as (c, _), c.wire(timeout=60) as w, ThreadPoolExecutor(4) as pool:
        w.expect(w.create_bucket("data"))
        hurry = threading.Event()

        def read(response):
            data = bytearray()
            while not hurry.wait(0.1):
                data += response.read(16_000)
            return data + response.read() == objects["a"]

        def finish():
            hurry.set()
            assert all(reader.result() for reader in readers)

        readers = []
        try:
            for name in objects:
                path = f"/v1/objects/source/{name}?provider=azure"
                w.expect(w.request("GET", path))
                until("the copy", lambda: w.request("HEAD", path + "&presence=2")[0] == 200)
                link = http.client.HTTPConnection("127.0.0.1", c.members[0].port, timeout=60)
                link.request("GET", path)
                readers.append(pool.submit(read, link.getresponse()))
            yield c, w, finish
        finally:
            hurry.set()


def announce_write(c, size):
    link = http.client.HTTPConnection("127.0.0.1", c.members[0].port, timeout=60)
    link.request("PUT", "/v1/objects/data/announced", None, {"Content-Length": str(size)})
    return link


def test_writes_wait_for_the_readers_of_evicted_objects(held_by_readers):
    c, w, finish = held_by_readers
    data = os.urandom(80 << 20)
    c.cloud.buckets["other"] = {}
    c.cloud.put("other", "large", Blob(data))
    w.expect(w.request("HEAD", "/v1/buckets/other?provider=azure"))
    job = c.admin("copy-bck", {}, method="POST", path="/v1/buckets/other?provider=azure&bck_to=ais/@%23/data/").strip('"')
    until("an eviction for the job", lambda: metric(c.members[0], "ais_target_lru_evict_count"))

    assert announce_write(c, len(data)).getresponse().status == 503  # The job's first wait has expired too.
    assert announce_write(c, 1 << 30).getresponse().status == 507
    finish()
    [run] = until("the job", lambda: [r for r in runs(w, {"id": job}) if has_ended(r)])
    assert not run.get("err") and not run.get("abort-err"), run
    assert w.expect(w.get("data", "large"))[2] == data


def test_a_stopping_node_responds_to_waiting_writes(held_by_readers):
    c, _, finish = held_by_readers
    link = announce_write(c, 80 << 20)
    until("an eviction", lambda: metric(c.members[0], "ais_target_lru_evict_count"))
    with ThreadPoolExecutor(1) as pool:
        stopped = pool.submit(c.members[0].stop)
        assert link.getresponse().status == 503
        link.close()
        finish()
        assert stopped.result() == 0


def test_a_waiting_write_makes_way_for_an_epoch(held_by_readers):
    """The epoch of a join is late, because a delete waits for the cloud."""
    c, w, finish = held_by_readers
    log = c.members[0].log
    c.cloud.put("source", "slow", Blob(SMALL))
    c.cloud.delayed.append(late := Delayed("DELETE .*/slow$", breaks=False))

    def is_interrupted():
        with contextlib.closing(announce_write(c, 80 << 20)) as link:
            assert link.getresponse().status == 503
        return "stops waiting for an eviction, because an epoch is late" in log()

    with ThreadPoolExecutor(2) as pool:
        try:
            delete = pool.submit(w.request, "DELETE", "/v1/objects/source/slow?provider=azure")
            assert late.held.wait(PATIENCE)
            write = pool.submit(until, "an interrupted wait", is_interrupted, every=0)
            until("a waiting write", lambda: "a write waits for an eviction" in log())
            c.join()
            write.result()
        finally:
            late.go.set()
        delete.result()
    w.expect(w.put("data", "small", SMALL))
    finish()


def test_fills_in_progress_leave_inodes_to_writes():
    objects = dict.fromkeys((f"o{i}" for i in range(200)), LARGE * 2)
    with cluster(1, 4000, INODES, objects) as (c, [fs]), c.wire(timeout=60) as w:
        w.expect(w.create_bucket("data"))
        w.expect(w.request("HEAD", "/v1/buckets/source?provider=azure"))
        for i in range(os.statvfs(fs.mnt).f_ffree - RESERVE - INODES // 100 * 12 - 20):
            (fs.mnt / f"ballast{i}").touch()

        def read(name):
            with c.wire(timeout=60) as own:
                return own.expect(own.request("GET", f"/v1/objects/source/{name}?provider=azure"))[2] == objects[name]

        c.cloud.pause = 1000  # No fill has created its file yet.
        with ThreadPoolExecutor(len(objects)) as pool:
            reads = pool.map(read, objects)
            try:
                until("the reads", lambda: len(c.cloud.given) >= 100)
            finally:
                c.cloud.go_on.set()
            assert all(reads)
        assert metric(c.members[0], "ais_target_lru_evict_count") == 0
        assert os.statvfs(fs.mnt).f_ffree >= RESERVE + INODES // 100 * 11
