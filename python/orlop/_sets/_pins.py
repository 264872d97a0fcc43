"""The tables in which a frozen manifest stores its objects' names and checksums (docs/format/frozen-set.md)."""

from __future__ import annotations

import re
from array import array
from bisect import bisect_left
from collections.abc import Mapping
from itertools import accumulate
from typing import NamedTuple, TypedDict

from .. import _core
from ..bucket import _raw

TextName = str | tuple[str, str] | tuple[str, int, int]  # an object, a shard and a member, or an object, an offset and a length
StoredForms = dict[str, str | list[str]]


class Header(TypedDict):
    objects: StoredForms | None  # the argument of freeze(), or None if that has a function
    present: int
    missing: int
    unnamed_rows: int


class Encoded(NamedTuple):
    header: Header
    tables: bytes
    has_ranges: bool


def encode_name(prefix: str, name: TextName) -> bytes:
    """`prefix` is empty for a name that is relative to the table's bucket."""
    if isinstance(name, str):
        return _raw(prefix + name)
    return _raw(prefix + ("\0".join(name) if len(name) == 2 else "{}\0\0{}\0{}".format(*name)))


def decode_name(data: bytes) -> TextName:
    name, has_member, member = data.decode("utf-8", "surrogateescape").partition("\0")
    if found := re.fullmatch(r"\0(\d+)\0(\d+)", member):
        return name, int(found[1]), int(found[2])
    return (name, member) if has_member else name


def text_of(name: TextName) -> str:
    """For messages and reports. A member follows its shard as in a folder, and a range is written as a slice."""
    if isinstance(name, str):
        return name
    return "/".join(name) if len(name) == 2 else f"{name[0]}[{name[1]}:{name[1] + name[2]}]"


def object_of(name: TextName) -> str:
    return name if isinstance(name, str) else name[0]


def with_object(name: TextName, other: str) -> TextName:
    """The same member or range of another object."""
    if isinstance(name, str):
        return other
    return (other, name[1]) if len(name) == 2 else (other, name[1], name[2])


def encode(objects: StoredForms | None, found: Mapping[bytes, int | None], unnamed_rows: int) -> Encoded:
    """`found` has the checksum for each encoded name, or None if the object is missing."""
    names = sorted(found, key=lambda name: found[name] is None)
    checksums = array("Q", (checksum for checksum in found.values() if checksum is not None))
    starts, hashes = array("Q", accumulate(map(len, names), initial=0)), array("Q", map(_core.xxh64, names))
    numbers = array("Q", sorted(range(len(names)), key=hashes.__getitem__))
    tables = bytearray().join([starts, checksums, array("Q", map(hashes.__getitem__, numbers)), numbers])
    for name in names:
        tables += name
    tables += bytes(-len(tables) % 8)
    header = Header(objects=objects, present=len(checksums), missing=len(names) - len(checksums), unnamed_rows=unnamed_rows)
    return Encoded(header, bytes(tables), any(b"\0\0" in name for name in names))


class Pins:
    """Each object has a number, in the range `present` or in the range `missing`."""

    def __init__(self, header: Header, data: memoryview) -> None:
        present, n = header["present"], header["present"] + header["missing"]
        self.header, self.present, self.missing = header, range(present), range(present, n)
        ends = [8 * end for end in accumulate([n + 1, present, n, n])]
        if not 0 <= present <= n or ends[-1] > len(data):
            raise ValueError("its tables are longer than the file")
        self._starts, self.checksums, self._hashes, self._numbers = (data[a:b].cast("Q") for a, b in zip([0, *ends], ends))
        self._names = data[ends[-1] :]
        self.size = ends[-1] + -(-self._starts[-1] // 8) * 8

    def _encoded(self, number: int) -> bytes:
        return bytes(self._names[self._starts[number] : self._starts[number + 1]])

    def name(self, number: int) -> TextName:
        return decode_name(self._encoded(number))

    def find(self, name: bytes) -> int | None:
        """The number of an encoded name."""
        at = bisect_left(self._hashes, value := _core.xxh64(name))
        while at < len(self._hashes) and self._hashes[at] == value:
            if self._encoded(number := self._numbers[at]) == name:
                return number
            at += 1
        return None
