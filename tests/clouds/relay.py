"""Stands between a node and a cloud, and misbehaves on demand as networks and busy clouds do."""

import http.client
import random
import re
import threading
import time
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler
from typing import ClassVar

from double import Server

PIECE = 1 << 20


class Relay:
    """Joins 127.0.0.1:port with 127.0.0.1:to. `faults`: shares of requests that are answered by "busy" (a refusal for a
    moment) or "cut" (half an answer). `endless`: answers to GET never end. `meanwhile`: patterns of a method and path,
    and what other programs do just before the next such request."""

    def __init__(self, port: int, to: int, seed: int) -> None:
        self.to, self.rng = to, random.Random(seed)
        self.faults: dict[str, float] = {}
        self.endless = False
        self.meanwhile: list[tuple[str, Callable[[], object]]] = []
        self.done: dict[str, int] = {}
        self.received = 0  # bytes of request bodies
        self.lock = threading.Lock()
        self.server = Server(("127.0.0.1", port), type("Bound", (Pass,), {"relay": self}))
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def choose(self, method: str) -> str:
        with self.lock:
            chance, kind = self.rng.random(), ""
            if self.endless and method == "GET":
                kind = "endless"
            for name, share in self.faults.items():
                if not kind and chance < share:
                    kind = name
                chance -= share
            self.done[kind] = self.done.get(kind, 0) + 1
            return kind

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()


class Pass(BaseHTTPRequestHandler):
    relay: ClassVar[Relay]
    protocol_version = "HTTP/1.1"

    def log_message(self, *_: object) -> None:
        pass

    def ask(self, body: bytes) -> http.client.HTTPResponse:
        conn = http.client.HTTPConnection("127.0.0.1", self.relay.to, timeout=300)
        conn.putrequest(self.command, self.path, skip_host=True, skip_accept_encoding=True)
        for name, value in self.headers.items():
            if name.lower() not in ("connection", "expect"):
                conn.putheader(name, value)
        conn.endheaders(body or None)
        return conn.getresponse()

    def handle_one(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        with self.relay.lock:
            self.relay.received += len(body)
        kind = self.relay.choose(self.command)
        if kind == "busy":
            self.send_response(503)
            self.send_header("Retry-After", "0")
            self.send_header("Content-Length", "0")
            self.end_headers()
            return
        if kind == "endless":
            self.drip()
            return
        if event := next((m for m in self.relay.meanwhile if re.search(m[0], f"{self.command} {self.path}")), None):
            self.relay.meanwhile.remove(event)
            event[1]()
        reply = self.ask(body)
        length = reply.headers.get("Content-Length")
        text = reply.read() if length is None and self.command != "HEAD" else b""
        self.send_response_only(reply.status)
        for name, value in reply.headers.items():
            if name.lower() not in ("transfer-encoding", "connection", "keep-alive"):
                self.send_header(name, value)
        if length is None and reply.status not in (204, 304) and self.command != "HEAD":
            self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        if self.command != "HEAD":
            self.send_body(reply, text, int(length or len(text)), kind == "cut")

    def send_body(self, reply: http.client.HTTPResponse, text: bytes, length: int, cut: bool) -> None:
        left = length // 2 if cut else length
        if text:
            self.wfile.write(text[:left])
            left = 0
        while left > 0 and (piece := reply.read(min(left, PIECE))):
            self.wfile.write(piece)
            left -= len(piece)
        if cut:
            self.close_connection = True

    def drip(self) -> None:
        """A byte now and then, for ever."""
        self.send_response(200)
        self.send_header("Content-Length", str(PIECE))
        self.end_headers()
        try:
            while True:
                self.wfile.write(b" ")
                self.wfile.flush()
                time.sleep(0.5)
        except OSError:
            self.close_connection = True

    do_GET = do_PUT = do_POST = do_HEAD = do_DELETE = do_PATCH = handle_one  # noqa: N815
