"""A node that sees 192 CPUs refuses no ordinary load, and its writes and listings scale. All results are counts."""

import collections
import contextlib
import ctypes
import http.client
import os
import pathlib
import re
import socket
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.cluster import Cluster, Member
from lib.large_server import LargeServer, large_cluster
from lib.network import need_namespaces
from lib.node import StartFailed
from lib.orlop import Node, Wire, scratch_until_exit, until
from load.common import raise_nofile, threads

KIB, MIB = 1 << 10, 1 << 20
HOST, OTHER_HOST = "192.0.2.7", "192.0.2.8"
Large = tuple[LargeServer, Cluster]


@pytest.fixture(scope="module")
def large() -> Iterator[Large]:
    with large_cluster(nodes=3) as started:
        yield started


def metric(at: Node | Member, name: str) -> int:
    with at.wire() as w:
        text = w.expect(w.request("GET", "/metrics"))[2].decode()
    values = re.findall(rf"^orlop_{re.escape(name)}\S* (\d+)$", text, re.M)
    assert values, name
    return sum(map(int, values))


def reached(at: Node | Member, limit: str) -> int:
    return metric(at, f'limit_reached_total{{limit="{limit}"')


# ---- connections and memory ----

@pytest.fixture
def two_hosts() -> Iterator[None]:
    """A network namespace whose loopback device also has the addresses of two hosts."""
    need_namespaces()
    raise_nofile(8192)
    libc, new_net = ctypes.CDLL(None), 0x40000000
    with open("/proc/thread-self/ns/net") as original:
        assert libc.unshare(new_net) == 0
        try:
            subprocess.run(["ip", "-batch", "-"], text=True, check=True,
                           input=f"link set lo up\naddress add {HOST}/32 dev lo\naddress add {OTHER_HOST}/32 dev lo\n")
            yield
        finally:
            assert libc.setns(original.fileno(), new_net) == 0


def served(stack: contextlib.ExitStack, node: Node, source: str, connections: int) -> int:
    """How many new connections get a response. They stay open."""
    count = 0
    for _ in range(connections):
        c = stack.enter_context(contextlib.closing(http.client.HTTPConnection(node.host, node.port, 60, (source, 0))))
        with contextlib.suppress(ConnectionError):
            c.request("GET", "/v1/health")
            with c.getresponse() as response:
                count += response.status == 200
    return count


@pytest.mark.usefixtures("two_hosts")
def test_all_connections_of_a_gpu_host_are_served() -> None:
    with Node(args=["--insecure"], prefix=["prlimit", "--nofile=4096"]) as node, contextlib.ExitStack() as stack:
        assert served(stack, node, HOST, 8 * 16 * 12) == 1536
        assert reached(node, "address_connections") == 0


@pytest.mark.usefixtures("two_hosts")
def test_one_host_cannot_take_the_last_descriptors() -> None:
    """The node has 1,500 connections, and one host gets three quarters of them."""
    with Node(args=["--insecure"], prefix=["prlimit", "--nofile=2400"]) as node, contextlib.ExitStack() as stack:
        assert served(stack, node, HOST, 1200) == 1125
        assert served(stack, node, OTHER_HOST, 50) == 50
        assert reached(node, "address_connections") == 75
        assert node.log().count('the limit "address_connections" was reached') == 1


def test_refusals_for_memory_are_counted() -> None:
    with Node(args=["--memory", "8MiB"]) as node, node.wire() as w, contextlib.ExitStack() as stack:
        w.expect(w.create_bucket("data"))
        for i in range(100):
            s = stack.enter_context(socket.create_connection((node.host, node.port), 60))
            s.sendall(b"PUT /s3/data/%d HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 204800\r\n\r\n" % i + bytes(100 * KIB))
        until("several refusals", lambda: reached(node, "memory") > 10)
        assert node.log().count('the limit "memory" was reached') == 1


# ---- threads ----

def test_slow_uploads_leave_threads_for_health_checks(tmp_path: pathlib.Path) -> None:
    limit, uploads, body = 4096, 4200, bytes(40_000)
    raise_nofile(3 * uploads)
    server, folder = LargeServer(tmp_path / "server"), scratch_until_exit("orlop-large-")
    with (Node([folder / str(i) for i in range(8)], env=server.env, prefix=["prlimit", f"--nproc={limit}"]) as node,
          node.wire(60) as w, contextlib.ExitStack() as stack):
        w.expect(w.create_bucket("data"))
        assert f"threads: {limit} are allowed" in node.log()
        before, sockets = metric(node, "http_received_bytes_total"), []
        with server.syncs_held():
            for i in range(uploads):
                sockets.append(s := stack.enter_context(socket.create_connection((node.host, node.port), 120)))
                s.sendall(b"PUT /s3/data/%d HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\n" % (i, len(body)) + body)
            until("all uploads", lambda: metric(node, "http_received_bytes_total") - before > uploads * len(body))
            until("busy workers", lambda: metric(node, "worker_threads") > 500)
            for _ in range(10):
                time.sleep(0.1)  # Fair scheduling doubles one client's workers every 50 ms.
                w.expect(w.request("GET", "/v1/health"))
                assert threads(node) < limit / 2
        assert collections.Counter(s.recv(12) for s in sockets) == {b"HTTP/1.1 200": uploads}
        assert reached(node, "threads") == 0


def test_the_unit_does_not_limit_threads() -> None:
    assert "\nTasksMax=infinity\n" in (pathlib.Path(__file__).parents[2] / "dist/orlopd.service").read_text()


# ---- disks ----

def test_a_node_has_90_disks(tmp_path: pathlib.Path) -> None:
    server, folder = LargeServer(tmp_path / "server", cpus=8), scratch_until_exit("orlop-large-")
    disks, data = [folder / f"d{i}" for i in range(90)], os.urandom(90 * 64 * KIB)
    with Node(disks, env={**server.env, "LARGE_DISKS": "90"}) as node, node.wire(120) as w:
        text = w.expect(w.request("GET", "/metrics"))[2].decode()
        assert len(set(re.findall(r'^ais_target_disk_util{disk="(\w+)"', text, re.M))) == 90
        assert len(set(re.findall(r'{mountpath="([^"]+)"', text))) == 90

        w.expect(w.create_bucket("mirrored", {"mirror": {"enabled": True, "copies": 3}}))
        named = set()
        for name in map(str, range(20)):
            w.expect(w.put("mirrored", name, data[:40_000]))
            paths = w.expect(w.head("mirrored", name))[1]["Ais-Mirror-Paths"].strip("[]").split()
            assert len(set(paths)) == 3
            named |= set(map(pathlib.Path, paths))
        assert named == {d for d in disks if any(f.is_file() for f in d.glob("orlop/content/*/*"))} and named & set(disks[64:])

        w.expect(w.create_bucket("chunked", {"chunks": {"objsize_limit": "1MiB", "chunk_size": "64KiB"}}))
        w.expect(w.put("chunked", "a", data))
        assert all(any(f.is_file() for f in d.glob("orlop/content/**/*")) for d in disks)
        until("the node's state on every disk", lambda: all((d / "orlop/control/state.json").exists() for d in disks))
        with server.counted() as counts:
            assert node.stop() == 0
        assert counts.threads >= 90 // 8, "the disks were closed one after the other"
        node.start()
        assert w.expect(w.get("chunked", "a"))[2] == data and len(w.names("mirrored")) == 20


@pytest.mark.parametrize(("limit", "message"), [("--nproc=900", "more than 934 threads"), ("--nofile=1024", "more than 1800 open files")])
def test_too_low_a_limit_for_the_disks_stops_the_start(tmp_path: pathlib.Path, limit: str, message: str) -> None:
    with pytest.raises(StartFailed, match=message):
        Node([tmp_path / str(i) for i in range(90)], args=["--loops", "2"], prefix=["prlimit", limit]).start()
    assert not list(tmp_path.glob("*/orlop/records"))


def test_a_listing_compares_a_name_with_few_disks(tmp_path: pathlib.Path) -> None:
    names, each = [f"train/{i % 100:03}/{i:04}.jpg" for i in range(1000)], {}
    for disks in 1, 24:
        server, folder = LargeServer(tmp_path / str(disks), cpus=8), scratch_until_exit("orlop-large-")
        with Node([folder / str(i) for i in range(disks)], env=server.env) as node, node.wire(60) as w:
            w.expect(w.create_bucket("data"))
            for name in names:
                w.expect(w.put("data", name, b"x"))
            with server.counted() as counts:
                assert w.names("data") == sorted(names)
            each[disks] = counts.compares / len(names)
            page = w.expect(w.request("GET", "/s3/data?list-type=2&delimiter=/&prefix=train/"))[2].decode()
            assert re.findall(r"<Prefix>train/(\d+)/", page) == [f"{i:03}" for i in range(100)]
    assert 3 < each[24] - each[1] <= 6


# ---- writes ----

def test_all_of_256_uploads_are_streamed(large: Large) -> None:
    node, count, data = large[1].members[0], 256, os.urandom(300 * KIB)
    with node.wire(120) as w:
        w.expect(w.create_bucket("streams"))
    streamed = 'write_transfers_total{path="direct"'
    before, fallbacks = metric(node, streamed), metric(node, "write_fallbacks_total")
    with contextlib.ExitStack() as stack, ThreadPoolExecutor(16) as pool:
        def connect(_: int) -> Wire:
            w = stack.enter_context(node.wire(120))
            w.conn.connect()
            return w

        def finish(w: Wire) -> int:
            w.conn.send(data[128 * KIB:])
            return w.conn.getresponse().status

        wires = list(pool.map(connect, range(count)))
        for i, w in enumerate(wires):
            w.conn.request("PUT", f"/s3/streams/{i}", data[:128 * KIB],
                           {"Authorization": f"Bearer {w.access.token}", "Content-Length": str(len(data))})
        until("all uploads", lambda: metric(node, streamed) - before + metric(node, "write_fallbacks_total") - fallbacks == count)
        assert list(pool.map(finish, wires)) == [200] * count
    assert metric(node, "write_fallbacks_total") == fallbacks and reached(node, "streams") == 0


def test_a_large_put_starts_no_thread_for_each_chunk(large: Large) -> None:
    server, cluster = large
    data = os.urandom(MIB) * 140
    with cluster.members[0].wire(300) as w:
        w.expect(w.create_bucket("large"))
        with server.counted() as counts:
            w.expect(w.request("PUT", "/s3/large/a", data))
        assert "start of another thread" not in counts.locks  # The pools start workers, and use them again.
        assert w.expect(w.request("GET", "/s3/large/a"))[2] == data


def test_readers_of_slices_share_no_lock(large: Large) -> None:
    server, cluster = large
    node, data = cluster.members[0], os.urandom(315 * KIB)
    with contextlib.ExitStack() as stack, ThreadPoolExecutor(16) as pool:
        wires = [stack.enter_context(node.wire(120)) for _ in range(64)]
        wires[0].expect(wires[0].create_bucket("slices", {"redundancy": "2+1"}))
        for i in range(4):
            wires[0].expect(wires[0].request("PUT", f"/s3/slices/{i}", data))

        def read(w: Wire) -> bool:
            return all(w.expect(w.request("GET", f"/s3/slices/{i}"))[2] == data for i in range(4))

        count = 4 * len(wires)
        with server.counted() as counts:
            assert all(pool.map(read, wires))
    assert sum(counts.locks["pins"]) > count and counts.busiest("pins") < count
