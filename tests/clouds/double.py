"""What all doubles of clouds share: objects in memory, an HTTP server on loopback, and faults on demand.

A double is written from the cloud's own reference and checks what the cloud checks: signatures,
checksums, conditions. Tests look into `buckets` to see what really arrived."""

import base64
import hashlib
import random
import re
import socket
import ssl
import sys
import threading
import time
import xml.etree.ElementTree as ET
from collections.abc import Callable
from dataclasses import dataclass, field
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, ClassVar
from urllib.parse import parse_qsl, unquote, urlsplit
from xml.sax.saxutils import escape


@dataclass
class Blob:
    data: bytes
    meta: dict[str, str] = field(default_factory=dict)
    headers: dict[str, str] = field(default_factory=dict)
    md5: bytes = b""
    version: int = 0
    when: float = field(default_factory=time.time)
    tags: dict[str, str] = field(default_factory=dict)

    @property
    def date(self) -> str:
        return formatdate(self.when, usegmt=True)

    @property
    def etag(self) -> str:
        return f"0x{self.version:X}"


class Refused(Exception):
    """An answer that is an error: status, the cloud's code for it, and further headers."""

    def __init__(self, status: int, code: str, headers: dict[str, str] | None = None) -> None:
        super().__init__(f"{status} {code}")
        self.status, self.code, self.headers = status, code, headers or {}


class Delayed:
    """A request that the cloud carries out only at `arrive`. `breaks`: its connection is closed at once."""

    def __init__(self, pattern: str, breaks: bool = True) -> None:
        self.pattern, self.breaks = pattern, breaks
        self.held, self.go, self.done = threading.Event(), threading.Event(), threading.Event()

    def arrive(self) -> None:
        assert self.held.is_set(), self.pattern
        self.go.set()
        assert self.done.wait(60)


class Server(ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 128

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Who has heard enough hangs up."""
        if not isinstance(sys.exc_info()[1], ConnectionError | ssl.SSLError):
            super().handle_error(request, client_address)


class Double:
    """One cloud. `faults`: share of requests that are refused for a moment. Contents of objects are recorded in `given`,
    stop after `pause` bytes until `go_on` is set, and break off after `cut` bytes. `foreign`: something else answers, as a
    proxy that wants to be spoken to first. `once`: refusals for the next request whose method and path match a pattern;
    `lose`: patterns of requests that are carried out, but whose response is lost; `meanwhile`: what other programs do
    just before such a request; `delayed`: requests that arrive late. `modes`: behaviours of the real service
    that a test has switched on, which each double describes."""

    def __init__(self, port: int, handler: type[Request], seed: int, host: str = "127.0.0.1", context: ssl.SSLContext | None = None) -> None:
        self.buckets: dict[str, dict[str, Blob]] = {}
        self.uploads: dict[str, dict[str, bytes]] = {}
        self.marks: dict[str, str] = {}
        self.pending: dict[str, tuple[dict[str, str], dict[str, str]]] = {}  # metadata of uploads
        self.tokens: dict[str, float] = {}  # and when they end
        self.token_seconds = 3600.0
        self.rng, self.faults, self.requests, self.version = random.Random(seed), 0.0, 0, 0
        self.problems: list[str] = []
        self.given: list[tuple[str, str]] = []  # path and range
        self.pause = self.cut = 1 << 62
        self.go_on, self.foreign = threading.Event(), False
        self.once: list[tuple[str, Refused]] = []
        self.lose: list[str] = []
        self.meanwhile: list[tuple[str, Callable[[], object]]] = []
        self.delayed: list[Delayed] = []
        self.modes: dict[str, Any] = {}
        self.sent = 0  # bytes of object data
        self.received = 0  # bytes of request bodies
        self.lock = threading.RLock()
        self.port = port
        bound = type("Bound", (handler,), {"cloud": self})
        self.server = Server((host, port), bound)
        if context is not None:
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def calm(self) -> None:
        """Empty, and answers as it should."""
        self.buckets.clear()
        self.given.clear()
        self.modes.clear()
        self.sent = 0
        self.pause = self.cut = 1 << 62
        self.go_on.clear()

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()

    def put(self, bucket: str, name: str, blob: Blob) -> Blob:
        with self.lock:
            self.version += 1
            blob.version = self.version + 0x8D0000
            self.buckets[bucket][name] = blob
        return blob

    def mark(self, place: str) -> str:
        """A mark that nobody can guess the place from."""
        with self.lock:
            token = f"{self.rng.getrandbits(64):016x}!x/+="
            self.marks[token] = place
        return token


class Request(BaseHTTPRequestHandler):
    cloud: ClassVar[Double]
    protocol_version = "HTTP/1.1"
    path_parts: list[str]
    query: dict[str, str]
    body: bytes

    def log_message(self, *_: object) -> None:
        pass

    def answer(self, status: int, body: bytes = b"", headers: dict[str, str] | None = None) -> None:
        if lost := next((p for p in self.cloud.lose if re.search(p, f"{self.command} {self.path} {status}")), None):
            self.cloud.lose.remove(lost)
            self.close_connection = True
            return
        self.send_response(status)
        headers = {"Content-Length": str(len(body)), **(headers or {})}
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def give(self, data: bytes, headers: dict[str, str]) -> None:
        """An object's bytes, or the range of them that is asked for: sent when others may ask again."""
        wanted = re.fullmatch(r"bytes=(\d+)-(\d+)", self.headers.get("Range", ""))
        if wanted is None or self.command == "HEAD":
            self.later = (200, data, headers)
            return
        first, end = int(wanted[1]), min(int(wanted[2]) + 1, len(data))
        if first >= len(data):
            raise Refused(416, "InvalidRange")
        self.later = (206, data[first:end], {**headers, "Content-Range": f"bytes {first}-{end - 1}/{len(data)}"})

    def send(self, status: int, data: bytes, headers: dict[str, str]) -> None:
        c = self.cloud
        if self.command != "HEAD":
            c.given.append((self.path, self.headers.get("Range", "")))
            c.sent += len(data)
        if self.command == "HEAD" or len(data) <= min(c.pause, c.cut):
            self.answer(status, data, headers)
            return
        self.answer(status, data[: min(c.pause, c.cut)], {**headers, "Content-Length": str(len(data))})
        if c.pause < c.cut:
            c.go_on.wait(60)
            self.wfile.write(data[c.pause: c.cut])
        self.close_connection = len(data) > c.cut

    def take_delayed(self) -> Delayed | None:
        with self.cloud.lock:
            late = next((d for d in self.cloud.delayed if re.search(d.pattern, f"{self.command} {self.path}")), None)
            if late:
                self.cloud.delayed.remove(late)
            return late

    def serve_late(self, late: Delayed) -> None:
        self.close_connection = True
        late.held.set()
        if late.breaks:
            self.connection.shutdown(socket.SHUT_RDWR)
        late.go.wait()
        try:
            with self.cloud.lock:
                self.serve()
        finally:
            late.done.set()

    def read_body(self, length: int) -> bytes:
        return self.rfile.read(length)

    def handle_one(self) -> None:
        url = urlsplit(self.path)
        self.query = dict(parse_qsl(url.query, keep_blank_values=True))
        self.path_parts = [unquote(p) for p in url.path.lstrip("/").split("/", self.depth)]
        length = int(self.headers.get("Content-Length") or 0)
        self.body = self.read_body(length)
        if len(self.body) < length:  # its sender has died
            self.close_connection = True
            return
        c = self.cloud
        c.requests += 1
        c.received += length
        self.later: tuple[int, bytes, dict[str, str]] | None = None
        if c.foreign:
            self.answer(200, b"<html>Please log in</html>", {"Content-Type": "text/html"})
            return
        try:
            if c.rng.random() < c.faults:
                raise Refused(503, "ServerBusy", {"Retry-After": "0"})
            self.check()
            if late := self.take_delayed():
                self.serve_late(late)
                return
            with c.lock:
                if fault := next((f for f in c.once if re.search(f[0], f"{self.command} {self.path}")), None):
                    c.once.remove(fault)
                    raise fault[1]
                if event := next((m for m in c.meanwhile if re.search(m[0], f"{self.command} {self.path}")), None):
                    c.meanwhile.remove(event)
                    event[1]()
                self.serve()
            if self.later is not None:
                self.send(*self.later)
        except Refused as e:
            self.refuse(e)
        except ConnectionError:
            raise
        except Exception as e:
            c.problems.append(f"{self.command} {self.path}: {e!r}")
            self.refuse(Refused(400, "Double"))

    do_GET = do_PUT = do_POST = do_HEAD = do_DELETE = do_PATCH = handle_one  # noqa: N815

    # What each cloud has of its own.

    depth = 2

    def check(self) -> None:
        """Who asks, and whether the body is what was signed."""

    def serve(self) -> None:
        raise NotImplementedError

    def refuse(self, e: Refused) -> None:
        raise NotImplementedError

    # Helpers.

    def bucket(self, name: str, code: str) -> dict[str, Blob]:
        if name not in self.cloud.buckets:
            raise Refused(404, code)
        return self.cloud.buckets[name]

    def check_condition(self, old: Blob | None, quote: str, code: str) -> None:
        match = self.headers.get("If-Match")
        if (self.headers.get("If-None-Match") == "*" and old) or (match and (not old or match != quote + old.etag + quote)):
            raise Refused(412, code)

    def tagging(self, blob: Blob, root: str) -> None:
        """Reads or replaces the tags, for which S3 and Azure have the same document."""
        if self.command == "PUT":
            document = ET.fromstring(self.body)
            assert document.tag == root
            blob.tags = {tag.findtext("Key", ""): tag.findtext("Value", "") for tag in document.iter("Tag")}
            self.answer(204)
            return
        tags = "".join(f"<Tag><Key>{escape(k)}</Key><Value>{escape(v)}</Value></Tag>" for k, v in blob.tags.items())
        self.answer(200, f"<{root}><TagSet>{tags}</TagSet></{root}>".encode())

    def sent_tags(self, header: str) -> dict[str, str]:
        pairs = (pair.partition("=") for pair in self.headers.get(header, "").split("&") if pair)
        return {unquote(key): unquote(value) for key, _, value in pairs}

    def check_md5(self, code: str) -> bytes:
        have = hashlib.md5(self.body, usedforsecurity=False).digest()
        want = self.headers.get("Content-MD5")
        if want and base64.b64decode(want) != have:
            raise Refused(400, code)
        return have if want else b""


def slash_first(name: str) -> bytes:
    """The order of a service that walks a tree of directories."""
    return name.encode().replace(b"/", b"\0")


def page(blobs: dict[str, Blob], prefix: str, delimiter: str, start: str, most: int,
         order: Callable[[str], bytes] = str.encode) -> tuple[list[str], str]:
    """Names and folded names (which end in the delimiter) from `start` on, and where the next page
    begins: empty at the end."""
    names: list[str] = []
    for name in sorted(blobs, key=order):
        if not name.startswith(prefix):
            continue
        end = name.find(delimiter, len(prefix)) if delimiter else -1
        shown = name if end < 0 else name[: end + 1]
        if order(shown) < order(start) or shown in names[-1:]:
            continue
        if len(names) == most:
            return names, shown
        names.append(shown)
    return names, ""
