"""Ways to watch a gateway from outside."""

import collections
import contextlib
import io
import pathlib
import re
import socket
import subprocess
import tarfile
import threading

from lib.node import BINARY, Node, free_port

KIB, MIB = 1 << 10, 1 << 20


def metric(member, name):
    """The sum of the samples that begin like this."""
    with member.wire() as w:
        text = w.expect(w.request("GET", "/metrics"))[2].decode()
    return sum(float(line.split()[-1]) for line in text.splitlines() if line.startswith(name))


def read(account, at, path, status=200, **headers):
    with account.wire(at) as w:
        return w.expect(w.request("GET", path, None, {k.replace("_", "-"): v for k, v in headers.items()}), status)[2]


def write(account, bucket, objects, at=None):
    with account.wire(at) as w:
        for name, data in objects.items():
            w.expect(w.put(bucket, name, data))
    return objects


def shard_of(members):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, data in members.items():
            info = tarfile.TarInfo(name)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


def begin_download(account, at, path):
    """The response, of which only the headers have been read."""
    connection = account.wire(at).conn
    connection.request("GET", path, headers={"Authorization": f"Bearer {account.token}", "Connection": "close"})
    response = connection.getresponse()
    assert response.status == 200
    return response


def carried(ports):
    """The bytes that each open connection to these ports has carried, in both directions."""
    lines = subprocess.check_output(["ss", "-tinHO", "state", "established", " or ".join(f"dport = :{p}" for p in ports)], text=True).splitlines()
    return collections.Counter({tuple(x.split()[2:4]): sum(map(int, re.findall(r"bytes_(?:acked|received):(\d+)", x))) for x in lines})


class Tap:
    """Counts a gateway's calls, and what the kernel has carried on the open connections to the nodes' client ports."""

    def __init__(self, gateway):
        self.gateway, self.calls, self.bytes = gateway, 0, 0

    @contextlib.contextmanager
    def __call__(self):
        ports = [m.port for m in self.gateway.cluster.members]
        calls, before = metric(self.gateway, "orlop_gateway_calls_total"), carried(ports)
        yield self
        self.calls = metric(self.gateway, "orlop_gateway_calls_total") - calls
        self.bytes = (carried(ports) - before).total()


def gateway_at(endpoint, *options, **more):
    """A gateway without secrets that belongs to no Cluster."""
    return Node([], args=["--role", "gateway", "--endpoint", endpoint, "--weight", "", *options], **more)


def call(at, method, path, body=None, headers=None):
    with at.wire() as w:
        return w.request(method, path, body, headers)


def orlop(at, *words):
    return subprocess.check_output([pathlib.Path(BINARY).with_name("orlop"), "--endpoint", f"http://{at.host}:{at.port}", *words], text=True)


class Relay:
    """A TCP load balancer that counts the bytes of responses. New connections go to the port `to`, or are closed if that is None."""

    def __init__(self, to=None):
        self.to, self.port, self.counted, self.connections = to, free_port(), [], 0
        self.url, self.server = f"http://127.0.0.1:{self.port}", socket.create_server(("127.0.0.1", self.port))
        self.server.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 64 * KIB)

    def __enter__(self):
        threading.Thread(target=self._accept, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown(socket.SHUT_RDWR)
        self.server.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self.server.accept()[0], self.to), daemon=True).start()
                self.connections += 1

    def _serve(self, near, to):
        with near, contextlib.suppress(OSError):
            if to is not None:
                with socket.create_connection(("127.0.0.1", to)) as far:
                    for s in (near, far):
                        s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    requests = threading.Thread(target=self._copy, args=(near, far, []), daemon=True)
                    requests.start()
                    self._copy(far, near, self.counted)
                    requests.join()

    @staticmethod
    def _copy(source, to, counted):
        with contextlib.suppress(OSError):
            while data := source.recv(64 * KIB):
                counted.append(len(data))
                to.sendall(data)
        for s in (source, to):
            with contextlib.suppress(OSError):
                s.shutdown(socket.SHUT_RDWR)

    @property
    def bytes(self):
        return sum(self.counted)
