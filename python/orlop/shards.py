"""Samples of WebDataset's archives: files whose names differ in their endings alone are one sample.

for sample in orlop.shards.samples(bucket, "train-{000..127}.tar"):
    sample["__key__"], sample["jpg"], sample["cls"]
"""

from __future__ import annotations

import io
import re
import struct
import tarfile
from collections.abc import Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from itertools import islice
from typing import Any

from .bucket import Bucket

_BLOCK, _END = 512, bytes(512)  # of a TAR
_HEAD = struct.Struct("100s 24x 11s 21x c 100x 6s 82x 155s")  # name, size, kind, magic, prefix
_DIRECTORY = b"5"
_PLAIN = (b"0", b"\0", _DIRECTORY)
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


def split(path: str) -> tuple[str, str]:
    """ "dir.x/a.seg.png" is ("dir.x/a", "seg.png"): the key ends at the first dot of the file's own name."""
    folder, slash, name = path.rpartition("/")
    stem, _, ending = name.partition(".")
    return folder + slash + stem, ending


def members(archive: Any) -> Iterator[tuple[str, memoryview]]:
    """(path, content) of each file of a TAR in memory; packed ones are unpacked first.

    Plain headers are read here, in a tenth of the time that tarfile takes; from the first other one on it reads the rest."""
    view, at = memoryview(archive).cast("B"), 0
    length = len(view)
    while (begin := at + _BLOCK) <= length:
        name, digits, kind, magic, prefix = _HEAD.unpack_from(view, at)
        if magic != b"ustar\0" or kind not in _PLAIN or not digits.isdigit():
            break
        end = begin + int(digits, 8)
        if end > length:
            break
        if kind != _DIRECTORY:
            path = name.partition(b"\0")[0]
            if prefix[0]:
                path = prefix.partition(b"\0")[0] + b"/" + path
            yield path.decode("utf-8", "surrogateescape"), view[begin:end]
        at = end + -end % _BLOCK
    if view[at : at + _BLOCK] != _END and not 0 < length <= at:
        yield from _other_members(view[at:])


def _other_members(view: memoryview) -> Iterator[tuple[str, memoryview]]:
    with tarfile.open(fileobj=io.BytesIO(view), mode="r:*") as tar:
        plain = type(tar.fileobj) is io.BytesIO
        for m in tar:
            if not m.isreg():
                continue
            if plain and m.offset_data + m.size > len(view):
                raise tarfile.ReadError(f"the archive is cut off in {m.name}")
            if plain and not m.issparse():
                yield m.name, view[m.offset_data : m.offset_data + m.size]
            else:
                f = tar.extractfile(m)
                yield m.name, memoryview(f.read() if f else b"")


def samples(
    bucket: Bucket, names: str | Iterable[str], *, ahead: int = 2
) -> Iterator[dict[str, Any]]:
    """Reads whole archives one after the other, `ahead` of them before they are needed.

    A sample has its `__key__`, the `__url__` of its archive, and a memoryview for each ending. A file without an ending
    or with a hidden name belongs to no sample, as in WebDataset."""
    shards = iter(expand(names) if isinstance(names, str) else names)
    with ThreadPoolExecutor(max(ahead, 1), thread_name_prefix="orlop-shards") as pool:
        waiting: list[tuple[str, Future[bytearray]]] = []
        try:
            while True:
                for name in islice(shards, max(ahead, 1) + 1 - len(waiting)):
                    waiting.append((name, pool.submit(bucket.get, name)))
                if not waiting:
                    return
                name, content = waiting.pop(0)
                yield from _group(f"{bucket.uri}/{name}", members(content.result()))
        finally:
            for _, f in waiting:
                f.cancel()


def _group(url: str, files: Iterator[tuple[str, memoryview]]) -> Iterator[dict[str, Any]]:
    sample: dict[str, Any] = {}
    last = ""  # its key
    for path, content in files:
        key, ending = split(path)
        if not ending or not key or key[-1] == "/":
            continue
        ending = ending.lower()
        if key == last and ending not in sample:
            sample[ending] = content
            continue
        if sample:
            yield sample
        sample, last = {"__key__": key, "__url__": url, ending: content}, key
    if sample:
        yield sample
