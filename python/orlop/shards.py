"""Reads WebDataset shards. Files whose names differ only in their extension form one sample.

for sample in orlop.shards.samples(bucket, "train-{000..127}.tar"):
    sample["__key__"], sample["jpg"], sample["cls"]
"""

from __future__ import annotations

import re
import tarfile
from collections.abc import Iterable, Iterator
from concurrent.futures import Future
from importlib import import_module
from itertools import filterfalse, islice
from typing import Any

from . import _core
from ._client._limits import Pool
from ._client._markers import is_folder
from .bucket import Bucket, _raw
from .errors import Invalid

DOTS = "first", "last"
_PACKERS = ((b"BZh", "bz2"), (b"\xfd7zXZ", "lzma"))
_RANGE = re.compile(r"\{(\d+)\.\.(\d+)\}")


def expand(pattern: str) -> list[str]:
    """ "a-{000..002}.tar" as three names; several ranges make every combination."""
    m = _RANGE.search(pattern)
    if m is None:
        return [pattern]
    width = len(m[1]) if m[1].startswith("0") or len(m[1]) == len(m[2]) else 0
    out = []
    for n in range(int(m[1]), int(m[2]) + 1):
        out += expand(f"{pattern[: m.start()]}{n:0{width}d}{pattern[m.end() :]}")
    return out


def split(path: str, dot: str | None = "first") -> tuple[str, str]:
    """ "dir.x/a.seg.png" is ("dir.x/a", "seg.png"): the key ends at the first dot of the file's own name.

    With `dot="last"`, it is ("dir.x/a.seg", "png")."""
    at = (path.rfind if dot == "last" else path.find)(".", path.rfind("/") + 1)
    return (path, "") if at < 0 else (path[:at], path[at + 1 :])


def _check_dot(dot: str | None) -> None:
    if dot is not None and dot not in DOTS:
        raise Invalid(f'dot must be "first" or "last", not {dot!r}')


class _Names:
    """Refuses names that do not tell where a key ends. It takes one shard after another, and retains a name for each ending."""

    def __init__(self, dot: str | None) -> None:
        self._dot = dot
        self._examples: dict[str, bytes] = {}

    def check(self, uri: str, paths: list[str]) -> None:
        if self._dot is None:
            self._check_unchosen(uri, paths)
        elif self._dot == "last":
            _check_extensions(uri, paths)

    def _check_unchosen(self, uri: str, paths: list[str]) -> None:
        try:
            _core.check_names([*self._examples.values(), *map(_raw, paths)])
        except Invalid as e:
            raise Invalid(
                f'{uri}: {e}. If they are separate samples, pass dot="last" (--dot last). '
                'If they are parts of one sample, such as the frames of a clip, pass dot="first" (--dot first)'
            ) from None
        for path in paths:
            if "." in (ending := split(path)[1]) and ending not in self._examples and not _is_hidden(path):
                self._examples[ending] = _raw(path)


def _check_extensions(uri: str, paths: list[str]) -> None:
    """The last dot cannot separate 1.2.840.7 from 1.2.840.8, which is how DICOM files without an extension are named."""
    first: dict[str, str] = {}
    for path in paths:
        key, ending = split(path, "last")
        if ending.isdecimal() and not _is_hidden(path) and first.setdefault(key, path) != path:
            raise Invalid(
                f"{uri}: {first[key]} and {path} would become one sample, because they end in a number instead of an extension. "
                'Add an extension to the files, or freeze them with unit="members". If they are parts of one sample, pass dot="first" (--dot first)'
            )


def _is_hidden(path: str) -> bool:
    return path.startswith(".", path.rfind("/") + 1)


def members(archive: Any) -> Iterator[tuple[str, memoryview]]:
    """Yields (path, data) for each file of a TAR, compressed TAR or ZIP archive in memory.

    The data refers to the archive's memory, unless it had to be decompressed. A damaged or
    truncated archive raises tarfile.ReadError before the first file. Links are left out."""
    return _members(archive, require_all=False)


def _members(archive: Any, require_all: bool, allow_missing_end: bool = False) -> Iterator[tuple[str, memoryview]]:
    view = memoryview(archive).cast("B")
    if packer := _packer(view):
        try:
            view = memoryview(import_module(packer).decompress(view))
        except (ImportError, MemoryError):
            raise
        except Exception as e:  # each has errors of its own
            raise tarfile.ReadError(f"{packer}: {e}") from e
    try:
        return iter(_core.members(view, require_all, allow_missing_end))
    except Invalid as e:
        raise tarfile.ReadError(str(e)) from None


def _packer(view: memoryview) -> str | None:
    """The module that unpacks what liborlop does not."""
    if view[257:262] == b"ustar":  # the first bytes are a file's name
        return None
    return next((name for magic, name in _PACKERS if view[: len(magic)] == magic), None)


def _read(bucket: Bucket, name: str, allow_missing_end: bool) -> list[tuple[str, memoryview]]:
    try:
        return list(_members(bucket.get(name), True, allow_missing_end))
    except tarfile.ReadError as e:
        raise tarfile.ReadError(f"{bucket.uri}/{name}: {e}") from None


def samples(
    bucket: Bucket, names: str | Iterable[str], *, ahead: int = 2, dot: str | None = None, allow_missing_end: bool = False
) -> Iterator[dict[str, Any]]:
    """Reads whole archives one after the other; `ahead` of them are fetched and unpacked meanwhile.

    A sample has its `__key__`, the `__url__` of its archive, and a memoryview for each extension. A file without an extension
    or with a hidden name belongs to no sample, as in WebDataset. `dot` says whether a key ends at the "first" or the "last" dot of
    a file's name. The default is the first, but names such as cat.7.jpg and cat.8.jpg then raise Invalid.

    A TAR raises tarfile.ReadError if it has hard links, is unfinished, or has members behind its end marker.
    `allow_missing_end` accepts a TAR whose writer has omitted the end marker."""
    _check_dot(dot)
    checked = _Names(dot)
    shards = filterfalse(is_folder, expand(names) if isinstance(names, str) else names)
    with Pool(max(ahead, 1), thread_name_prefix="orlop-shards") as pool:
        waiting: list[tuple[str, Future[list[tuple[str, memoryview]]]]] = []
        try:
            while True:
                for name in islice(shards, max(ahead, 1) + 1 - len(waiting)):
                    waiting.append((name, pool.submit(_read, bucket, name, allow_missing_end)))
                if not waiting:
                    return
                name, files = waiting.pop(0)
                checked.check(f"{bucket.uri}/{name}", [path for path, _ in files.result()])
                yield from _group(f"{bucket.uri}/{name}", files.result(), dot)
        finally:
            for _, f in waiting:
                f.cancel()


def _group(url: str, files: Iterable[tuple[str, memoryview]], dot: str | None) -> Iterator[dict[str, Any]]:
    """The members of a sample need not be neighbours. A name that occurs again begins another sample."""
    found: list[dict[str, Any]] = []
    latest: dict[str, dict[str, Any]] = {}
    for path, content in files:
        key, ending = split(path, dot)
        if not ending or _is_hidden(path):
            continue
        ending = ending.lower()
        sample = latest.get(key)
        if sample is None or ending in sample:
            sample = latest[key] = {"__key__": key, "__url__": url}
            found.append(sample)
        sample[ending] = content
    return iter(found)
