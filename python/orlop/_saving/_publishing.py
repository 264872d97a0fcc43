"""Stores a model as a version of a name, and switches the name to it (docs/design/training.md#published-models)."""

from __future__ import annotations

import io
import json
import stat
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from .. import _core
from .._changes._copying import copy_object
from .._client._limits import Pool
from .._client._rooted import Rooted
from .._client._streams import Version
from .._sets import _objects
from .._sets._builders import Builder
from .._sets._frozen_file import SUFFIX, is_frozen
from .._sets._sample_list import SampleList
from ..bucket import Bucket, _raw, locate
from ..errors import Busy, Changed, Damaged, Exists, Invalid, NotFound, TimedOut, Unreachable
from ._published import Progress, check_paths, checksum_of, contents, local_checksum, opened

_THREADS = 4
_METHOD = 3  # as freeze() gives to objects
_SHOWN_FOLDERS = 5
_VERSIONS = ".versions"
Files = dict[str, int]  # the checksum of each name in a model's folder


class Result(NamedTuple):
    """`version` and `previous` are lists that can be published again. `digest` names the folder of a download."""

    name: str
    version: str
    previous: str | None
    digest: str
    files: int
    bytes: int
    added_bytes: int


class _Model(NamedTuple):
    files: Files
    store: Callable[[Rooted, str], object]  # writes one of the files into a folder, unless it exists
    check: Callable[[], object] = lambda: None  # raises Changed if the source is no longer as it was listed


class _Counted(io.FileIO):
    def __init__(self, path: Path, progress: Progress) -> None:
        super().__init__(path)
        self._progress = progress

    def readinto(self, buffer: Any) -> int:
        self._progress(size := super().readinto(buffer) or 0)
        return size


def _raise(error: OSError) -> None:
    raise error


def _local_files(folder: Path) -> Iterator[tuple[str, tuple[int, int]]]:
    """Each name with its size and its time. Links to files are followed, because a snapshot in Hugging Face's cache consists of them."""
    for parent, _, names in folder.walk(on_error=_raise):
        for path in map(parent.joinpath, names):
            if not stat.S_ISREG((status := path.stat()).st_mode):
                raise Invalid(f"{path} is a link to a folder or a special file, which cannot be published: replace it with a copy, or remove it")
            yield path.relative_to(folder).as_posix(), (status.st_size, status.st_mtime_ns)


def _amount(sizes: dict[str, int]) -> str:
    """Names the largest folders, because a Trainer's output also has its checkpoints."""
    folders = Counter[str]()
    for name, size in sizes.items():
        if "/" in name:
            folders[name.partition("/")[0]] += size
    parts = [f"{size:,} in {name}/" for name, size in folders.most_common(_SHOWN_FOLDERS)]
    parts += [f"and {len(folders) - _SHOWN_FOLDERS:,} more folders"] if len(folders) > _SHOWN_FOLDERS else []
    return f"{len(sizes):,} files with {sum(sizes.values()):,} bytes" + (f" ({', '.join(parts)})" if parts else "")


def _put_new(bucket: Bucket, name: str, data: Callable[[], Any]) -> bool:
    """Whether this call has stored the object. It is repeated after a lost response, so the caller must verify the object."""
    deadline = None
    while True:
        try:
            with data() as file:
                bucket.put(name, file, if_absent=True)
            return True
        except Exists:
            return False
        except (Busy, TimedOut, Unreachable):
            deadline = deadline or time.monotonic() + bucket._core.patience
            if time.monotonic() >= deadline:
                raise
            time.sleep(0.5)


def _stored_checksum(version: Version, progress: Progress) -> int:
    stated = _objects.stated_checksum(version)
    return checksum_of(_objects.pieces(version), progress) if stated is None else stated


def _changed(path: object) -> Changed:
    return Changed(f"{path} was changed during its upload: publish the folder again when nothing writes to it")


def _require_same(folder: object, before: dict[str, Any], after: dict[str, Any]) -> None:
    """A trainer that is still writing its shards must not have half of them published."""
    if differing := before.items() ^ after.items():
        raise _changed(f"{folder}/{min(name for name, _ in differing)}")


def _local(folder: Path, say: Callable[[str], object], progress: Progress) -> _Model:
    if not folder.is_dir():
        raise NotFound(f"{folder} is not a folder: name the folder that has the model's files")
    listed = dict(_local_files(folder))
    if not (sizes := {name: size for name, (size, _) in listed.items()}):
        raise NotFound(f"{folder} has no files to publish")
    say(f"uploading {_amount(sizes)}")
    with Pool(_THREADS) as pool:
        files = dict(zip(sizes, pool.map(lambda name: local_checksum(folder / name, progress), sizes)))

    def store(to: Rooted, name: str) -> None:
        is_own = _put_new(to.whole, to.root + name, partial(_Counted, folder / name, progress))
        if is_own and _stored_checksum(Version(to, name), progress) != files[name]:
            to.whole.delete(to.root + name, missing_ok=True)
            raise _changed(folder / name)

    return _Model(files, store, lambda: _require_same(folder, listed, dict(_local_files(folder))))


def _encoded(bucket: Bucket, folder: str, files: Files) -> tuple[bytes, bytes]:
    """The list has exactly these files, whatever else is in the folder, and whatever their names say of training data."""
    builder = Builder(bucket, "objects", folder, _METHOD)
    builder.add_objects([(folder + name, files[name], 0) for name in sorted(files, key=_raw)])
    return builder.encode()


def _frozen(frozen: SampleList) -> _Model:
    folder, files = contents(frozen)
    return _Model(files, lambda to, name: copy_object(frozen, folder + name, files[name], to, name))


def _stored(bucket: Bucket, folder: str, say: Callable[[str], object], progress: Progress) -> _Model:
    def entries() -> dict[str, int]:
        found = (e for e in bucket.list(folder) if not e.name.endswith("/") and not is_frozen(bucket, e.name))
        return {e.name[len(folder) :]: e.size for e in found}

    if not (sizes := entries()):
        raise NotFound(f"{bucket.uri}/{folder} has no files to publish")
    check_paths(f"{bucket.uri}/{folder}", sizes)
    say(f"copying {_amount(sizes)}")
    with Pool(_THREADS) as pool:
        files = dict(zip(sizes, pool.map(lambda name: _stored_checksum(Version(bucket, folder + name), progress), sizes)))
    model = _frozen(SampleList._unstored(bucket, folder, *_encoded(bucket, folder, files)))
    return model._replace(check=lambda: _require_same(f"{bucket.uri}/{folder}".rstrip("/"), sizes, entries()))


def _model(source: str, home: Bucket, versions: str, say: Callable[[str], object], progress: Progress) -> _Model:
    if "://" not in source:
        return _local(Path(source), say, progress)
    bucket, name = locate(source.rstrip("/"), home._options)
    if name.endswith(SUFFIX):
        return _frozen(opened(bucket, name))
    folder = name and name + "/"
    if bucket.uri == home.uri and folder.startswith(versions) and folder != versions:  # A version's list says which files it needs.
        return _frozen(opened(bucket, name + SUFFIX))
    if bucket.uri == home.uri and versions.startswith(folder):
        raise Invalid(f"{source} would contain the versions in {home.uri}/{versions}: choose a name outside that folder")
    return _stored(bucket, folder, say, progress)


def _version_of(files: Files) -> str:
    """The same files have the same folder, so a repeated command sends only what is missing."""
    return f"{_core.xxh64(json.dumps(files, sort_keys=True).encode()):016x}"


def _add(model: _Model, to: Rooted, progress: Progress, name: str) -> tuple[int, bool]:
    """Stores a file if it is missing, and verifies it. Returns its size, and whether it was missing."""
    if is_new := name not in to:
        model.store(to, name)
    if _stored_checksum(version := Version(to, name), progress) != model.files[name]:
        raise Damaged(f"{version.uri} differs from the model's file: delete it, and publish the model from its source again")
    return version.size, is_new


def _published(home: Bucket, name: str) -> SampleList | None:
    """The list that a name has now. Any other object is refused, because it would be lost."""
    if name not in home:
        return None
    if not is_frozen(home, name) or (frozen := opened(home, name)).unit != "objects":
        raise Exists(f"{home.uri}/{name} exists, and is not a published model: choose another name")
    return frozen


def _retain(frozen: SampleList, versions: str) -> str:
    """Returns the URI of a copy of a published list. Only a list that another program has published requires a new one."""
    home = frozen._home
    with suppress(Invalid, NotFound):
        if (own := opened(home, versions + _version_of(contents(frozen)[1]) + SUFFIX)).digest == frozen.digest:
            return own.uri
    _put_new(home, name := f"{versions}replaced-{frozen.digest:016x}{SUFFIX}", partial(io.BytesIO, frozen._map[:]))
    return f"{home.uri}/{name}"


def publish(source: str, where: str, say: Callable[[str], object], progress: Progress, options: dict[str, Any]) -> Result:
    """`source` is a local folder, a stored folder, or a frozen data set. `say` gets its size before anything is sent."""
    if "://" not in where or not where.endswith(SUFFIX):
        raise Invalid(f"the name of a model must be an object that ends in {SUFFIX}, such as ais://models/chat/prod{SUFFIX}, not {where}")
    home, name = locate(where, options)
    if name.rpartition("/")[0].endswith(_VERSIONS):
        raise Invalid(f"{where} is a version of a model, which is never replaced. The name, such as prod{SUFFIX}, is the second argument")
    _published(home, name)  # Fails before the upload.
    versions = name.removesuffix(SUFFIX) + _VERSIONS + "/"
    model = _model(source, home, versions, say, progress)
    to = Rooted(home, f"{versions}{_version_of(model.files)}/")
    with Pool(_THREADS, thread_name_prefix="orlop-publish") as pool:
        added = list(pool.map(partial(_add, model, to, progress), model.files))
    model.check()
    data = b"".join(_encoded(home, to.root, model.files))
    _put_new(home, listed := to.root[:-1] + SUFFIX, partial(io.BytesIO, data))
    if contents(version := opened(home, listed))[1] != model.files:
        raise Damaged(f"{version.uri} lists other files than the model has: delete it, and publish the model from its source again")
    new, old = SampleList._unstored(home, name, data, b""), _published(home, name)
    previous = None if old is None or old.digest == new.digest else _retain(old, versions)
    home.put(name, data)
    sizes = sum(size for size, _ in added), sum(size for size, is_new in added if is_new)
    return Result(new.uri, version.uri, previous, f"{new.digest:016x}", len(added), *sizes)
