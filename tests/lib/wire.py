"""Plain HTTP to the native API, without retries. Python's standard library only."""

from __future__ import annotations

import http.client
import json
import select
import socket
import ssl
import time
import urllib.parse
from collections.abc import Mapping
from typing import Any, NamedTuple
from urllib.parse import quote

Reply = tuple[int, http.client.HTTPMessage, bytes]  # status, headers, body
Body = bytes | str | None
JSON = {"Content-Type": "application/json"}
DISCONNECTED = (OSError, http.client.HTTPException)  # how a request fails without a response
hosts: dict[int, str] = {}  # by port: the loopback addresses of the members and gateways that this process has started


def host_of(port: int) -> str:
    """The loopback address at which this port listens. No two nodes of a test share a port."""
    return hosts.get(port, "127.0.0.1")


class Access(NamedTuple):
    """What a client of a cluster with TLS and tokens needs."""

    tls: ssl.SSLContext | None  # None: plain HTTP
    token: str


class Unavailable(AssertionError):
    """The status was 503. until() waits through it; anywhere else it fails the test."""


def is_readable(sock: socket.socket) -> bool:
    """Unlike select(), this works with more than 1,024 open files."""
    poll = select.poll()
    poll.register(sock, select.POLLIN)
    return bool(poll.poll(0))


class Wire:
    """One kept connection. Any failure of it is an OSError or http.client.HTTPException; the next
    request connects again. Each call returns the reply whatever its status; expect() judges it."""

    access: Access | None = None

    def __init__(self, port: int, timeout: float = 20, host: str = "", access: Access | None = None):
        self.access, host = access, host or host_of(port)
        self.conn = (http.client.HTTPSConnection(host, port, timeout=timeout, context=access.tls) if access and access.tls
                     else http.client.HTTPConnection(host, port, timeout=timeout))

    def __enter__(self) -> Wire:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self.conn.close()

    def request(self, method: str, path: str, body: Body = None,
                headers: Mapping[str, str] | None = None) -> Reply:
        """A connection that was closed between two requests is opened again, as clients do. One
        that is closed after the request was sent is a failure."""
        if self.access:
            headers = {"Authorization": f"Bearer {self.access.token}", **(headers or {})}
        try:
            if self.conn.sock is not None and is_readable(self.conn.sock):
                self.conn.close()
            self.conn.request(method, path, body, headers or {})
            r = self.conn.getresponse()
            return r.status, r.headers, r.read()
        except Exception:
            self.conn.close()
            raise

    def action(self, method: str, path: str, action: str, value: Any = None,
               name: str = "") -> Reply:
        """A request with the JSON envelope of the native API."""
        body = json.dumps({"action": action, "name": name, "value": value})
        return self.request(method, path, body, JSON)

    @staticmethod
    def expect(reply: Reply, *allowed: int) -> Reply:
        """The reply, if its status is one of these (default: 200)."""
        status, _, body = reply
        if status not in (allowed or (200,)):
            raise (Unavailable if status == 503 else AssertionError)(f"status {status}: {body[:300]!r}")
        return reply

    # -- buckets

    def create_bucket(self, bucket: str, props: Any = None) -> Reply:
        return self.action("POST", f"/v1/buckets/{bucket}", "create-bck", props)

    def destroy_bucket(self, bucket: str) -> Reply:
        return self.action("DELETE", f"/v1/buckets/{bucket}", "destroy-bck")

    def bucket_props(self, bucket: str) -> dict[str, Any] | None:
        """The properties, or None when there is no such bucket."""
        status, headers, _ = self.expect(self.request("HEAD", f"/v1/buckets/{bucket}"), 200, 404)
        if status == 404:
            return None
        props: dict[str, Any] = json.loads(headers["Ais-Bucket-Props"])
        return props

    def names(self, bucket: str, size: int = 1000, prefix: str = "") -> list[str]:
        """Every name, read by pages of this size. As clients do, it asks again for a while where
        the answer is that a lost disk is being made good."""
        end = time.monotonic() + 60
        out: list[str] = []
        token, uuid = "", ""
        while True:
            msg = {"props": "name", "pagesize": size, "uuid": uuid, "continuation_token": token, "prefix": prefix}
            reply = self.action("GET", f"/v1/buckets/{bucket}", "list", msg)
            if reply[0] == 503 and b"listing would be " in reply[2] and time.monotonic() < end:
                time.sleep(0.2)
                out, token, uuid = [], "", ""
                continue
            page = json.loads(self.expect(reply)[2])
            out += [e["name"] for e in page["entries"] or []]
            token, uuid = page["continuation_token"], page["uuid"]
            if not token:
                return out

    # -- objects

    @staticmethod
    def path(bucket: str, name: str) -> str:
        return f"/v1/objects/{bucket}/{quote(name, safe='/')}"

    def put(self, bucket: str, name: str, data: Body,
            headers: Mapping[str, str] | None = None) -> Reply:
        return self.request("PUT", self.path(bucket, name), data, headers)

    def get(self, bucket: str, name: str) -> Reply:
        return self.request("GET", self.path(bucket, name))

    def head(self, bucket: str, name: str) -> Reply:
        return self.request("HEAD", self.path(bucket, name))

    def delete(self, bucket: str, name: str) -> Reply:
        return self.request("DELETE", self.path(bucket, name))

    def rename(self, bucket: str, name: str, new: str) -> Reply:
        return self.action("POST", self.path(bucket, name), "rename-obj", None, new)

    def append(self, bucket: str, name: str, handle: str, data: Body) -> tuple[int, str, bytes]:
        """Status, the handle of the next piece, body."""
        query = f"?append_type=append&append_handle={quote(handle, safe='')}"
        status, headers, body = self.request("PUT", self.path(bucket, name) + query, data)
        return status, headers.get("Ais-Append-Handle", ""), body

    def flush(self, bucket: str, name: str, handle: str) -> Reply:
        query = f"?append_type=flush&append_handle={quote(handle, safe='')}"
        return self.request("PUT", self.path(bucket, name) + query)

    def upload_create(self, bucket: str, name: str) -> tuple[int, str]:
        """Status, and the upload's id."""
        status, _, body = self.action("POST", self.path(bucket, name), "mpt-upload")
        return status, body.decode().strip().strip('"')

    def upload_part(self, bucket: str, name: str, upload: str, part: int, data: Body) -> Reply:
        query = f"?uploadId={upload}&partNumber={part}"
        return self.request("PUT", self.path(bucket, name) + query, data)

    def upload_complete(self, bucket: str, name: str, upload: str, parts: list[int]) -> Reply:
        value = [{"part-number": p, "etag": ""} for p in parts]
        body = json.dumps({"action": "mpt-complete", "value": value})
        return self.request("POST", self.path(bucket, name) + f"?uploadId={upload}", body, JSON)


class Follower(Wire):
    """A Wire that follows redirects as clients do, with one kept connection per address."""

    def __init__(self, port: int, timeout: float = 20, host: str = "", access: Access | None = None):
        super().__init__(port, timeout, host, access)
        self.timeout = timeout
        self.others: dict[tuple[str | None, int | None], Wire] = {}
        self.redirects = 0

    def close(self) -> None:
        super().close()
        for w in self.others.values():
            w.close()
        self.others = {}

    def request(self, method: str, path: str, body: Body = None,
                headers: Mapping[str, str] | None = None) -> Reply:
        status, head, data = super().request(method, path, body, headers)
        for _ in range(10):
            if status not in (301, 302, 307, 308):
                break
            self.redirects += 1
            url = urllib.parse.urlsplit(head["Location"])
            if (url.hostname, url.port) not in self.others:
                other = Wire(url.port or 80, self.timeout, url.hostname or "", self.access)
                self.others[url.hostname, url.port] = other
            target = url.path + ("?" + url.query if url.query else "")
            status, head, data = self.others[url.hostname, url.port].request(
                method, target, body, headers)
        return status, head, data
