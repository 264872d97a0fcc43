"""The gateway and the mount on a host that sees 192 CPUs. All results are counts."""

import contextlib
import io
import json
import os
import pathlib
import random
import re
import tarfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.large_server import Counts, LargeServer
from lib.mounts import mounted, require_fuse
from lib.orlop import Node, Wire, until

KIB = 1 << 10
OBJECTS = {f"train/{i:03}": random.Random(i).randbytes(10 * KIB) for i in range(512)}
CLIENTS = 256  # so many that each group of workers gets about its share


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with Node() as started, started.wire() as w:
        w.expect(w.create_bucket("data", {"durability": "fast"}))
        for name, data in OBJECTS.items():
            w.expect(w.put("data", name, data))
        yield started


@pytest.fixture
def server(tmp_path: pathlib.Path) -> LargeServer:
    return LargeServer(tmp_path / "server")


def gateway_of(node: Node, server: LargeServer, *options: object) -> Node:
    return Node([], env=server.env, args=["--role", "gateway", "--endpoint", node.url, "--weight", "", *options])  # loopfs.py sets a weight


def cached_bytes(w: Wire, source: str) -> int:
    found = re.search(rf'^orlop_\w+{{source="{source}"}} (\d+)', w.expect(w.request("GET", "/metrics"))[2].decode(), re.M)
    assert found
    return int(found[1])


def read_all(wires: list[Wire]) -> None:
    def read(i: int) -> bool:
        return all(Wire.expect(wires[i].get("data", name))[2] == OBJECTS[name] for name in list(OBJECTS)[i::len(wires)])

    with ThreadPoolExecutor(32) as pool:
        assert all(pool.map(read, range(len(wires))))


def read_batch(w: Wire) -> None:
    message = json.dumps({"in": [{"objname": name} for name in OBJECTS], "strm": True})
    with tarfile.open(fileobj=io.BytesIO(w.expect(w.request("GET", "/v1/ml/moss/data", message))[2])) as tar:
        assert [tar.extractfile(member).read() for member in tar] == list(OBJECTS.values())


def locks_above(counts: Counts, most: float) -> dict[str, int]:
    return {name: n[0] for name, n in counts.locks.items() if n[0] > most}


@pytest.mark.parametrize("disks", [0, 1, 4])
def test_hits_in_the_gateway_share_no_lock(node: Node, server: LargeServer, tmp_path: pathlib.Path, disks: int) -> None:
    options = [f"--cache={tmp_path}/cache{i}" for i in range(disks)] or ["--cache-size=64MiB"]
    with gateway_of(node, server, *options) as gateway, contextlib.ExitStack() as stack:
        wires = [stack.enter_context(gateway.wire(60)) for _ in range(CLIENTS)]
        read_all(wires)
        until("the cache's writes", lambda: len(list(tmp_path.glob("cache*/orlop-cache/??/*"))) == len(OBJECTS) * bool(disks))
        fetched = cached_bytes(wires[0], "cluster")
        with server.counted() as counts:
            read_all(wires)
            read_all(wires)
        assert cached_bytes(wires[0], "cluster") == fetched
        assert not locks_above(counts, 0.4 * 2 * len(OBJECTS))

        with server.counted() as counts, ThreadPoolExecutor(16) as pool:
            list(pool.map(read_batch, wires[:16]))
        assert not locks_above(counts, 0.4 * 16 * len(OBJECTS))


def test_the_shards_of_the_memory_share_one_limit(node: Node, server: LargeServer) -> None:
    with gateway_of(node, server, "--cache-size=4MiB") as gateway, gateway.wire(60) as w, node.wire() as direct:
        for _ in range(2):
            read_all([w])
        direct.expect(direct.put("data", "large", data := os.urandom(1500 * KIB)))
        assert w.expect(w.get("data", "large"))[2] == data
        fetched = cached_bytes(w, "cluster")
        assert w.expect(w.get("data", "large"))[2] == data
        assert cached_bytes(w, "cluster") == fetched, "other shards have not made room"
        used = re.search(rb"^orlop_\w+cache_memory_bytes (\d+)", w.expect(w.request("GET", "/metrics"))[2], re.M)
        assert used and 3 << 20 < int(used[1]) <= (4 << 20) + 200 * KIB


def test_a_batch_reads_the_cache_disk_concurrently(node: Node, server: LargeServer, tmp_path: pathlib.Path) -> None:
    with gateway_of(node, server, f"--cache={tmp_path}/cache") as gateway, gateway.wire(120) as w:
        read_batch(w)
        until("the cache's writes", lambda: len(list(tmp_path.glob("cache/orlop-cache/??/*"))) == len(OBJECTS))
        fetched = cached_bytes(w, "cluster")
        with server.cold_reads(), server.counted() as counts:
            read_batch(w)
        assert cached_bytes(w, "cluster") == fetched
        assert counts.overlapping_reads > 1.5 * len(OBJECTS)  # first the extents, then the data


@pytest.mark.parametrize(("options", "contained"), [(["--read-only"], False), ([], False), ([], True)])
def test_readers_of_small_files_share_no_lock_of_the_mount(node: Node, server: LargeServer, options: list[str], contained: bool) -> None:
    require_fuse()
    with mounted(node.url, "data", *options, contained=contained, env=server.env) as at, ThreadPoolExecutor(32) as pool:
        with server.counted() as counts:
            assert list(pool.map(lambda name: (at / name).read_bytes(), OBJECTS)) == list(OBJECTS.values())
        assert max(n[0] for name, n in counts.locks.items() if name.startswith("mount")) <= 4 * len(OBJECTS)


def test_open_files_are_read_while_renames_change_their_shard(node: Node) -> None:
    require_fuse()
    files = {f"a/b/{i}": random.Random(i).randbytes(size) for i, size in enumerate([10 * KIB, 900 * KIB, 3000 * KIB] * 2)}
    with node.wire() as w:
        w.expect(w.create_bucket("renamed", {"durability": "fast"}))
        for name, data in files.items():
            w.expect(w.put("renamed", name, data))
    with mounted(node.url, "renamed", "--cache=0") as at, ThreadPoolExecutor(2 * len(files)) as pool:
        def rename(name: str) -> None:
            path = at / name
            for i in range(12):
                path = path.rename(at / f"{name}.{i}")
                (at / f"a/b/{i}.tmp{path.name}").write_bytes(b"x")

        def read(name: str, fd: int) -> None:
            for _ in range(12):
                os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
                assert os.pread(fd, 4000 * KIB, 0) == files[name] and os.fstat(fd).st_size == len(files[name])
                assert os.listdir(at / "a/b")

        with contextlib.ExitStack() as stack:
            opened = {name: stack.enter_context((at / name).open("rb")).fileno() for name in files}
            for done in [pool.submit(read, *item) for item in opened.items()] + [pool.submit(rename, name) for name in files]:
                done.result()
        assert all((at / f"{name}.11").read_bytes() == data for name, data in files.items())
