"""The clients of the soak test. Each has its own names, and a model of what they may contain."""

from __future__ import annotations

import collections
import hashlib
import http.client
import random
import re
import time
from collections.abc import Callable
from typing import BinaryIO

from lib.cluster import Member
from lib.node import PATIENCE, WrongResult, until
from lib.wire import Reply, Unavailable

FAILURES = (Unavailable, OSError, http.client.HTTPException)
BUCKETS = ("copies", "slices", "versions")
SIZES = (300_000, 40_000, 0, 100, 100, 1000, 4000, 4000)  # Further names have 100 bytes.
PIPELINE = 16
QUEUE_LENGTH = 10
LATE_SECONDS = 120  # No request of this test is held up for longer.


def digest(data: bytes | None) -> str | None:
    return None if data is None else hashlib.sha256(data).hexdigest()


def read_response(stream: BinaryIO) -> tuple[int, bytes]:
    """The status and the body of a response with Content-Length."""
    head = b""
    while (line := stream.readline()) != b"\r\n":
        if not line:
            raise http.client.IncompleteRead(head)
        head += line
    length = int(head.lower().partition(b"\ncontent-length:")[2].partition(b"\r")[0])
    if len(body := stream.read(length)) < length:
        raise http.client.IncompleteRead(body)
    return int(head[9:12]), body


class Model:
    """The possible states of each path. None means absent. A failed write can take effect, even after the next write."""

    def __init__(self) -> None:
        self.states: dict[str, set[str | None]] = {}
        self.unanswered: dict[str, list[tuple[float, str | None]]] = {}

    def attempt(self, path: str, data: bytes | None) -> None:
        self.states.setdefault(path, {None}).add(state := digest(data))
        self.unanswered.setdefault(path, []).append((time.monotonic(), state))

    def acknowledge(self, path: str) -> None:
        """The last attempt has succeeded."""
        *failed, (began, state) = self.unanswered.pop(path)
        if late := [(at, other) for at, other in failed if began - at < LATE_SECONDS]:
            self.unanswered[path] = late
        self.states[path] = {state, *(other for _, other in late)}
        if self.states[path] == {None}:
            del self.states[path]

    def check_read(self, path: str, data: bytes | None) -> None:
        allowed = self.states.get(path, {None})
        if digest(data) not in allowed:
            raise WrongResult(f"{path} was read as {digest(data)}, expected one of {allowed}")

    def check_listing(self, prefix: str, listed: set[str]) -> None:
        missing = {path for path, states in self.states.items() if path.startswith(prefix) and None not in states} - listed
        extra = {path for path in listed if not any(self.states.get(path, ()))}
        if missing or extra:
            raise WrongResult(f"the listing of {prefix} lacks {sorted(missing)[:5]} and has the extra names {sorted(extra)[:5]}")


class Client:
    def __init__(self, member: Member, number: int, seed: int, names: int):
        self.wire, self.folder, self.model = member.wire(60), f"{member.name}-{number}", Model()
        self.rng = random.Random(f"{seed} {self.folder}")
        self.sizes = {f"{bucket}/{self.folder}/{i}": SIZES[i] if i < len(SIZES) else 100 for bucket in BUCKETS for i in range(names)}
        self.paths = list(self.sizes)
        self.queue: collections.deque[str] = collections.deque()
        self.serial = self.requests = 0
        self.paced = 0  # the requests of step()
        self.errors: list[Exception] = []

    def count(self, request: str, status: int, body: bytes, allowed: tuple[int, ...]) -> None:
        if status not in allowed:
            raise (Unavailable if status == 503 else AssertionError)(f"{request}: status {status}: {body[:400]!r}")
        self.requests += 1

    def request(self, method: str, path: str, body: bytes | None = None, allowed: tuple[int, ...] = (200, 204)) -> Reply:
        status, _, text = reply = self.wire.request(method, f"/s3/{path}", body)
        self.count(f"{method} {path}", status, text, allowed)
        return reply

    def write(self, path: str, data: bytes | None) -> None:
        self.model.attempt(path, data)
        self.request("DELETE" if data is None else "PUT", path, data)
        self.model.acknowledge(path)

    def put(self, path: str) -> None:
        self.write(path, self.rng.randbytes(self.sizes[path]))

    def read(self, path: str) -> None:
        status, _, data = self.request("GET", path, allowed=(200, 404))
        self.model.check_read(path, data if status == 200 else None)

    def read_pipelined(self, paths: list[str]) -> None:
        """Sends all requests at once. With http.client, the clients would use more CPU time than a node."""
        self.read(paths[0])  # This opens the connection.
        conn, access = self.wire.conn, self.wire.access
        assert access
        if conn.sock is None:
            conn.connect()
        rest = f" HTTP/1.1\r\nHost: {conn.host}:{conn.port}\r\nAuthorization: Bearer {access.token}\r\n\r\n"
        try:
            conn.sock.sendall("".join(f"GET /s3/{path}{rest}" for path in paths[1:]).encode())
            with conn.sock.makefile("rb") as stream:
                for path in paths[1:]:
                    status, data = read_response(stream)
                    self.count(f"GET {path}", status, data, (200, 404))
                    self.model.check_read(path, data if status == 200 else None)
        except Exception:
            conn.close()
            raise

    def read_several(self, path: str) -> None:
        self.read_pipelined([path, *self.rng.sample(self.paths, PIPELINE - 1)])

    def replace(self, path: str) -> None:
        self.write(path, None)
        self.read(path)
        self.put(path)

    def list_folder(self, path: str) -> None:
        bucket = path.partition("/")[0]
        page = self.request("GET", f"{bucket}?list-type=2&prefix={self.folder}/")[2].decode()
        self.model.check_listing(f"{bucket}/", {f"{bucket}/{key}" for key in re.findall("<Key>(.*?)</Key>", page)})

    def upload(self, path: str) -> None:
        """Completes, aborts or abandons a multipart upload."""
        upload_id = re.findall("<UploadId>(.*?)<", self.request("POST", f"{path}?uploads")[2].decode())[0]
        upload, data = f"{path}?uploadId={upload_id}", self.rng.randbytes(self.sizes[path])
        etag = self.request("PUT", f"{upload}&partNumber=1", data)[1]["ETag"]
        ending = self.rng.random()
        if ending < 0.7:
            self.model.attempt(path, data)
            part = f"<Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>"
            result = self.request("POST", upload, f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>".encode())[2]
            if b"<Error>" in result:  # A slow completion has already sent its status.
                raise Unavailable(result)
            self.model.acknowledge(path)
        elif ending < 0.95:
            self.request("DELETE", upload, allowed=(204, 404))  # A node repeats the request if the owner fails.

    def advance_queue(self, path: str) -> None:
        """Adds a name that was never used, and deletes the oldest."""
        self.trim_queue()
        self.serial += 1
        self.queue.append(f"{path.partition('/')[0]}/{self.folder}/queue/{self.serial:09}")
        self.write(self.queue[-1], self.rng.randbytes(50))

    def trim_queue(self) -> None:
        while len(self.queue) > QUEUE_LENGTH:
            self.write(self.queue[0], None)
            self.queue.popleft()

    def step(self) -> bool:
        """Makes one random operation, and returns whether it succeeded."""
        mix = {self.read_several: 22, self.put: 10, self.advance_queue: 16, self.replace: 2, self.upload: 1, self.list_folder: 1}
        before = self.requests
        try:
            self.rng.choices(list(mix), list(mix.values()))[0](self.rng.choice(self.paths))
        except WrongResult:
            raise
        except (AssertionError, *FAILURES) as error:
            self.errors.append(error)
            return False
        self.paced += self.requests - before
        return True

    def fill(self) -> None:
        for path in self.paths:
            self.persist(self.put, path)

    def persist[T](self, operation: Callable[[T], None], path: T) -> None:
        """Repeats an operation until it succeeds, and records its failures."""
        def attempt() -> bool:
            try:
                operation(path)
            except FAILURES as error:
                self.errors.append(error)
                raise
            return True
        until(f"{operation.__name__} of {path}", attempt, 5 * PATIENCE, 1)

    def verify(self) -> None:
        """Reads and lists everything."""
        paths = [*self.paths, *self.queue]
        for at in range(0, len(paths), PIPELINE):
            self.persist(self.read_pipelined, paths[at:at + PIPELINE])
        for bucket in BUCKETS:
            self.persist(self.list_folder, bucket)
