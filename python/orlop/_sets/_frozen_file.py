"""The file of a frozen data set: its first fields, and its copy on this machine (docs/format/frozen-set.md)."""

from __future__ import annotations

import contextlib
import fcntl
import json
import os
import struct
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from .. import _core
from .._client import _streams
from ..bucket import Bucket
from ..errors import Damaged, Error, Invalid, NotFound
from . import _engines

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer

SUFFIX = ".frozen"
TABLE_UNITS = ("rows", "lines", "text")
BLOCK_UNITS = (*TABLE_UNITS, "tokens")
UNITS = ("objects", "members", "samples", *BLOCK_UNITS)

MAGIC, FORMAT = b"ORLOPSET", 1
BLOCK_FORMATS = {1: 2, 2: 3, 3: 4, 4: 5, 5: 6}  # by method; with method 3, objects have that format too
PINS_FORMAT = 5  # of a table with pinned objects, whatever its method
HISTORY_FORMAT = 6  # of a data set with moved samples, whatever its method
RANGES_FORMAT = COPY_FORMAT = 7  # of a table with pinned ranges, and of a copy with a root
LAST_DOT_FORMAT = 8  # of samples whose keys end at the last dot, whatever their method
# The header has a list for each of these keys of a file, so that adding them keeps saved positions valid.
FILE_KEYS_OUTSIDE_IDENTITY = "s3_etag", "int96"
START = struct.Struct("<8sIIQ")  # magic, format, length of the header, XXH64 of all that follows


def is_frozen(bucket: Bucket, name: str) -> bool:
    if not name.endswith(SUFFIX):
        return False
    try:
        return bucket.info(name).size > 0 and bucket.get(name, length=len(MAGIC)) == MAGIC
    except NotFound:
        return False


def encode(number: int, header: Mapping[str, object], *tables: ReadableBuffer) -> tuple[bytes, bytes]:
    """The first bytes of the file, and the rest."""
    text = json.dumps(header).encode()
    text += b" " * (-len(text) % 8)
    rest = b"".join([text, *tables])
    return START.pack(MAGIC, number, len(text), _core.xxh64(rest)), rest


def _stated_digest(uri: str, start: bytes | bytearray) -> int:
    if len(start) < START.size or not start.startswith(MAGIC):
        raise Invalid(f"{uri} is not a frozen data set")
    _, number, _, digest = START.unpack_from(start)
    if number not in (FORMAT, *BLOCK_FORMATS.values(), COPY_FORMAT, LAST_DOT_FORMAT):
        raise Invalid(f"{uri} has format {number}, which requires a newer version of orlop")
    return int(digest)


def read_whole(bucket: Bucket, name: str) -> bytes:
    """The verified file, from one request."""
    uri, data = f"{bucket.uri}/{name}", bucket.get(name)
    if _stated_digest(uri, data) != _core.xxh64(memoryview(data)[START.size :]):
        raise Damaged(f"{uri} is damaged")
    return bytes(data)


def cached(bucket: Bucket, name: str, digest: int | None) -> Path:
    """The local copy of a frozen data set. One process downloads it while the others wait."""
    uri = f"{bucket.uri}/{name}"
    if not name:
        raise Invalid(f"{bucket.uri} is a bucket: name a frozen data set in it, such as {uri}train{SUFFIX}")
    is_checked = digest is not None  # by the process that pickled it
    if digest is None:
        start = bucket.get(name, length=START.size) if bucket.info(name).size else b""
        digest = _stated_digest(uri, start)
    folder = _engines.cache_folder()
    path = folder / f"{digest:016x}{SUFFIX}"
    try:
        if path.exists() if is_checked else _is_whole(path, digest):
            return path
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        with open(f"{path}.lock", "wb") as lock:
            with contextlib.suppress(OSError):  # without locks, as on some Lustre mounts, each process downloads
                fcntl.flock(lock, fcntl.LOCK_EX)
            if not _is_whole(path, digest):
                _download(bucket, name, digest, path)
    except Error:
        raise
    except OSError as e:
        # Not a NotFound, which programs take for "no such data set".
        raise Error(
            f"cannot cache {uri} in {folder}: {e.strerror}; set ORLOP_CACHE to a writable directory"
        ) from e
    return path


def verify_stored(bucket: Bucket, name: str, digest: int) -> None:
    """Opening a list that this machine has cached reads only the first bytes of the object."""
    version = _streams.Version(bucket, name)
    pieces = (version.read(at, at + _streams.PART) for at in range(START.size, version.size, _streams.PART))
    if _core.xxh64_of_pieces(pieces) != digest:
        raise Damaged(f"{bucket.uri}/{name} is damaged, or was replaced after it was opened")


def _is_whole(path: Path, digest: int) -> bool:
    if not path.is_file() or path.stat().st_size <= START.size:
        return False
    with path.open("rb") as f:
        stated: int = START.unpack(f.read(START.size))[3]
        return stated == _core.xxh64_of_pieces(iter(lambda: f.read(1 << 20), b"")) == digest


def _download(bucket: Bucket, name: str, digest: int, path: Path) -> None:
    part = Path(f"{path}.{os.urandom(8).hex()}")  # locks may fail, or not reach other hosts
    version = _streams.Version(bucket, name)
    try:
        with part.open("w+b") as f:
            for at in range(0, version.size, _streams.PART):
                f.write(version.read(at, at + _streams.PART))
            f.flush()
            os.fsync(f.fileno())
        if not _is_whole(part, digest):
            raise Damaged(f"{bucket.uri}/{name} is damaged, or was replaced after it was opened")
        part.rename(path)
    finally:
        part.unlink(missing_ok=True)
