"""What a frozen data set holds, which objects it needs, and whether they can still be read. Memory does not grow with the samples."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from itertools import chain
from typing import Literal, NamedTuple

from .._client._rooted import Rooted, folder_of, named_from
from .._client._streams import PART
from .._tables import _aliases
from .._tables._formats import File
from ..errors import Changed, Damaged, Denied, Invalid, NotFound
from . import _engines
from ._frozen_file import START, verify_stored
from ._pins import TextName, object_of, text_of
from ._sample_list import SampleList
from ._source import Bad, as_frozen, read_ahead
from ._templates import located
from ._versions import FrozenFile

_MOST_COUNTED = 1000  # different folders or extensions


class Finding(NamedTuple):
    name: str
    state: Literal["current", "earlier_version", "unreadable"]
    reason: str = ""


def uri_of(frozen: SampleList, name: TextName) -> str:
    """Only a manifest has names in other buckets."""
    uri, rest = located(name) if frozen._pins else ("", name)
    if uri and isinstance(frozen.bucket, Rooted):
        return f"{frozen.bucket.uri}/{folder_of(uri)}{text_of(rest)}"
    return f"{uri or frozen.bucket.uri}/{text_of(rest)}"


def checksummed(frozen: SampleList) -> Iterator[tuple[list[TextName], list[int]]]:
    """Pages of the names and checksums of objects and members. A table has them only if its objects are pinned."""
    if pins := frozen._pins:
        for page in frozen._pages(pins.present):
            yield list(map(pins.name, page)), pins.checksums[page.start : page.stop].tolist()
    elif frozen.unit == "objects":
        for page in frozen._pages(range(len(frozen))):
            yield list(map(frozen.file, page, page)), frozen.checksums[page.start : page.stop].tolist()
    elif not frozen._has_blocks:
        for page in frozen._pages(range(len(frozen))):
            names = [frozen.file(i, number) for i in page for number in frozen.files(i)]
            yield names, frozen.checksums[frozen._first_files[page.start] : frozen._first_files[page.stop]].tolist()


def _names(frozen: SampleList) -> Iterator[TextName]:
    progress, done = _engines.log_progress("show: %d names so far"), 0
    for names, _ in checksummed(frozen):
        yield from names
        progress(done := done + len(names))


def properties(frozen: SampleList) -> dict[str, object]:
    """What the header says about the samples."""
    found: dict[str, object] = {"unit": frozen.unit, "samples": len(frozen), "method": frozen._method}
    if frozen._has_blocks:
        found.update(files=len(frozen._files), file_bytes=sum(file["size"] for file in frozen._files))
        columns = dict.fromkeys(column for file in frozen._files for column in _aliases.shown(file))
        dtypes = sorted({file["dtype"] for file in frozen._files if "dtype" in file})
        optional = {"columns": list(columns), "dtypes": dtypes, "csv_arguments": frozen._told}
        found.update({key: value for key, value in optional.items() if value})
    elif frozen.unit != "objects":
        found.update(shards=len(frozen._shards), members=len(frozen.checksums))
    if pins := frozen._pins:
        found.update(named_by=pins.header["objects"] or "a function", pinned_objects=len(pins.present))
        found.update(missing_objects=len(pins.missing), unnamed_rows=pins.header["unnamed_rows"])
    return found


def summary(frozen: SampleList) -> dict[str, object]:
    """The properties, and the number of objects or members in each folder and with each extension."""
    folders, extensions = Counter[str](), Counter[str]()
    for name in _names(frozen):
        folder, _, file = (name[1] if isinstance(name, tuple) and len(name) == 2 else object_of(name)).rpartition("/")
        extension = file[file.rfind(".") :] if "." in file else "(none)"
        for counts, key in (folders, f"{folder}/"), (extensions, extension):
            counts[key if key in counts or len(counts) < _MOST_COUNTED else "(others)"] += 1
    found = {"name": frozen.uri, "digest": f"{frozen.digest:016x}", "bucket": frozen.bucket.uri, **properties(frozen)}
    if folders:
        found.update(folders=dict(folders.most_common()), extensions=dict(extensions.most_common()))
    return found


def needed(frozen: SampleList) -> Iterator[str]:
    """The URI of each object that the samples are read from."""
    containers = [file["name"] for file in frozen._files] if frozen._has_blocks else frozen._shards
    yield from (f"{frozen.bucket.uri}/{name}" for name in containers)
    shards = set[str]()
    for name in _names(frozen) if frozen.unit == "objects" or frozen._pins else ():
        if isinstance(name, str):
            yield uri_of(frozen, name)
        elif name[0] not in shards:
            shards.add(name[0])
            yield uri_of(frozen, name[0])


def _folders(name: str) -> list[str]:
    """The prefixes of all folders that contain an object, beginning with the bucket's."""
    return ["", *(name[: i + 1] for i, character in enumerate(name) if character == "/")]


def original_of(frozen: SampleList) -> str | None:
    """The URI of the same list in a folder that has the data, if this list is a copy in another folder.

    A list does not store its own name, which would change its digest."""
    if isinstance(frozen.bucket, Rooted):
        return None
    data = frozen._files[0]["name"] if frozen._has_blocks else frozen._shards[0] if frozen._shards else frozen[0]
    around, start = _folders(data), frozen._map[: START.size]
    for copy in _folders(frozen._name):
        for folder in around if copy not in around else ():
            name = folder + frozen._name[len(copy) :]
            with suppress(Denied, Invalid, NotFound):
                if frozen.bucket.info(name).size == len(frozen._map) and frozen.bucket.get(name, length=START.size) == start:
                    return f"{frozen.bucket.uri}/{name}"
    return None


def _check_file(frozen: SampleList, file: File) -> Finding:
    uri = f"{frozen.bucket.uri}/{file['name']}"
    try:
        version = FrozenFile(frozen.bucket, file, frozen._accepts_fingerprints)
        for at in range(0, version.size, PART):
            version.read(at, at + PART)
    except (Changed, Damaged, NotFound) as e:
        return Finding(uri, "unreadable", str(e))
    return Finding(uri, "current" if version._old is None else "earlier_version")


def _check_objects(frozen: SampleList) -> Iterator[Finding]:
    opened = lru_cache(None)(lambda uri: named_from(frozen.bucket, uri) if uri else frozen.bucket)
    for page in checksummed(frozen):
        by_bucket = defaultdict[str, list[tuple[TextName, int, str]]](list)
        for stored, checksum in zip(*page):
            home, name = located(stored) if frozen._pins else ("", stored)
            by_bucket[home].append((name, checksum, uri_of(frozen, stored)))
        for home, entries in by_bucket.items():
            current = read_ahead(opened(home), [name for name, _, _ in entries])
            for (name, checksum, uri), data in zip(entries, current, strict=True):
                if isinstance(result := as_frozen(opened(home), name, data, checksum, frozen), Bad):
                    yield Finding(uri, "unreadable", str(result.error))
                else:
                    yield Finding(uri, "current" if result is data else "earlier_version")


def check(frozen: SampleList) -> Iterator[Finding]:
    """Reads every file, object and member as training would. An outage or a missing permission raises its error."""
    verify_stored(frozen._home, frozen._name, frozen.digest)
    files = (_check_file(frozen, file) for file in (frozen._files if frozen._has_blocks else ()))
    progress = _engines.log_progress("check: read %d objects so far")
    for count, finding in enumerate(chain(files, _check_objects(frozen)), 1):
        yield finding
        progress(count)
