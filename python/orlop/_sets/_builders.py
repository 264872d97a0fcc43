"""Collects the tables of a new frozen data set, and encodes them (docs/format/frozen-set.md)."""

from __future__ import annotations

import json
from array import array
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from .. import shards
from .._tables import _floats, _formats
from ..bucket import Bucket, _raw
from . import _pins
from ._frozen_file import (
    BLOCK_FORMATS,
    FILE_KEYS_OUTSIDE_IDENTITY,
    FORMAT,
    HISTORY_FORMAT,
    LAST_DOT_FORMAT,
    PINS_FORMAT,
    RANGES_FORMAT,
    START,
    encode,
)
from ._renames import History

_MOST_KEYS = 100_000_000  # of rows; every machine downloads them
_HASH_GROUPS = 256  # are compared one at a time, since a set takes ten times the memory of an array


def _encoded(history: History) -> bytes:
    text = json.dumps(history, sort_keys=True).encode() if history else b""
    return text + b" " * (-len(text) % 8)


class Builder:
    def __init__(self, bucket: Bucket, unit: str, prefix: str, method: int, dot: str | None = None) -> None:
        self.bucket, self.unit, self.prefix, self._method, self._dot = bucket, unit, prefix, method, dot
        self.signatures, self.moved = array("Q"), dict[str, str]()
        self.names, self.starts, self.checksums = bytearray(), array("Q", [0]), array("Q")
        self.first_files, self.shard_of = array("I"), array("I")
        self.shards: list[str] = []
        self.history: History = {}

    def __len__(self) -> int:
        return len(self.checksums if self.unit == "objects" else self.shard_of)

    def _add_file(self, name: str, checksum: int) -> None:
        self.names += _raw(name)
        self.starts.append(len(self.names))
        self.checksums.append(checksum)

    def add_objects(self, objects: list[tuple[str, int, int]]) -> None:
        for name, checksum, signature in objects:
            self._add_file(name[len(self.prefix) :], checksum)
            if signature:
                self.signatures.extend((signature, checksum))

    def add_shard(self, name: str, groups: list[list[tuple[str, int]]]) -> None:
        for group in groups:
            self.first_files.append(len(self.checksums))
            self.shard_of.append(len(self.shards))
            for path, checksum in group:
                self._add_file(path, checksum)
        self.shards.append(name)

    def _sample_keys(self) -> Iterator[str]:
        for number in self.first_files:
            name = self.names[self.starts[number] : self.starts[number + 1]].decode("utf-8", "surrogateescape")
            yield shards.split(name, self._dot)[0] if self.unit == "samples" else name

    def duplicates(self) -> str | None:
        """Describes the samples of shards whose key an earlier sample has."""
        groups = [array("q") for _ in range(_HASH_GROUPS)]
        for value in map(hash, self._sample_keys()):
            groups[value % _HASH_GROUPS].append(value)
        if not (count := sum(len(group) - len(set(group)) for group in groups)):
            return None
        twice = next(value for group in groups for value, n in Counter(group).items() if n > 1)
        places = ((key, self.shards[i]) for key, i in zip(self._sample_keys(), self.shard_of) if hash(key) == twice)
        (key, first), (_, second) = next(places), next(places)
        return f"{count} samples have a duplicate key, such as {key!r} in {first!r} and {second!r}"

    def encode(self) -> tuple[bytes, bytes]:
        header = {
            "bucket": self.bucket.uri,
            "unit": self.unit,
            "prefix": self.prefix,
            "shards": self.shards,
            "samples": len(self),
            "files": len(self.checksums),
        }
        ends = array("I", [len(self.checksums)] if self.unit != "objects" else [])
        tables = self.starts, self.checksums, self.first_files, ends, self.shard_of
        least = FORMAT
        if self._dot == "last":
            least, header["dot"] = LAST_DOT_FORMAT, self._dot
        start, rest = encode(least, header, *tables, self.names)
        if self._dot == "first":  # This choice is outside the identity, because earlier releases gave the same samples without it.
            header.update(dot=self._dot, identity=START.unpack(start)[3])
        if self._method < 3:
            return encode(least, header, *tables, self.names) if self._dot == "first" else (start, rest)
        header.update(method=self._method, identity=START.unpack(start)[3], signatures=len(self.signatures))
        header.update({"moved": self.moved} if self.moved else {})
        number = BLOCK_FORMATS[self._method]
        if history := _encoded(self.history):
            number, header["history"] = HISTORY_FORMAT, len(history)
        return encode(max(number, least), header, self.signatures, history, *tables, self.names)


class BlockBuilder:
    def __init__(self, bucket: Bucket, unit: str, method: int, **more: object) -> None:
        self.bucket, self._unit, self._method, self._more = bucket, unit, method, more
        self.signatures, self.moved, self._keys = array("Q"), dict[str, str](), array("I")
        self._files: list[_formats.File] = []
        self._blocks, self._memory, self._samples = array("q"), array("q"), 0
        self.pins: _pins.Encoded | None = None
        self.tokenizer_version: str | None = None
        self.floats, self._floats_of_files = _floats.Found(), list[str]()
        self.history: History = {}

    def __len__(self) -> int:
        return self._samples

    def add(
        self, file: _formats.File, blocks: Iterable[tuple[Sequence[int], int]], keys: bytes = b"", floats: Iterable[Sequence[str]] = ()
    ) -> None:
        self._floats_of_files.append(self.floats.add_file(sorted(map(tuple, floats))))
        for (_, start, stop, rows, chunk_rows), memory in blocks:
            if rows:
                self._blocks.extend((len(self._files), start, stop, rows, chunk_rows))
                self._memory.append(memory)
                self._samples += rows
        self._files.append(file)
        self._keys.frombytes(keys)
        if len(self._keys) != self._samples or self._samples > _MOST_KEYS:  # All rows have keys, or none.
            del self._keys[:]

    def replace_keys(self, keys: memoryview) -> None:
        memoryview(self._keys)[:] = keys

    def encode(self) -> tuple[bytes, bytes]:
        start, rest = self._encode({})
        lists = {key: [file.get(key) for file in self._files] for key in FILE_KEYS_OUTSIDE_IDENTITY}
        outside: dict[str, object] = {key: values for key, values in lists.items() if any(values)}
        if _floats.are_recorded(self._unit, self._files):
            outside["floats"] = {"fields": list(self.floats.fields), "files": self._floats_of_files}
        if self.tokenizer_version:
            outside["tokenizer_version"] = self.tokenizer_version
        if not outside:
            return start, rest
        del rest  # The keys can take 400 MB.
        return self._encode({"identity": START.unpack(start)[3], **outside})

    def _encode(self, last: dict[str, object]) -> tuple[bytes, bytes]:
        files = [{key: value for key, value in file.items() if key not in FILE_KEYS_OUTSIDE_IDENTITY} for file in self._files]
        header = {"bucket": self.bucket.uri, "unit": self._unit, "samples": len(self), "files": files}
        number, pins = BLOCK_FORMATS[self._method], b""
        if self.pins:
            number, header["pins"], pins = max(number, RANGES_FORMAT if self.pins.has_ranges else PINS_FORMAT), self.pins.header, self.pins.tables
        if self._method == 1:
            return encode(number, header | last, pins, self._blocks)
        more = {**self._more, "signatures": len(self.signatures), "keys": len(self._keys), "moved": self.moved}
        header.update(method=self._method, **{key: value for key, value in more.items() if value})
        if history := _encoded(self.history):
            number, header["history"] = max(number, HISTORY_FORMAT), len(history)
        tables = self.signatures, history, pins, self._keys, bytes(len(self._keys) % 2 * 4), self._blocks, self._memory
        return encode(number, header | last, *tables)
