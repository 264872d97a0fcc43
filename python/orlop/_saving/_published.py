"""Downloads the objects of a frozen data set, such as a published model, into a local folder."""

from __future__ import annotations

import fcntl
import uuid
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path

from .. import _core
from .._client._printable import log
from .._client._streams import PART
from .._sets import _objects
from .._sets._sample_list import SampleList
from ..bucket import Bucket
from ..errors import Changed, Damaged, Invalid

_OPENINGS = 10



def opened(bucket: Bucket, name: str) -> SampleList:
    """Opening takes several requests, between which the next model may be published."""
    frozen = SampleList()
    for _ in range(_OPENINGS - 1):
        with suppress(Changed, Damaged):
            frozen._open(bucket, name, None)
            return frozen
    frozen._open(bucket, name, None)
    return frozen


def _frozen_folder(frozen: SampleList) -> str:
    """The folder that was frozen. A source without a final slash can also be the beginning of names."""
    folder = frozen._prefix + "/"
    return folder if all(str(name).startswith(folder) for name in frozen) else frozen._prefix[: frozen._prefix.rfind("/") + 1]


def _has(path: Path, checksum: int) -> bool:
    if not path.is_file():
        return False
    with path.open("rb") as file:
        return _core.xxh64_of_pieces(iter(partial(file.read, PART), b"")) == checksum


def _fetch(checksum: int, path: Path, version: _objects.Readable) -> bool:
    """Writes a version to a file, and returns whether that has the checksum."""
    if _objects.stated_checksum(version) not in (None, checksum):
        return False
    with path.open("wb") as file:

        def written() -> Iterator[bytes]:
            for piece in _objects.pieces(version):
                file.write(piece)
                yield piece

        return _core.xxh64_of_pieces(written()) == checksum


def download(frozen: SampleList, to: Path) -> Path:
    if frozen.unit != "objects":
        raise Invalid(f'{frozen.uri} has the unit "{frozen.unit}", but only a frozen data set of objects can be downloaded')
    folder, start = to / f"{frozen.digest:016x}", len(_frozen_folder(frozen))
    for name in map(str, frozen):
        if {"", ".", ".."} & set(name[start:].split("/")):
            raise Invalid(f"{frozen.bucket.uri}/{name} cannot be downloaded, because its name is not a path below {to}")
    folder.mkdir(parents=True, exist_ok=True)
    temporary = to / f".{uuid.uuid4().hex}.tmp"
    for name, checksum in zip(map(str, frozen), frozen.checksums):
        if _has(path := folder / name[start:], checksum):
            continue
        with (to / f".{folder.name}.lock").open("wb") as lock:
            with suppress(OSError):  # Without locks, as on some Lustre mounts, each process downloads.
                fcntl.flock(lock, fcntl.LOCK_EX)
            if _has(path, checksum):
                continue
            log.info("downloading %s/%s", frozen.bucket.uri, name)
            try:
                _objects.find(frozen.bucket, name, partial(_fetch, checksum, temporary), frozen.uri)
                path.parent.mkdir(parents=True, exist_ok=True)
                temporary.replace(path)
            finally:
                temporary.unlink(missing_ok=True)
    return folder
