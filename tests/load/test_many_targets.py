"""The requests and connections of liborlop's batches, counted by mock targets."""

import collections
import contextlib
import hashlib
import http.server
import io
import json
import selectors
import socket
import tarfile
import threading
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.liborlop import Liborlop
from lib.orlop import PATIENCE, free_port

SLICE = 64 << 10


class Handler(http.server.BaseHTTPRequestHandler):
    """The first port is the endpoint. An object's data is its name."""
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def reply(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **headers}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        mock, url = self.server.mock, urllib.parse.urlsplit(self.path)
        body, target = self.rfile.read(int(self.headers.get("Content-Length", 0))), urllib.parse.parse_qs(url.query).get("tid", [None])[0]
        if url.path == "/v1/orlop/cluster":
            self.reply(200, json.dumps({"placement": {"targets": list(mock.urls)}}).encode())
        elif url.path == "/v1/health":
            mock.probes.append(self.server)
            mock.on_probe(self)
        elif url.path.startswith("/v1/objects/"):
            mock.on_object(self)
        elif self.server is mock.servers[0] and target and not self.headers["Orlop-Relay"]:
            mock.on_redirect()
            self.reply(307, Location=mock.urls[target] + self.path)
        else:
            self.batch([item["objname"] for item in json.loads(body)["in"]], None if self.server is mock.servers[0] else target)

    def batch(self, names, target):
        if target and self.server.mock.refuses_parts:
            self.reply(429)
            return
        self.server.mock.asked.append((target, names))
        if target:
            self.server.mock.on_batch(names)
        with tarfile.open(fileobj=(out := io.BytesIO()), mode="w", format=tarfile.USTAR_FORMAT) as tar:
            for name in names:
                (info := tarfile.TarInfo(f"b/{name}")).size = len(name)
                if self.headers["Orlop-Plan"] == "omit" and name.startswith("large"):
                    info.name, info.size, info.uname, info.gname = f"__plan__/b/{name}", 0, "size", str(len(name))
                tar.addfile(info, io.BytesIO(name.encode()))
        with contextlib.suppress(ConnectionError):  # the client may have given this target up
            self.reply(200, out.getvalue())


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128


class Mock(contextlib.AbstractContextManager):
    def __init__(self, targets):
        first = free_port(targets + 1)
        self.servers = [Server(("127.0.0.1", first + i), Handler) for i in range(targets + 1)]
        self.urls = {f"t{i}": f"http://127.0.0.1:{first + 1 + i}" for i in range(targets)}
        self.asked, self.probes, self.connections, self.done = [], [], collections.Counter(), threading.Event()
        self.on_probe, self.on_batch, self.on_redirect = lambda handler: handler.reply(200), lambda names: None, lambda: None
        self.refuses_parts = False
        self.thread = threading.Thread(target=self.accept)
        self.thread.start()
        self.client = Liborlop(f"http://127.0.0.1:{first}", "ais://b")

    def accept(self):
        with selectors.DefaultSelector() as selector:
            for server in self.servers:
                server.mock = self
                selector.register(server, selectors.EVENT_READ)
            while not self.done.is_set():
                for key, _ in selector.select(0.1):
                    self.connections[key.fileobj] += 1
                    key.fileobj.handle_request()

    def __exit__(self, *_):
        self.client.close()
        self.done.set()
        self.thread.join()
        for server in self.servers:
            server.server_close()

    def batch(self, names):
        """Returns the target that gave each sample."""
        self.asked.clear()
        assert self.client.batch(names) == [name.encode() for name in names]
        return {name: target for target, part in self.asked for name in part}


@pytest.mark.parametrize("targets", [24, 100])
def test_each_target_gives_its_own_on_a_kept_connection(targets):
    names = [str(i) for i in range(10 * targets)]
    with Mock(targets) as mock:
        owners = mock.batch(names)
        assert len(mock.asked) == targets and set(owners.values()) == set(mock.urls)
        for count in 1, 2, 16, len(names):
            assert mock.batch(names[:count]) == {name: owners[name] for name in names[:count]}
            assert len(mock.asked) == len({owners[name] for name in names[:count]})
        assert sum(mock.connections[server] for server in mock.servers[1:]) <= targets + len(mock.probes), "only probes need more"


def test_a_batch_is_one_request_after_a_rate_limit():
    names = [str(i) for i in range(60)]
    with Mock(6) as mock:
        mock.refuses_parts = True
        assert set(mock.batch(names).values()) == {None}
        mock.refuses_parts = False
        mock.batch(names)
        assert mock.asked == [(None, names)]


def ignore_probe(handler):
    handler.rfile.read()  # until the client gives up


def test_a_batch_gives_a_silent_target_a_second():
    with Mock(2) as mock:
        mock.on_probe, mock.on_batch = ignore_probe, lambda _: mock.done.wait()
        began = time.monotonic()
        assert mock.batch(["a"]) == {"a": None}
        assert time.monotonic() - began >= 1


def test_a_target_that_answers_other_requests_is_not_silent():
    """A slow redirect gives the probe four seconds, in which the other response arrives."""
    probed, gave_up = threading.Event(), threading.Event()

    def on_probe(handler):
        probed.set()
        ignore_probe(handler)
        gave_up.set()

    with Mock(2) as mock, ThreadPoolExecutor(1) as pool:
        mock.on_redirect = lambda: time.sleep(0.5)
        owner = mock.batch(["a"])["a"]
        mock.on_probe, mock.on_batch = on_probe, lambda names: len(names) == 1 or gave_up.wait(PATIENCE)
        mock.asked.clear()
        slow = pool.submit(mock.client.batch, ["a", "a"])
        assert probed.wait(PATIENCE) and mock.client.batch(["a"]) == [b"a"]
        assert slow.result() == [b"a", b"a"] and gave_up.is_set()
        assert mock.client.batch(["a"]) == [b"a"]
        assert [target for target, _ in mock.asked] == [owner] * 3


@pytest.mark.parametrize("status, body, headers", [
    (404, b"", {}), (500, b"", {}), (200, b"a longer version", {}), (200, b"short", {}),
    (200, b"LARGE7", {"Ais_Checksum_Type": "md5", "Ais_Checksum_Value": hashlib.md5(b"large7").hexdigest()})])
def test_an_omitted_sample_whose_get_fails_comes_in_a_batch(status, body, headers):
    def on_object(handler):
        name = urllib.parse.urlsplit(handler.path).path.rpartition("/")[2]
        if name == "large7":
            handler.reply(status, body, **headers)
        else:
            handler.reply(200, name.encode())

    for failing in [], ["large7"]:
        names = ["small", *failing, *(f"large{i}" for i in range(10, 30))]
        with Mock(24) as mock:
            mock.on_object = on_object
            assert dict(mock.client.epoch(names, len(names))) == {name: name.encode() for name in names}
            batches = collections.Counter(name for _, part in mock.asked for name in part)
            assert batches["small"] == 1 and max(batches.values()) == 1 + len(failing) and batches["large7"] == 2 * len(failing)


def test_a_request_is_relayed_after_another_thread_has_turned_relaying_on():
    arrived, relaying = threading.Event(), threading.Event()

    def on_object(handler):
        if handler.headers["Orlop-Relay"]:
            handler.reply(200, b"data")
            return
        target = silent if "/slow" in handler.path else closed
        if target is silent:
            arrived.set()
            relaying.wait(PATIENCE)
        handler.reply(307, Location=f"http://127.0.0.1:{target.getsockname()[1]}{handler.path}")

    with socket.socket() as closed, socket.create_server(("127.0.0.1", 0)) as silent, Mock(1) as mock, ThreadPoolExecutor(1) as pool:
        closed.bind(("127.0.0.1", 0))
        mock.on_object = on_object
        slow = pool.submit(mock.client.get, "slow")
        assert arrived.wait(PATIENCE) and mock.client.get("fast") == b"data"
        relaying.set()
        assert slow.result() == b"data"


def varint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def test_all_slices_of_a_plan_are_requested_before_any_response():
    together = threading.Barrier(4, timeout=PATIENCE)

    def on_object(handler):
        if handler.server is mock.servers[0]:
            urls = [f"{url}/v1/objects/b/o".encode() for url in mock.urls.values()]
            head, tail = (b"".join(map(varint, numbers)) for numbers in ((4 * SLICE, 0, 4 * SLICE, 4), (0, 1, 4 * SLICE)))
            handler.reply(203, head + b"".join(varint(len(url)) + url for url in urls) + tail, Orlop_Plan=1)
        else:
            together.wait()
            handler.reply(206, bytes([mock.servers.index(handler.server)]) * SLICE)

    with Mock(4) as mock:
        mock.on_object = on_object
        assert mock.client.get("o") == b"".join(bytes([i]) * SLICE for i in (1, 2, 3, 4))
