"""Downloads the objects of a frozen data set, such as a published model, into a local folder (docs/train/models.md).

For each folder DIGEST, the record .orlop/DIGEST.json has the checksums of its files. The record shows that a download has made
the folder, and its time of modification is the folder's last use."""

from __future__ import annotations

import fcntl
import json
import os
import re
import shutil
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path, PurePosixPath
from typing import BinaryIO

from .. import _core
from .._client._printable import log
from .._sets import _objects
from .._sets._sample_list import SampleList
from ..bucket import Bucket
from ..errors import Exists, Invalid
from . import _replacing

Progress = Callable[[int], object]  # gets the size of each piece that was read or sent
CURRENT, _PREVIOUS, _RECORDS = "current", ".previous", ".orlop"
_RECORD = re.compile(r"([0-9a-f]{16})\.json")
_PIECE = 1 << 20


def opened(bucket: Bucket, name: str) -> SampleList:
    """One request reads the list, so that a switch cannot interfere. It is not cached, or each switch would leave a file."""
    return SampleList._uncached(bucket, name)


def check_paths(source: str, names: Iterable[str]) -> None:
    """Refuses the names of objects that cannot be the files of one folder."""
    known = set(names)
    for name in sorted(known):
        if {"", ".", ".."} & set(name.split("/")) or not known.isdisjoint(map(str, PurePosixPath(name).parents)):
            raise Invalid(f"{name!r} of {source} cannot be downloaded, because its name is not a path below a local folder")


def contents(frozen: SampleList) -> tuple[str, dict[str, int]]:
    """The folder that was frozen, and the checksum of each name below it."""
    if frozen.unit != "objects":
        raise Invalid(f'{frozen.uri} has the unit "{frozen.unit}", but only a frozen data set of objects can be downloaded')
    folder = frozen._prefix + "/"
    if not all(str(name).startswith(folder) for name in frozen):  # A source without a final slash can be the beginning of names.
        folder = frozen._prefix[: frozen._prefix.rfind("/") + 1]
    files = {str(name)[len(folder) :]: checksum for name, checksum in zip(frozen, frozen.checksums)}
    check_paths(frozen.uri, files)
    return folder, files


def checksum_of(pieces: Iterable[bytes], progress: Progress, file: BinaryIO | None = None) -> int:
    """The XXH64 of the pieces, which are also written to `file`."""

    def passed() -> Iterator[bytes]:
        for piece in pieces:
            if file is not None:
                file.write(piece)
            progress(len(piece))
            yield piece

    return _core.xxh64_of_pieces(passed())


def local_checksum(path: Path, progress: Progress) -> int:
    with path.open("rb") as file:
        return checksum_of(iter(partial(file.read, _PIECE), b""), progress)


def _record(folder: Path) -> Path:
    return folder.parent / _RECORDS / f"{folder.name}.json"


def _lock_file(folder: Path) -> Path:
    return folder.with_name(f".{folder.name}.lock")


def _made(to: Path) -> list[Path]:
    """The folders that downloads have made, beginning with the one that was used last."""
    folders = [to / found[1] for path in (to / _RECORDS).glob("*") if (found := _RECORD.fullmatch(path.name))]
    return sorted(folders, key=lambda folder: _record(folder).stat().st_mtime_ns, reverse=True)


class _Download:
    def __init__(self, frozen: SampleList, to: Path, progress: Progress) -> None:
        self._frozen, self._to, self._progress = frozen, to, progress
        self._prefix, self._files = contents(frozen)
        self._folder = to / f"{frozen.digest:016x}"
        self._earlier = defaultdict[int, list[Path]](list)  # by checksum

    def _has(self, path: Path, checksum: int) -> bool:
        with suppress(FileNotFoundError):  # Another process may be replacing a wrong file with a link.
            return path.is_file() and local_checksum(path, self._progress) == checksum
        return False

    def _read_records(self) -> None:
        wanted = set(self._files.values())
        for folder in _made(self._to):
            with suppress(OSError, ValueError):  # That folder's files are then fetched.
                for name, checksum in json.loads(_record(folder).read_bytes()).items():
                    if checksum in wanted and folder != self._folder:
                        self._earlier[checksum].append(folder / name)

    def _write_record(self) -> None:
        """Until the folder is whole, it counts as never used."""
        if not (record := _record(self._folder)).exists():
            _replacing.replace(record, self._to, lambda file: file.write(json.dumps(self._files).encode()) > 0)
            os.utime(record, ns=(0, 0))

    def _link(self, path: Path, checksum: int) -> bool:
        for earlier in self._earlier[checksum]:
            with suppress(OSError):  # such as a file system without hard links
                if self._has(earlier, checksum):
                    path.parent.mkdir(parents=True, exist_ok=True)
                    path.unlink(missing_ok=True)
                    path.hardlink_to(earlier)
                    return True
        return False

    def _fetch(self, path: Path, checksum: int, version: _objects.Readable) -> bool:
        if _objects.stated_checksum(version) not in (None, checksum):
            return False
        return _replacing.replace(path, self._to, lambda file: checksum_of(_objects.pieces(version), self._progress, file) == checksum)

    def _add(self, name: str, checksum: int) -> None:
        path, bucket = self._folder / name, self._frozen.bucket
        with _lock_file(self._folder).open("wb") as file:
            _replacing.lock(file)
            if not (self._has(path, checksum) or self._link(path, checksum)):
                log.info("downloading %s/%s%s", bucket.uri, self._prefix, name)
                _objects.find(bucket, self._prefix + name, partial(self._fetch, path, checksum), self._frozen.uri)

    def refuse_other_files(self) -> None:
        """A loader would take a stray adapter_config.json for a part of the model. Hidden files and Python's caches do no harm."""
        for path in sorted(self._folder.rglob("*")):
            name = path.relative_to(self._folder)
            is_harmless = any(part.startswith(".") or part == "__pycache__" for part in name.parts)
            if name.as_posix() not in self._files and not is_harmless and not path.is_dir():
                raise Exists(f"{path} is not a file of the published model: remove it from that folder")

    def run(self) -> Path:
        _replacing.remove_abandoned(self._to)
        self._read_records()
        with suppress(OSError):  # A folder that is whole may be read-only.
            self._write_record()
        for name, checksum in self._files.items():
            if not self._has(self._folder / name, checksum):
                self._add(name, checksum)
        with suppress(OSError):
            os.utime(record := _record(self._folder))  # The next call is more exact, but only the file's owner may make it.
            os.utime(record, ns=(time.time_ns(),) * 2)
        return self._folder


@contextmanager
def _locked(to: Path, how: int) -> Iterator[None]:
    """Downloads share this lock. follow() holds it alone, because it removes folders."""
    to.mkdir(parents=True, exist_ok=True)
    with ExitStack() as stack:
        for mode in "a+b", "rb":  # The folder may be read-only, or the lock may be another user's.
            with suppress(OSError):
                _replacing.lock(stack.enter_context((to / ".orlop.lock").open(mode)), how)
                break
        yield


def download(frozen: SampleList, to: Path) -> Path:
    work = _Download(frozen, to, lambda size: None)
    with _locked(to, fcntl.LOCK_SH):
        return work.run()


def _target(link: Path) -> str | None:
    return link.readlink().name if link.is_symlink() else None


def _point(link: Path, target: str) -> None:
    (new := link.with_name(".orlop.link")).unlink(missing_ok=True)
    new.symlink_to(target)
    new.replace(link)


def _remove_unused(to: Path, keep: int) -> list[Path]:
    needed = {_target(to / CURRENT), _target(to / _PREVIOUS)}
    folders = sorted((folder for folder in _made(to) if not folder.is_symlink()), key=lambda folder: folder.name not in needed)
    for folder in (unused := [folder for folder in folders[keep:] if folder.name not in needed]):
        os.utime(_record(folder), ns=(0, 0))  # in case this process is stopped now
        with suppress(FileNotFoundError):
            shutil.rmtree(folder)
        _lock_file(folder).unlink(missing_ok=True)
        _record(folder).unlink()
    return unused


def follow(bucket: Bucket, name: str, to: Path, keep: int | None, progress: Progress) -> tuple[Path, bool, list[Path]]:
    """Downloads a name's present version, and points the link at it.

    Returns the folder, whether the link has changed, and the removed folders."""
    if (link := to / CURRENT).exists() and not link.is_symlink():
        raise Exists(f"{link} is not a symbolic link, so it cannot point at the model: move it away, or choose another directory")
    with _locked(to, fcntl.LOCK_EX):  # The name is read within it, so that a slow process cannot bring back an earlier version.
        work = _Download(opened(bucket, name), to, progress)
        work.refuse_other_files()
        folder = work.run()
        if has_changed := (previous := _target(link)) != folder.name:
            if previous:
                _point(to / _PREVIOUS, previous)
            _point(link, folder.name)
        return folder, has_changed, [] if keep is None else _remove_unused(to, keep)
