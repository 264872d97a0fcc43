"""Finds the changes since the previous data set by which samples would change sides in a split.

Each result has a reason under "identity" if samples have lost the identity that split() uses by default, and under "place"
if they have other places in their files. The new data set stores it, and split() reports it.
"""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Callable, Container, Iterator, Sequence
from contextlib import suppress
from itertools import pairwise
from typing import Any, Protocol

from . import _formats
from ._formats import File
from ._identity import columns_of
from ._sample_list import SampleList
from ._streams import Version
from .bucket import Bucket, _raw
from .errors import Changed, NotFound

_COMPARED_KEYS = 100_000
_KEYED_BYTES = 4 << 30  # the most that split() reads unasked
Named = Iterator[tuple[bytes, int]]  # the name and the checksum of each object or member


class Table(Protocol):
    """A stored table, or one that is being frozen."""

    bucket: Bucket
    _files: list[File]

    @property
    def _keys(self) -> Sequence[int]: ...
    @property
    def _blocks(self) -> Sequence[int]: ...
    @property
    def _memory(self) -> Sequence[int]: ...


def named(prefix: str, names: Any, at: int, starts: Any, checksums: Any) -> Named:
    start = _raw(prefix)
    return zip((start + names[at + a : at + b] for a, b in pairwise(starts)), checksums)


def of_names(earlier: SampleList, now: Callable[[], Named]) -> dict[str, str]:
    """An object or member was renamed if its name is gone, and a new name has the data that only it had."""

    def before() -> Named:
        return named(earlier._prefix, earlier._map, earlier._names_at, earlier._starts, earlier.checksums)

    def only_in(own: Named, other: Named) -> dict[int, bytes]:
        names = {hash(name) for name, _ in other}
        return {checksum: name for name, checksum in own if hash(name) not in names}

    if gone := only_in(before(), now()):
        new = only_in(now(), before())
        for checksum, count in Counter(c for c in earlier.checksums if c in gone and c in new).items():
            if count == 1:
                old, name = (each[checksum].decode(errors="replace") for each in (gone, new))
                return {"identity": f"{old!r} was renamed to {name!r}"}
    return {}


def _has_only_grown(bucket: Bucket, before: File, now: File | None) -> bool:
    if now is None:
        return False
    if now["size"] == before["size"]:
        return bool(now["fingerprint"] == before["fingerprint"])
    with suppress(Changed, NotFound):
        if now["size"] > before["size"] and "footer" not in now:
            return bool(_formats.fingerprint(Version(bucket, now["name"]), before["size"]) == before["fingerprint"])
    return False


def _keys(table: Table, names: Container[str], modulus: int) -> set[int]:
    """A sample of the keys of these files."""
    found, at, width = set[int](), 0, len(_formats.Block._fields)
    for file, rows in zip(table._blocks[::width], table._blocks[3::width]):
        if table._files[file]["name"] in names:
            found.update(key for key in table._keys[at : at + rows] if key % modulus == 0)
        at += rows
    return found


def _are_edited(earlier: Table, table: Table, rewritten: set[str], old: Container[str], new: Container[str]) -> bool:
    """Whether most rows of the rewritten files, and a tenth of all, were replaced by others.

    Edited rows look like new ones, so a few of them are accepted. Rows can move among all changed files."""
    modulus = max(len(earlier._keys), len(table._keys)) // _COMPARED_KEYS + 1
    before, after = _keys(earlier, rewritten, modulus), _keys(table, rewritten, modulus)
    gone, come = before - _keys(table, new, modulus), after - _keys(earlier, old, modulus)
    return min(len(gone), len(come)) > max(len(before) / 2, len(earlier._keys) / modulus / 10)


def is_split_by_values(table: Table) -> bool:
    """Whether the rows have stored keys, or are few enough for split() to read them. Others are split by their place."""
    return bool(table._keys) or (all("columns" in file for file in table._files) and sum(table._memory) <= _KEYED_BYTES)


def of_size(earlier: SampleList, table: Table) -> dict[str, str]:
    if is_split_by_values(earlier) == is_split_by_values(table):
        return {}
    return {"identity": "only one of them is small enough to be split by the values of its rows"}


def of_files(earlier: SampleList, table: Table) -> dict[str, str]:
    bucket, files = table.bucket, table._files
    now = {file["name"]: file for file in files}
    kept = {file["name"] for file in earlier._files if _has_only_grown(bucket, file, now.get(file["name"]))}
    old, new = ({file["name"]: file for file in each if file["name"] not in kept} for each in (earlier._files, files))
    if not (old and new):
        return {}
    if rewritten := old.keys() & new.keys():
        why = f"{min(rewritten)!r} was rewritten"
    else:
        why = f"{min(old)!r} is gone, and its samples may now be in a new file such as {min(new)!r}"
    if earlier.unit == "tokens":
        return {"identity": why, "place": why}
    if (before := columns_of(old.values())) != (after := columns_of(new.values())):
        return {"identity": f"{why}, and the columns {before} have become {after}", "place": why}
    if earlier._keys and table._keys and _are_edited(earlier, table, rewritten, old, new):
        return {"identity": f"{why}, and most rows of the rewritten files have other values", "place": why}
    return {"place": why}


def of_arrays(earlier: SampleList, files: list[File]) -> dict[str, str]:
    """Windows span the arrays of tokenize(), so they stay only if the earlier arrays come first."""
    before, now = ([(file["size"], file["fingerprint"]) for file in each] for each in (earlier._files, files))
    why = "tokenize() has changed or removed earlier tokens"
    return {} if before == now[: len(before)] else {"identity": why, "place": why}


def warn_of_method(earlier: SampleList | None, frozen: SampleList) -> None:
    if earlier is None or frozen._method > 2 or earlier.digest == frozen.digest:
        return
    if len(earlier) != len(frozen) or not frozen._has_blocks or of_files(earlier, frozen):
        logging.getLogger("orlop").warning(
            "%s keeps the method of an earlier release, whose split() moves samples between the parts when the data changes: "
            "for a new model, freeze under a new name without `previous`, or split with by=", frozen.uri
        )
