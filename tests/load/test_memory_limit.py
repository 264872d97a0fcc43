"""A node stays within a limit that the kernel enforces, under every kind of load at once. Requires root.

DISKS, MIB and ROUNDS in the environment change the case, and GATEWAY=1 sends the clients through a gateway with twice that limit."""

import collections
import contextlib
import http.client
import http.server
import json
import os
import pathlib
import random
import re
import socket
import ssl
import tarfile
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.cgroup import Cap
from lib.node import make_cert
from lib.orlop import Node, until
from lib.wire import DISCONNECTED, Access
from load.common import raise_nofile

DISKS, MIB, ROUNDS = (int(os.environ.get(k, v)) for k, v in (("DISKS", 12), ("MIB", 256), ("ROUNDS", 1)))
READERS = JOBS = 1000
SMALL, LARGE = 30_000, 8 << 20
DATA = random.Random(1).randbytes(LARGE)
LISTED = [f"{i:05}".rjust(900, "n") for i in range(9000)]  # a page of them has 8 MiB
LARGE_PAGES, SORTS = 40, 2
SMALL_WRITES = ROUNDS * (MIB << 20) // 2 // SMALL
MEMBERS, SHARDS = 20_000, 10  # a sort of them spills
PURPOSES = {"requests", "connections", "object_cache", "metadata_cache", "write_buffers", "io_buffers", "other"}


@pytest.fixture(scope="module")
def tls():
    """The options of a daemon, and a client's access."""
    raise_nofile(4096)
    with tempfile.TemporaryDirectory() as folder:
        cert, key = make_cert(pathlib.Path(folder))
        yield ["--tls-cert", cert, "--tls-key", key], Access(ssl.create_default_context(cafile=cert), "")


class Source(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Length", "4")
        self.end_headers()
        self.wfile.write(b"text")

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def source():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Source) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/file"
        server.shutdown()


def daemon(tls, dirs, *args, prefix=()):
    node = Node(dirs, args=[*tls[0], *args], prefix=prefix)
    node.access = tls[1]
    return node


def gateway(tls, node, prefix=()):
    return daemon(tls, [], "--role", "gateway", "--endpoint", node.url, "--ca-file", tls[0][1], prefix=prefix)


def data(name, size):
    return (name.encode() + DATA[:size])[:size]


def metrics(node):
    with node.wire(60) as w:
        text = w.expect(w.request("GET", "/metrics"))[2].decode()
    use = {k: int(v) for k, v in re.findall(r'^orlop_memory_bytes{purpose="(\w+)"} (\d+)$', text, re.M)}
    return use, int(re.search(r"^orlop_memory_limit_bytes (\d+)$", text, re.M)[1])


def connect(node):
    s = socket.socket()
    s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    s.settimeout(120)
    s.connect(("127.0.0.1", node.port))
    return node.access.tls.wrap_socket(s, server_hostname="localhost")


def begin_download(s):
    s.sendall(b"GET /v1/objects/b/large HTTP/1.1\r\nHost: localhost\r\n\r\n")


def prepare(node):
    with node.wire(60) as w:
        until("a bucket", lambda: w.expect(w.create_bucket("b", {"durability": "fast"})))
        w.expect(w.create_bucket("durable"))
        w.expect(w.put("b", "large", DATA))


def prepare_sorts_and_listings(node):
    head, members = tarfile.TarInfo(), []
    for i in range(MEMBERS):
        head.name, head.size = f"{i:090}", 512 if i % 100 == 0 else 0
        members.append(head.tobuf(tarfile.USTAR_FORMAT) + bytes(head.size))
    shard = b"".join(members) + bytes(1024)
    with node.wire(60) as w:
        for bucket in "shards", "listed":
            w.expect(w.create_bucket(bucket, {"durability": "fast"}))
        for i in range(SHARDS):
            w.expect(w.put("shards", f"in-{i}.tar", shard))

    def put_names(names):
        with node.wire(60) as w:
            for name in names:
                w.expect(w.put("listed", name, b""))

    with ThreadPoolExecutor(16) as pool:
        list(pool.map(put_names, [LISTED[i::16] for i in range(16)]))


def download(w, source, name):
    return w.request("POST", "/v1/download", json.dumps({"type": "single", "bucket": {"name": "b"}, "link": source, "object_name": name}))


class Load:
    """Clients that repeat a request until stop(). Each response is a success or 503, or 429 for a batch."""

    def __init__(self, node, source):
        self.node, self.source = node, source
        self.stored, self.done = {}, collections.Counter()
        self.stopping, self.lock = threading.Event(), threading.Lock()
        kinds = [self.small] * 8 + [self.large] * 3 + [self.batch, self.listing] + [self.job] * 4
        kinds += [self.large_listing] * 8 + [self.sort]
        self.pool = ThreadPoolExecutor(len(kinds))
        self.clients = [self.pool.submit(self.repeat, kind, i) for i, kind in enumerate(kinds)]

    def repeat(self, kind, client):
        with self.node.wire(120) as w:
            for i in range(1 << 30):
                try:
                    status = w.expect(kind(w, f"{client}-{i}"), 200, 503, *([429] if kind == self.batch else []))[0]
                except DISCONNECTED:
                    if self.stopping.is_set():
                        return
                    if kind != self.large:  # a refusal can end the connection before the body is sent
                        raise
                    status = 503
                with self.lock:
                    self.done[kind.__name__ if status == 200 else "refused"] += 1
                if kind == self.large_listing and self.done["large_listing"] >= LARGE_PAGES:
                    self.stopping.wait()  # the uploads of this address need the same share of memory
                if kind == self.sort and self.done["sort"] >= SORTS:
                    self.stopping.wait()
                # Clients that have done their part slow down, so that a slow disk does not make the others do more work.
                hurries = self.done[kind.__name__] < {self.small: SMALL_WRITES, self.job: JOBS}.get(kind, 0)
                if self.stopping.wait(0 if hurries and status == 200 else 0.3):
                    return

    def put(self, w, bucket, name, size):
        reply = w.put(bucket, name, data(name, size))
        if reply[0] == 200:
            self.stored[bucket, name] = size
        return reply

    def small(self, w, name):
        return self.put(w, "durable" if name.startswith(("0-", "1-")) else "b", name, SMALL)

    def large(self, w, name):
        return self.put(w, "durable", name, LARGE)

    def batch(self, w, _):
        names = [{"objname": name} for bucket, name in list(self.stored)[-200:] if bucket == "b"]
        return w.request("GET", "/v1/ml/moss/b", json.dumps({"in": [{"objname": "large"}, *names]}))

    def listing(self, w, _):
        return w.action("GET", "/v1/buckets/b", "list", {"props": "name,size,checksum", "pagesize": 0})

    def large_listing(self, w, _):
        reply = w.action("GET", "/v1/buckets/listed", "list", {"props": "name", "pagesize": len(LISTED)})
        if reply[0] == 200:
            names = [entry["name"] for entry in json.loads(reply[2])["entries"]]
            assert names and (names == LISTED[: len(names)]) is True
        return reply

    def sort(self, w, _):
        request = {"input_bck": {"name": "shards"}, "input_format": {"template": f"in-{{0..{SHARDS - 1}}}.tar"},
                   "output_format": "out-{000..999}.tar", "output_shard_size": "100KiB", "algorithm": {"kind": "shuffle"}}
        reply = w.request("POST", "/v1/sort", json.dumps(request))
        while reply[0] == 200 and not self.stopping.wait(0.3):
            status, _, body = w.expect(w.request("GET", f"/v1/sort?uuid={reply[2].decode()}"), 200, 503)
            reports = json.loads(body).values() if status == 200 else []
            assert not any(r["aborted"] for r in reports), reports
            if reports and all(r["archived"] for r in reports):
                break
        return reply

    def job(self, w, name):
        return download(w, self.source, f"job-{name}")

    def has_done(self, **least):
        for client in self.clients:
            assert not client.done(), repr(client.exception())
        return all(self.done[kind] >= n for kind, n in least.items())

    def stop(self, kill):
        self.stopping.set()
        kill()
        self.pool.shutdown()


def test_all_kinds_of_load_together(tls, source):
    with contextlib.ExitStack() as stack:
        cap = stack.enter_context(Cap(MIB))
        node = front = stack.enter_context(daemon(tls, DISKS, "--download-from", "127.0.0.1/32", prefix=cap.command()))
        prepare(node)
        prepare_sorts_and_listings(node)
        if os.environ.get("GATEWAY"):
            front = stack.enter_context(gateway(tls, node, stack.enter_context(Cap(2 * MIB, "gateway")).command()))
        readers = [stack.enter_context(connect(front)) for _ in range(READERS)]
        load, peak = Load(front, source), [0.0, 0.0]

        def has_done():
            assert node.alive() and front.alive(), "killed"
            peak[:] = max(peak[0], node.rss_mib()), max(peak[1], front.rss_mib())
            return load.has_done(small=SMALL_WRITES, large=10, batch=3, listing=3, large_listing=LARGE_PAGES, sort=SORTS, job=JOBS)
        try:
            for s in readers:
                begin_download(s)
            statuses = collections.Counter(s.recv(12)[9:] for s in readers)
            assert set(statuses) <= {b"200", b"503"} and (front is not node or statuses[b"200"] == READERS), statuses
            until("the load", has_done, timeout=600 * ROUNDS)
            use, limit = metrics(node)
            print(f"peaks of {peak} MiB; readers: {dict(statuses)}; {dict(load.done)};", {k: v >> 20 for k, v in use.items()}, metrics(front))
            assert set(use) == PURPOSES and limit == MIB << 20
            assert 0 < use["write_buffers"] <= limit // 8 and limit // 8 < sum(use.values()) < limit
            assert has_done()
        finally:
            load.stop(node.kill)
        node.start()

        def check(objects):
            with node.wire(60) as w:
                for (bucket, name), size in objects:
                    assert (w.expect(w.get(bucket, name))[2] == data(name, size)) is True, name
        stored = list(load.stored.items())
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(check, [stored[i::4] for i in range(4)]))


@pytest.mark.parametrize("through_gateway", [False, True])
def test_paused_downloads_take_little(tls, through_gateway):
    """All downloads begin at once, so none of them finds others waiting."""
    count = 150  # with more than half of the connections in use, paused clients would be disconnected
    with contextlib.ExitStack() as stack:
        cap = stack.enter_context(Cap(128))
        node = front = stack.enter_context(daemon(tls, 1, prefix=() if through_gateway else cap.command()))
        prepare(node)
        if through_gateway:
            front = stack.enter_context(gateway(tls, node, cap.command()))
            until("the gateway", lambda: front.wire().head("b", "large")[0] == 200)
        before = front.rss_mib()
        readers = [stack.enter_context(connect(front)) for _ in range(count)]
        idle = front.rss_mib()
        for s in readers:
            begin_download(s)
        streams = [stack.enter_context(s.makefile("rb")) for s in readers]
        served = [stream for stream in streams if stream.readline().split()[1] == b"200"]
        use, limit = metrics(front)
        paused = front.rss_mib() - (use["io_buffers"] + use["object_cache"]) / (1 << 20)
        kib = (paused - before) * 1024 / count
        print(f"{len(served)} served; KiB for each: {(idle - before) * 1024 / count:.0f} idle, {kib:.0f} paused; {before:.0f} MiB before", use)
        assert kib < (180 if through_gateway else 100) and limit == 128 << 20
        assert len(served) == count
        for stream in served[0], served[-1]:
            assert http.client.parse_headers(stream)["Content-Length"] == str(LARGE)
            assert (stream.read(LARGE) == DATA) is True


@pytest.mark.parametrize("is_cached", [True, False])
def test_paused_downloads_at_a_gateway_with_a_cache(tls, is_cached, tmp_path):
    """Each reader holds its own piece of the cache. After a miss, it also has its own HTTPS connection to the node."""
    count, step = 150, 16 << 10  # with more than half of the connections in use, paused clients would be disconnected
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(daemon(tls, 1))
        prepare(node)
        args = ["--role", "gateway", "--endpoint", node.url, "--ca-file", tls[0][1], "--cache", tmp_path]
        front = stack.enter_context(Node([], args=args, prefix=stack.enter_context(Cap(128)).command()))
        until("the gateway", lambda: front.wire().head("b", "large")[0] == 200)
        if is_cached:
            assert (front.wire(60).get("b", "large")[2] == DATA) is True
        before, streams = front.rss_mib(), []
        for i in range(count):
            s = stack.enter_context(socket.socket())
            s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            s.settimeout(120)
            s.connect(("127.0.0.1", front.port))
            offset = (count - i) * step  # no earlier download has this byte
            s.sendall(b"GET /v1/objects/b/large HTTP/1.1\r\nHost: localhost\r\nRange: bytes=%d-\r\n\r\n" % offset)
            streams.append((stack.enter_context(s.makefile("rb")), offset))
            assert streams[-1][0].readline().split()[1] == b"206"
        use, _ = metrics(front)
        kib = (front.rss_mib() - before) * 1024 / count
        print(f"{kib:.0f} KiB for each", use)
        assert use["object_cache"] < (12 << 20) + count * (17 << 10)
        assert kib < 160
        for stream, offset in streams[0], streams[-1]:
            assert http.client.parse_headers(stream)["Content-Length"] == str(LARGE - offset)
            assert (stream.read(LARGE - offset) == DATA[offset:]) is True


def test_a_gateway_without_tls_has_the_same_limit_of_connections(tls):
    with Cap(128) as cap, Node(1) as node, contextlib.ExitStack() as stack:
        front = stack.enter_context(Node([], args=["--role", "gateway", "--endpoint", node.url], prefix=cap.command()))
        for _ in range(330):
            stack.enter_context(socket.create_connection(("127.0.0.1", front.port)))
        until("the limit", lambda: "new connections are paused; raise ulimit -n or the memory limit" in front.log())


def test_the_limit_of_connections_follows_the_memory(tls):
    with Cap(128) as cap, daemon(tls, 1, prefix=cap.command()) as node, node.wire() as w, contextlib.ExitStack() as stack:
        def counter(name):
            return int(re.search(rf"^orlop_{name} (\d+)$", w.expect(w.request("GET", "/metrics"))[2].decode(), re.M)[1])
        assert counter('limit_reached_total{limit="connections"}') == 0
        for _ in range(430):
            stack.enter_context(socket.create_connection(("127.0.0.1", node.port)))
        until("the limit", lambda: counter('limit_reached_total{limit="connections"}'))
        assert 385 < counter("http_connections_open") < 415


def test_closed_connections_return_their_memory(tls):
    """Every 20th connection stays, so the freed memory is not at the top of the heap. A node would also trim it when writes pause."""
    with daemon(tls, 1) as node, gateway(tls, node) as front, contextlib.ExitStack() as stack:
        before = front.rss_mib()
        clients = [stack.enter_context(connect(front)) for _ in range(600)]
        taken = front.rss_mib() - before
        assert taken > 5
        for i, s in enumerate(clients):
            if i % 20:
                s.close()
        until("the return of the memory", lambda: front.rss_mib() - before < taken / 2)


def test_finished_downloads_keep_little(tls, source):
    with daemon(tls, 1, "--download-from", "127.0.0.1/32") as node, node.wire() as w:
        prepare(node)
        mib = []
        for first in 0, 100:
            for i in range(first, first + 100):
                job = w.expect(download(w, source, f"o{i}"))[2]
                until("a download", lambda: b'"finished_cnt":1' in w.expect(w.request("GET", "/v1/download", job))[2], every=0.002)
            mib.append(node.rss_mib())
        print(f"{(mib[1] - mib[0]) * 1024 / 100:.0f} KiB for each")
        assert (mib[1] - mib[0]) * 1024 / 100 < 60
        assert [task["name"] for task in json.loads(w.expect(w.request("GET", "/v1/download", job))[2])["finished_tasks"]] == ["o199"]
