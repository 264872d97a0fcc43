"""Large objects as files: writing in parallel parts, and reading ranges of one version."""

from __future__ import annotations

import io
import os
import struct
import time
from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from typing import Any, BinaryIO
from urllib.parse import quote, urlencode

from ..bucket import Bucket, _raw
from ..errors import Busy, Changed, Denied, Error, Invalid, NotFound, TimedOut, Unreachable
from ._limits import Pool

PART = 16 << 20
_RUN, _GAP = 4 << 20, 1024  # the most bytes of ranges that are fetched together, and between two of them
_PARTS_PER_SIZE = 1000  # then the size doubles, since an upload has at most 10,000 parts


def streams() -> int:
    """How many parts of one object are in transit at once. Opening a bucket has refused a bad value, by the same rule."""
    text = os.environ.get("ORLOP_STREAMS", "")
    return int(text) if text.isdecimal() and 1 <= int(text) <= 32 else 4


def upload(bucket: Bucket, name: str, write: Callable[[Any], object]) -> None:
    """Stores what write(file) writes, with at most streams() + 1 parts in memory.

    The parts of an upload are lost with the node that holds them, so after a failure `write` is called again."""
    deadline = None
    pause = 0.05
    while True:
        file = _Parts(bucket, name)
        try:
            write(file)
            file.complete()
            return
        except Exception as e:
            error = file.error or e  # torch.save() reports a failed write as an error of its own
            lost = isinstance(error, (Busy, NotFound, TimedOut, Unreachable))
            deadline = deadline or time.monotonic() + bucket._core.patience
            if not (lost and error is file.error and file.begun) or time.monotonic() >= deadline:
                if error is e:
                    raise
                raise error from None
        finally:
            file.abort()
        time.sleep(pause)
        pause = min(2 * pause, 2)


def create_if_absent(bucket: Bucket) -> None:
    """Needs the right to create buckets only if there is no such bucket."""
    try:
        bucket._core.header(*_bucket_address(bucket, "buckets", {}), "Date")  # Unlike a listing, this needs no target.
    except NotFound:
        bucket.create(exist_ok=True)
    except Denied:
        pass  # a user who may not see the bucket may still be allowed to write to it


def impatient(bucket: Bucket, seconds: float = 0) -> Bucket:
    """A handle that waits at most this long for a node, which may never come back. It waits for a rate limit as before."""
    key = "_own_patience" if bucket._options["patience"] is None else "patience"
    return Bucket(bucket.uri, **{**bucket._options, key: min(seconds, bucket._core.patience)})


def _bucket_address(bucket: Bucket, resource: str, query: dict[str, str]) -> tuple[str, str]:
    scheme, _, path = bucket.uri.partition("://")
    namespace, _, bucket_name = path.rpartition("/")
    provider = {"s3": "aws", "gs": "gcp", "az": "azure", "oc": "oci"}.get(scheme, scheme)
    query = {"provider": provider, **query, **({"namespace": namespace} if namespace else {})}
    return f"/v1/{resource}/{bucket_name}", urlencode(query)


def _address(bucket: Bucket, name: str, query: dict[str, str]) -> tuple[str, str]:
    """The path and the query of a native request for an object."""
    path, encoded = _bucket_address(bucket, "objects", query)
    return f"{path}/{quote(_raw(name))}", encoded


def quoted(etag: str) -> str:
    return '"' + etag.strip('"') + '"'


def replace_if(bucket: Bucket, name: str, etag: str | None, file: Any) -> None:
    """Stores a seekable file if the object still has this ETag, or is absent (None). Otherwise it raises Changed.

    docs/design/mount.md describes the requests."""
    size = file.seek(0, io.SEEK_END)
    header = io.BytesIO(struct.pack("<QQ", 0, size) if size else b"")

    def read(view: memoryview) -> int:
        piece = header.read(len(view)) or file.read(len(view))
        view[: len(piece)] = piece
        return len(piece)

    def rewind() -> None:
        header.seek(0)
        file.seek(0)

    rewind()
    etag = None if etag is None else quoted(etag)
    edit = {"append_type": "edit", "edit-if": etag or "absent", "edit-keep": "0", "edit-size": str(size)}
    try:
        bucket._core.send(*_address(bucket, name, edit), read, rewind, len(header.getvalue()) + size)
    except Error as e:
        if e.status == 412:
            raise Changed(f"{bucket.uri}/{name} was not stored: another client has written or deleted it") from None
        raise


class _Parts:
    """A file to write to. Less than one part is stored by a single PUT."""

    def __init__(self, bucket: Bucket, name: str) -> None:
        self._bucket, self._name = bucket, name
        self._upload: object = None
        self._streams = streams()
        self._pool = Pool(self._streams, thread_name_prefix="orlop-upload")
        self._sending: deque[tuple[Future[None], bytearray]] = deque()
        self._part, self._filled, self._parts = bytearray(), 0, 0
        self._written = 0
        self.begun = False
        self.error: Exception | None = None

    @contextmanager
    def _noting_errors(self) -> Iterator[None]:
        try:
            yield
        except Exception as e:
            self.error = e
            raise

    def write(self, data: Any) -> int:
        rest = memoryview(data).cast("B")
        length = len(rest)
        self._written += length
        while rest and self.error is None:
            size = PART << self._parts // _PARTS_PER_SIZE
            n = min(len(rest), size - self._filled)
            piece, rest = rest[:n], rest[n:]
            if n < size or type(data) is not bytes:  # Other data may change as soon as this call returns.
                piece = self._gather(piece)
            if len(piece) == size:
                with self._noting_errors():
                    self._send(piece)
            else:
                piece.release()
        return length

    def _gather(self, piece: memoryview) -> memoryview:
        """Copies the piece to the end of the current part, and returns all of that part."""
        start, self._filled = self._filled, self._filled + len(piece)
        if self._filled <= len(self._part):  # unlike a bytearray, a view copies only once
            memoryview(self._part)[start : self._filled] = piece
        else:
            del self._part[start:]
            self._part += piece
        return memoryview(self._part)[: self._filled]

    def tell(self) -> int:
        return self._written

    def flush(self) -> None:
        """Parts are sent when they are full."""

    def close(self) -> None:
        """upload() completes the object after its function has returned."""

    def _begin(self) -> None:
        # This request waits for the cluster, and fails at once if the address or the bucket is wrong.
        self._bucket._core.fetch("/v1/health", "")
        self._core = impatient(self._bucket)._core
        try:
            self._upload = self._core.upload_begin(_raw(self._name))
        except (Busy, TimedOut, Unreachable):
            self.begun = True
            raise
        self.begun = True

    def _send(self, data: memoryview) -> None:
        if not self.begun:
            self._begin()
        self._parts += 1
        sent = self._pool.submit(self._send_part, self._parts, data)
        self._sending.append((sent, self._part))
        self._part, self._filled = bytearray(), 0
        if len(self._sending) > self._streams:
            sent, self._part = self._sending.popleft()
            sent.result()

    def _send_part(self, number: int, data: memoryview) -> None:
        with data:  # released before its buffer is used again
            self._core.upload_part(self._upload, number, data)

    def complete(self) -> None:
        if self.error is not None:
            raise self.error
        if not self.begun:
            self._bucket.put(self._name, memoryview(self._part)[: self._filled])
            return
        with self._noting_errors():
            if self._filled:
                self._send(memoryview(self._part)[: self._filled])
            for sent, _ in self._sending:
                sent.result()
            self._core.upload_complete(self._upload, self._parts)
        self._upload = None

    def abort(self) -> None:
        """Does nothing to an upload that is complete."""
        self._pool.shutdown(cancel_futures=True)
        if self._upload is not None:
            self._core.upload_abort(self._upload)
            self._upload = None


class Version:
    """An object as it is now. Reads return the bytes of this version or raise Changed."""

    def __init__(self, bucket: Bucket, name: str) -> None:
        self._bucket, self._name = bucket, name
        self.info = bucket.info(name)
        self.size, self.uri = self.info.size, f"{bucket.uri}/{name}"
        self.parsed: Any = None  # a reader's cache for the file's own metadata

    @contextmanager
    def open(self) -> Iterator[BinaryIO]:
        """A seekable file. A failed read is raised when the block ends, whatever the code in the block made of it."""
        if self.size <= PART:
            yield io.BytesIO(self._bucket.get(self._name))
            return
        ranges = _Ranges(self)
        try:
            yield io.BufferedReader(ranges, 1 << 20)
        finally:
            if ranges.error is not None:
                raise ranges.error from None

    def read(self, start: int, end: int) -> bytes:
        return bytes(self.fetch(start, end))

    def fetch(self, start: int, end: int) -> bytearray:
        """As read(), for a caller that copies the data anyway."""
        data = bytearray(max(min(end, self.size) - start, 0))
        self.read_into(start, memoryview(data))
        return data

    def read_into(self, start: int, view: memoryview) -> None:
        """Fills the view, which must not reach beyond the end of the object."""
        self._bucket._core.huge_pages(view)
        if len(view) > PART:
            with Pool(streams(), thread_name_prefix="orlop-read") as pool:
                places = range(0, len(view), PART)
                list(pool.map(lambda at: self._fill(start + at, view[at : at + PART]), places))
        elif view:
            self._fill(start, view)

    def _fill(self, start: int, view: memoryview) -> None:
        was = self.info
        try:
            n, size, checksum, version, etag = self._bucket._core.get_into(
                _raw(self._name), start, view
            )
        except (NotFound, Invalid):  # deleted, or shorter than the range
            self._confirm()
            raise
        if checksum and was.checksum:
            # The checksum may also differ because the bucket answers with that of the range.
            if (size, checksum, version) != (was.size, was.checksum, was.version):
                self._confirm()
        elif etag and not self._bucket.uri.startswith("ais:"):  # not cached yet, or no longer
            if (size, etag.strip('"')) != (was.size, was.etag.strip('"')):
                raise self._changed()
        else:
            self._confirm()
        if n != len(view):
            raise self._changed()

    def _confirm(self) -> None:
        was = self.info
        try:
            now = self._bucket.info(self._name)
        except NotFound:
            raise self._changed() from None
        # A cloud's object has the bucket's checksum while it is cached, and otherwise the cloud's or none.
        recached = now.checksum_type != was.checksum_type and bool(was.etag)
        same = now.checksum == was.checksum or recached or not (now.checksum and was.checksum)
        if not same or (now.size, now.version, now.etag) != (was.size, was.version, was.etag):
            raise self._changed()

    def _changed(self) -> Changed:
        return Changed(f"{self._bucket.uri}/{self._name} was replaced or deleted while it was open")


class Uncached(Version):
    """A cloud's object, whose ranges are read without caching the object. Call _confirm() after the last read."""

    def _fill(self, start: int, view: memoryview) -> None:
        header = f"Range: bytes={start}-{start + len(view) - 1}"
        data = self._bucket._core.fetch(*_address(self._bucket, self._name, {"range-only": "true"}), header)
        if len(data) != len(view):
            raise self._changed()
        view[:] = data


class Buffered(Version):
    """For a reader that probes an object and then reads all of it. A small object is transferred once."""

    _data: bytearray | None = None

    def _fill(self, start: int, view: memoryview) -> None:
        if self.size > PART:
            return super()._fill(start, view)
        if self._data is None:
            super()._fill(0, memoryview(data := bytearray(self.size)))
            self._data = data
        view[:] = memoryview(self._data)[start : start + len(view)]


@dataclass
class _Run:
    start: int
    stop: int
    unread: int
    data: bytearray | None = None


class Coalesced(Version):
    """Fetches adjacent ranges with one request when the first of them is read, and frees them after the last."""

    def __init__(self, version: Version) -> None:
        self._version, self.size, self.uri = version, version.size, version.uri
        self._runs: list[_Run] = []

    def expect(self, ranges: Iterable[tuple[int, int]]) -> None:
        """Each (start, stop) is about to be read once. They replace the earlier ranges."""
        runs = self._runs = []
        for start, stop in sorted(ranges):
            if not 0 <= start < stop <= self.size:  # from a damaged file, whose reader reports that
                continue
            if runs and 0 <= start - runs[-1].stop <= _GAP and stop - runs[-1].start <= _RUN:
                runs[-1].stop = stop
                runs[-1].unread += stop - start
            else:
                runs.append(_Run(start, stop, stop - start))

    def read_into(self, start: int, view: memoryview) -> None:
        i = bisect_right(self._runs, start, key=lambda run: run.start)
        if not i or not view or start + len(view) > (run := self._runs[i - 1]).stop:
            return self._version.read_into(start, view)
        if (data := run.data) is None:
            self._version.read_into(run.start, memoryview(data := bytearray(run.stop - run.start)))
            run.data = data
        view[:] = memoryview(data)[start - run.start :][: len(view)]
        run.unread -= len(view)
        if run.unread <= 0:
            del self._runs[i - 1]


class _Ranges(io.RawIOBase):
    def __init__(self, version: Version) -> None:
        self._version, self._at = version, 0
        self.error: Exception | None = None

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = 0) -> int:
        at = offset + (0, self._at, self._version.size)[whence]
        if at < 0:
            raise ValueError(f"negative seek position {at}")
        self._at = at
        return at

    def readinto(self, buffer: Any) -> int:
        view = memoryview(buffer).cast("B")[: max(self._version.size - self._at, 0)]
        try:
            self._version.read_into(self._at, view)
        except Exception as e:
            self.error = e
            raise
        self._at += len(view)
        return len(view)


def reader(bucket: Bucket, name: str) -> AbstractContextManager[BinaryIO]:
    return Version(bucket, name).open()
