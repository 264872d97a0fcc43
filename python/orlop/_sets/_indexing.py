"""The tasks of freeze(). Each reads one file, or one page of objects, and returns plain values."""

from __future__ import annotations

import os
import tarfile
from array import array
from base64 import b64encode
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from .. import _core, shards
from .._client._streams import Buffered, Uncached, Version
from .._tables import _csv, _floats, _formats
from ..bucket import Bucket, Info
from ..errors import Invalid


def checksums(bucket: Bucket, objects: list[tuple[str, int | None, int]]) -> list[tuple[str, int, int]]:
    """Each object has a name, an XXH64 checksum and a signature. Those without a checksum are read."""
    return [(name, _core.xxh64(bucket.get(name)) if known is None else known, signature) for name, known, signature in objects]


def task_of(name: str, info: Info) -> list[Any]:
    """A file that has changed is another task."""
    return [name, info.size, info.etag or info.checksum, info.version, info.last_modified]


def shard(bucket: Bucket, unit: str, dot: str | None, allow_missing_end: bool, task: list[Any]) -> list[list[tuple[str, int]]]:
    """The members of each sample, with their checksums."""
    uri, data = f"{bucket.uri}/{task[0]}", bucket.get(task[0])
    if packer := shards._packer(memoryview(data)):
        raise Invalid(f"{uri}: nodes cannot read members of {packer} archives; convert it to TAR")
    try:
        files = list(shards._members(data, True, allow_missing_end))
    except tarfile.ReadError as e:
        raise Invalid(f"{uri} is not a readable archive: {e}") from None
    if len(dict(files)) != len(files):
        twice = Counter(path for path, _ in files).most_common(1)[0][0]
        raise Invalid(f"{uri} has several members of the same name: {twice!r}")
    if unit == "members":
        groups = [[f] for f in files if not f[0].rpartition("/")[2].startswith("._")]  # macOS stores attributes in such files.
    else:
        named: Iterator[Any] = ((file[0], file) for file in files)
        groups = [[f for f in sample.values() if isinstance(f, tuple)] for sample in shards._group(uri, named, dot)]
    return [[(path, _core.xxh64(content)) for path, content in group] for group in groups]


class Reporter:
    """Reports the progress within a file, but only in the process that has called freeze()."""

    def __init__(self, report: Callable[[int], object] | None = None) -> None:
        self._report, self._process = report, os.getpid()

    def __reduce__(self) -> tuple[Any, ...]:
        return Reporter, ()

    def __call__(self, samples: int) -> None:
        if self._report and self._process == os.getpid():
            self._report(samples)


@dataclass
class Indexer:
    bucket: Bucket
    unit: str
    method: int
    target: int  # the size of a block
    dtype: str | None
    told: _csv.Told
    found: Reporter

    def __call__(self, task: list[Any]) -> dict[str, Any]:
        """The file's entry in the header, its blocks with their memory, the keys of its rows, its fields with floats, and notes for the user."""
        name, notes, keys, floats = task[0], list[str](), array("I"), _floats.Found()
        is_csv = self.unit == "rows" and (self.told.delimiter or _csv.kind_of(name))
        reads_all = is_csv or self.unit in ("lines", "text")
        version = (Buffered if reads_all else Version if self.bucket.uri.startswith("ais:") else Uncached)(self.bucket, name)
        file = _formats.describe(name, version)
        if is_csv:
            blocks = _csv.index(version, file, self.target, self.told, self.method, self.found, notes, keys)
        elif reads_all:
            wanted = keys if self.method > 2 else None
            blocks = list(_formats.index_lines(version, file, self.target, self.found, self.unit == "text", self.told.encoding, wanted, floats))
            if self.method == 1:
                file.pop("columns", None)
        elif self.unit == "rows":
            blocks = list(_formats.index_rows(version, file, self.method, floats))
        else:
            blocks = [(block, version.size) for block in _formats.index_tokens(version, file, self.bucket, self.dtype)]
        notes += [_floats.TOO_MANY] if floats.is_incomplete else []
        if isinstance(version, Uncached):
            version._confirm()
        return {"file": file, "blocks": blocks, "keys": b64encode(keys).decode(), "floats": list(floats.fields), "notes": notes}
