"""How one frozen data set differs from another.

The entries of both are written to a temporary file, in groups by a hash of their key. One group is compared at a time, so
the lists need not be sorted or fit into memory.
"""

from __future__ import annotations

import marshal
import os
import tempfile
from array import array
from collections import Counter
from collections.abc import Container, Iterable, Iterator
from itertools import chain
from operator import itemgetter
from typing import IO, Literal, NamedTuple
from zlib import crc32

from .. import _core
from .._client._printable import log
from .._sets import _engines, _inventory, _pins, _sides
from .._sets._frozen_file import TABLE_UNITS
from .._sets._sample_list import SampleList
from .._tables import _formats
from .._tables._identity import columns_of, data_of, key_of
from ..errors import Changed, Invalid, NotFound

Entry = tuple[str, int, str]  # a key, a checksum, and the name to report

_GROUP_ENTRIES = 50_000
_BUFFERED_ENTRIES = 100_000
_WIDTH = len(_formats.Block._fields)


class Change(NamedTuple):
    change: Literal["added", "removed", "changed"]
    kind: str  # such as "object" or "row"
    name: str


class _Groups:
    """Entries in a temporary file."""

    def __init__(self, file: IO[bytes], entries: Iterable[Entry], groups: int) -> None:
        self._file, self._pieces = file, [array("Q") for _ in range(groups)]
        buffers: list[list[Entry]] = [[] for _ in range(groups)]
        progress = _engines.log_progress("diff: read %d entries of a list")
        for count, entry in enumerate(entries, 1):
            buffers[crc32(entry[0].encode("utf-8", "replace")) % groups].append(entry)
            if count % _BUFFERED_ENTRIES == 0:
                self._write(buffers)
                progress(count)
        self._write(buffers)

    def _write(self, buffers: list[list[Entry]]) -> None:
        for pieces, entries in zip(self._pieces, buffers):
            pieces.extend((self._file.tell(), self._file.write(marshal.dumps(entries))))
            entries.clear()
        self._file.flush()

    def read(self, group: int) -> Iterator[Entry]:
        places = zip(self._pieces[group][::2], self._pieces[group][1::2])
        return chain.from_iterable(marshal.loads(os.pread(self._file.fileno(), size, at)) for at, size in places)


def _unmatched(entries: Iterator[Entry], others: Counter[tuple[str, int]]) -> Iterator[tuple[str, str]]:
    """The key and name of the entries that `others` lacks. Each of the others matches one entry."""
    for key, checksum, name in entries:
        if others[key, checksum] > 0:
            others[key, checksum] -= 1
        else:
            yield key, name


def _compare_group(kind: str, old: _Groups, new: _Groups, group: int) -> Iterator[Change]:
    before, after = (Counter(map(itemgetter(0, 1), side.read(group))) for side in (old, new))
    if before.items() == after.items():
        return
    gone, changed = Counter(key for key, _ in (before - after).elements()), Counter[str]()
    for key, name in _unmatched(new.read(group), before):
        if changed[key] < gone[key]:
            changed[key] += 1
            yield Change("changed", kind, name)
        else:
            yield Change("added", kind, name)
    for key, name in _unmatched(old.read(group), after):
        if changed[key] > 0:
            changed[key] -= 1
        else:
            yield Change("removed", kind, name)


def _compare(kind: str, old: Iterable[Entry], new: Iterable[Entry], most: int) -> Iterator[Change]:
    """`most` is the length of the longer list."""
    groups = most // _GROUP_ENTRIES + 1
    with tempfile.TemporaryFile(dir=_engines.cache_folder()) as file:  # /tmp is often in memory
        sides = _Groups(file, old, groups), _Groups(file, new, groups)
        progress = _engines.log_progress(f"diff: compared %d of {groups} parts")
        for group in range(groups):
            yield from _compare_group(kind, *sides, group)
            progress(group + 1)


def _objects(frozen: SampleList) -> Iterator[Entry]:
    for names, checksums in _inventory.checksummed(frozen):
        texts = list(map(_pins.text_of, names))
        yield from zip(texts, checksums, texts)


def _samples(frozen: SampleList) -> Iterator[Entry]:
    """A sample that has only moved to another shard is unchanged."""
    for i in chain.from_iterable(frozen._pages(range(len(frozen)))):
        shard, key = frozen[i]
        members = sorted((frozen.file(i, number)[1], frozen.checksums[number]) for number in frozen.files(i))
        yield key, _core.xxh64(ascii(members).encode()), f"{shard}/{key}"


def _row_keys(frozen: SampleList, files: Container[str]) -> Iterator[tuple[str, Iterable[int]]]:
    """For each block of these files, the file's name and the keys of the rows. Without stored keys of the values, the block is read."""
    has_keys = frozen._keys and "rows" not in frozen._moved  # Edited rows have kept their earlier keys.
    if not has_keys:
        from .._corpora._blocks import Blocks  # which requires NumPy

        table = Blocks(frozen, columns_of(frozen._files) or None, None, None, False, 0)
    first = 0
    for block, (file, rows) in enumerate(zip(frozen._blocks[::_WIDTH], frozen._blocks[3::_WIDTH])):
        if (name := frozen._files[file]["name"]) in files:
            if has_keys:
                yield name, map(frozen._keys.__getitem__, chain.from_iterable(frozen._pages(range(first, first + rows))))
            else:
                yield name, map(key_of, map(data_of, chain.from_iterable(table.whole(range(block, block + 1)))))
        first += rows


def _rows(frozen: SampleList, files: Container[str]) -> Iterator[Entry]:
    counts = Counter[str]()
    for name, keys in _row_keys(frozen, files):
        for key in keys:
            counts[name] += 1
            yield str(key), 0, f"{name}:{counts[name]}"


def _is_same_file(a: _formats.File, b: _formats.File) -> bool:
    """The rules are those of _formats.is_same()."""
    if a["checksum"] and b["checksum"]:
        tag = "checksum" if a["checksum_type"] == b["checksum_type"] else "fingerprint"
    elif a.get("s3_etag") and b.get("s3_etag"):
        tag = "s3_etag"
    else:
        tag = "etag" if a["etag"] and b["etag"] else "version"
    return all(a[key] == b[key] for key in ("size", "fingerprint", tag))


class Comparison:
    """`not_compared` is complete once changes() has been read to its end."""

    def __init__(self, old: SampleList, new: SampleList) -> None:
        if old.unit != new.unit and not {old.unit, new.unit} <= set(TABLE_UNITS):
            raise Invalid(f"{old.uri} has {old.unit} and {new.uri} has {new.unit}, which cannot be compared")
        self._old, self._new = old, new
        before, after = _inventory.properties(old), _inventory.properties(new)
        pairs = {key: (before.get(key), after.get(key)) for key in before | after}
        self.properties = {key: {"old": a, "new": b} for key, (a, b) in pairs.items() if a != b}
        self.not_compared: list[str] = []

    def changes(self) -> Iterator[Change]:
        old, new = self._old, self._new
        if old.digest == new.digest:
            return
        if old._has_blocks:
            yield from self._of_tables()
        elif old.unit == "objects":
            yield from _compare("object", _objects(old), _objects(new), max(len(old), len(new)))
        else:
            before, after = set(old._shards), set(new._shards)
            yield from (Change("added" if name in after else "removed", "shard", name) for name in sorted(before ^ after))
            yield from _compare(old.unit.removesuffix("s"), _samples(old), _samples(new), max(len(old), len(new)))

    def _leave_out(self, kind: str, why: str) -> None:
        self.not_compared.append(kind)
        log.warning("diff: %ss are not compared, because %s", kind, why)

    def _of_tables(self) -> Iterator[Change]:
        old, new = self._old, self._new
        before, after = ({file["name"]: file for file in side._files} for side in (old, new))
        same = {name for name in before.keys() & after.keys() if _is_same_file(before[name], after[name])}
        for name in sorted(files := (before.keys() | after.keys()) - same):
            yield Change("added" if name not in before else "removed" if name not in after else "changed", "file", name)
        if files and old.unit in TABLE_UNITS:
            yield from self._of_rows(files)
        if old._pins and new._pins:
            yield from _compare("object", _objects(old), _objects(new), max(len(old._pins.present), len(new._pins.present)))
        elif old._pins or new._pins:
            self._leave_out("object", "only one of the data sets was frozen with `objects`")

    def _of_rows(self, files: Container[str]) -> Iterator[Change]:
        old, new = self._old, self._new
        if not all(side._method > 1 and _sides.is_split_by_values(side) for side in (old, new)):
            self._leave_out("row", "a table has more than 4 GiB and no stored keys, or was frozen by release 0.1.3")
            return
        try:
            yield from _compare("row", _rows(old, files), _rows(new, files), max(len(old), len(new)))
        except (Changed, NotFound) as e:
            self._leave_out("row", f"that requires the frozen versions of the files: {e}")
