"""`ais://` for fsspec, and so for pandas, zarr, Hugging Face datasets and other libraries that use fsspec.

fsspec.open("ais://train/a.csv")
pandas.read_parquet("ais://train/t.parquet", storage_options={"endpoint": "http://node:8080"})
"""

from __future__ import annotations

import atexit
import io
import os
import shutil
import sys
import warnings
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, suppress
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from functools import lru_cache, partial
from itertools import starmap
from opcode import opmap
from tempfile import SpooledTemporaryFile
from types import FrameType
from typing import Any, NamedTuple
from urllib.parse import quote

import fsspec
from fsspec.caching import BaseCache
from fsspec.callbacks import DEFAULT_CALLBACK
from fsspec.mapping import FSMap
from fsspec.spec import AbstractBufferedFile, AbstractFileSystem

from . import _core
from ._client import _fs_bulk, _presign, _streams
from ._client._fs_bulk import (
    AWAY,
    Plan,
    Uploads,
    chunks,
    each,
    literal_start,
    put_in_pages,
    transfer,
)
from ._client._printable import log
from .bucket import _PAGE, Bucket, Entry, _raw, join_endpoints
from .errors import Changed, Denied, Error, Invalid, NotFound

_ABSENT = (FileNotFoundError, IsADirectoryError)
_BATCH, _SMALL = 128, 1 << 20  # objects in one get-batch request; the largest that get() puts there
_WHOLE = 16 << 20  # put() sends files up to this size in parallel, each in one request
_ONE_STREAM = 64 << 20  # get() reads files below this size in parallel; a larger one has several connections
_MODES = ("rb", "wb", "ab", "xb")
_IN_MEMORY = (
    64 << 20
)  # a longer file that is being written goes to a temporary file until it is closed

# Options that fsspec itself, or libraries such as zarr, give to any file system.
_COMMON_OPTIONS = {
    "asynchronous",
    "auto_mkdir",
    "listings_expiry_time",
    "loop",
    "max_paths",
    "skip_instance_cache",
    "use_listings_cache",
}

# Options of open() that concern only the client's own buffering or decoding.
_FILE_OPTIONS = {"cache_type", "size", "encoding", "errors", "newline", "maxdepth"}


def _logins_version() -> tuple[int, ...]:
    """Changes whenever `orlop login`, `logout` or `profile` replaces profiles.json (src/client/profiles.c)."""
    base = os.environ.get("XDG_CONFIG_HOME") or f"{os.environ.get('HOME', '')}/.config"
    try:
        file = os.stat(f"{base}/orlop/profiles.json")
    except OSError:
        return ()
    return file.st_ino, file.st_ctime_ns, file.st_size


def _is_own_folder(bucket: Bucket, name: str) -> bool:
    """For a user who may list `name/`: whether their rights begin there. Such a folder exists even while it is empty."""
    try:
        bucket._has_prefix(name)
    except Denied:
        return True
    return False


class OrlopFileSystem(AbstractFileSystem):
    """Buckets and objects as directories and files. A file that is written appears as a whole when it is closed.

    The options are those of `orlop.Bucket`. With `provider` ("s3", "gs", "az" or "oc"), paths name the cluster's buckets
    that are backed by that cloud.
    """

    protocol = "ais"
    root_marker = ""

    def __init__(
        self,
        *args: Any,
        endpoint: str | Sequence[str] | None = None,
        token: str | None = None,
        ca_file: str | None = None,
        insecure: bool = False,
        timeout: float = 60,
        token_file: str | None = None,
        patience: float | None = None,
        provider: str = "ais",
        **kwargs: Any,
    ) -> None:
        # Hugging Face datasets passes these options of its HTTP client along with every compressed file.
        if (kwargs.get("client_kwargs") or {}).keys() <= {"requote_redirect_url", "trust_env"}:
            kwargs.pop("client_kwargs", None)
        if unknown := sorted(kwargs.keys() - _COMMON_OPTIONS):
            raise TypeError(
                f"ais:// has no option {', '.join(unknown)}; its options are endpoint, token, "
                "token_file, ca_file, insecure, timeout, patience and provider"
            )
        super().__init__(*args, **kwargs)
        self._options: dict[str, Any] = {
            "endpoint": join_endpoints(endpoint),
            "token": token,
            "ca_file": ca_file,
            "insecure": insecure,
            "timeout": timeout,
            "token_file": token_file,
            "patience": patience,
        }
        self._scheme = f"{provider}://"
        self._handles = lru_cache(maxsize=64)(
            lambda name, logins: Bucket(self._scheme + name, **self._options)
        )

    def _bucket(self, name: str) -> Bucket:
        """fsspec reuses this instance for the life of the process, so a login or logout requires new handles."""
        return self._handles(name, _logins_version())

    def _split(self, path: str) -> tuple[str, str]:
        bucket, _, name = self._strip_protocol(path).partition("/")
        return bucket, name

    def _object(self, path: str) -> tuple[Bucket, str]:
        bucket, name = self._split(path)
        if not bucket or not name:
            raise IsADirectoryError(path)
        return self._bucket(bucket), name

    # ---- what is there ----

    def ls(self, path: str, detail: bool = True, **kwargs: Any) -> Any:
        bucket, name = self._split(path)
        found = (
            self._list(bucket, name)
            if bucket
            else [_directory(b) for b in buckets(scheme=self._scheme, **self._options)]
        )
        return found if detail else sorted(e["name"] for e in found)

    def _list(self, bucket: str, name: str, begins: str = "") -> list[dict[str, Any]]:
        b = self._bucket(bucket)
        prefix = name + "/" if name else ""
        found = [
            _directory(f"{bucket}/{e.name.rstrip('/')}")
            if e.is_dir or e.name.endswith("/")
            else _file(bucket, e, modified)
            for e, modified in (_level(b, prefix, begins) if begins else _listing(b, prefix, recursive=False))
            if e.name != prefix
        ]
        if found or begins or not name:
            folders = {entry["name"] for entry in found if entry["type"] == "directory"}
            return [entry for entry in found if entry["size"] or entry["type"] == "directory" or entry["name"] not in folders]
        info = self.info(f"{bucket}/{name}")
        return [info] if info["type"] == "file" else []

    def info(self, path: str, _object_first: bool = False, **kwargs: Any) -> dict[str, Any]:
        bucket, name = self._split(path)
        if not bucket:
            return _directory("")
        b = self._bucket(bucket)
        if name:
            try:
                i = b.info(name)
            except NotFound:
                pass
            except Denied:  # rights on "team/" do not include an object named "team"
                if b._has_prefix(name + "/") or _is_own_folder(b, name):
                    return _directory(f"{bucket}/{name}")
                raise
            else:
                with suppress(Denied):  # Some copying tools leave an empty object for each folder.
                    if i.size == 0 and not _object_first and b._has_prefix(name + "/"):
                        return _directory(f"{bucket}/{name}")
                return {
                    "name": f"{bucket}/{name}",
                    "size": i.size,
                    "type": "file",
                    "checksum": i.checksum,
                    "etag": i.etag,
                    "version": i.version,
                    "last_modified": i.last_modified,
                    "mtime": parsedate_to_datetime(i.last_modified).timestamp() if i.last_modified else None,
                }
        if not b._has_prefix(name + "/" if name else "") and name:
            raise FileNotFoundError(path)
        return _directory(f"{bucket}/{name}" if name else bucket)

    # fsspec's versions of the following methods report any error as "nothing is there".

    def _type(self, path: str) -> str | None:
        try:
            return str(self.info(path)["type"])
        except FileNotFoundError:
            return None

    def exists(self, path: str, **kwargs: Any) -> bool:
        return self._type(path) is not None

    def isfile(self, path: str) -> bool:
        return self._type(path) == "file"

    def isdir(self, path: str) -> bool:
        return self._type(path) == "directory"

    def walk(
        self,
        path: str,
        maxdepth: int | None = None,
        topdown: bool = True,
        on_error: Any = None,
        **kwargs: Any,
    ) -> Iterator[Any]:
        return super().walk(path, maxdepth, topdown, on_error or _raise_unless_absent, **kwargs)

    def find(
        self,
        path: str,
        maxdepth: int | None = None,
        withdirs: bool = False,
        detail: bool = False,
        _marked: set[str] | None = None,
        _begins: str = "",
        **kwargs: Any,
    ) -> Any:
        """Everything below a path, by one recursive listing."""
        bucket, name = self._split(path)
        if bucket and _begins and maxdepth == 1:  # glob() needs only the names with this beginning
            entries = []
            with suppress(FileNotFoundError):
                entries = self._list(bucket, name, _begins)
            level = {e["name"]: e for e in entries if withdirs or e["type"] == "file"}
            return level if detail else sorted(level)
        if not bucket or (maxdepth is not None and maxdepth <= 1):
            return super().find(path, maxdepth, withdirs, detail, **kwargs)
        top = f"{bucket}/{name}" if name else bucket
        prefix = name + "/" if name else ""
        found: dict[str, dict[str, Any]] = {}
        empty = True
        previous: list[str] = []
        try:
            for e, modified in _listing(self._bucket(bucket), prefix + _begins, recursive=True):
                empty = False
                *folders, file = e.name[len(prefix) :].split("/")
                if file and (maxdepth is None or len(folders) < maxdepth):
                    found[f"{bucket}/{e.name}"] = _file(bucket, e, modified)
                if not file and _marked is not None:
                    _marked.add(f"{bucket}/{e.name[:-1]}")
                if folders == previous:
                    continue
                previous, folder = folders, top
                for word in folders[:maxdepth]:
                    folder += "/" + word
                    if folder in found and found[folder]["type"] == "file" and found[folder]["size"] == 0 and _marked is None:
                        del found[folder]  # An empty object does not hide a folder, but a bulk call must copy or delete the object.
                    if withdirs:
                        found.setdefault(folder, _directory(folder))
            if empty and name and not _begins:
                if (entry := self.info(top))["type"] == "file" or withdirs:
                    found[top] = entry
            elif withdirs and not _begins:
                found[top] = _directory(top)
        except FileNotFoundError:
            if not empty:  # the bucket was deleted during the listing
                raise
        return {n: found[n] for n in sorted(found)} if detail else sorted(found)

    def glob(self, path: str, maxdepth: int | None = None, **kwargs: Any) -> Any:
        return super().glob(path, maxdepth, _begins=literal_start(path), **kwargs)

    def du(
        self, path: str, total: bool = True, maxdepth: int | None = None, withdirs: bool = False, **kwargs: Any
    ) -> Any:
        found = self.find(path, maxdepth, withdirs, detail=True, **kwargs)
        if withdirs and found:  # an object counts even if a folder has the same name
            found[min(found)] = {}
            if maxdepth == 1:
                found.update(self.find(path, 1, detail=True))
        sizes = {name: (entry or self.info(name))["size"] for name, entry in found.items()}
        return sum(sizes.values()) if total else sizes

    def sizes(self, paths: Any) -> list[int]:
        return each(self.size, paths)

    def modified(self, path: str) -> datetime:
        b, name = self._object(path)
        return parsedate_to_datetime(b.info(name).last_modified).astimezone(UTC)

    def checksum(self, path: str) -> str:
        b, name = self._object(path)
        i = b.info(name)
        return f"{i.checksum_type}:{i.checksum}" if i.checksum else f"{i.version}:{i.size}"

    def sign(self, path: str, expiration: int = 100, **kwargs: Any) -> str:
        """A link that reads the object for this many seconds. If the cluster requires no credentials, it never expires."""
        _check_options(path, kwargs)
        b, name = self._object(path)
        if not (s3 := _fs_bulk.s3_path(b)):
            raise NotImplementedError(f"{b.uri}: sign() supports only ais:// buckets; use `orlop share`")
        b.info(name)  # this also moves on to a node that responds
        key = quote(_raw(name))
        signed = _presign.link(b, f"{s3}/{key}", int(expiration))
        return signed or f"{b._core.endpoint}/v1/objects/{self._split(path)[0]}/{key}"

    # ---- reading and writing ----

    def cat_file(
        self, path: str, start: int | None = None, end: int | None = None, **kwargs: Any
    ) -> bytes:
        _check_options(path, kwargs)
        b, name = self._object(path)
        if not start and end is None:
            return bytes(b.get(name))
        if end is not None and 0 <= (at := start or 0) < end <= min(at + _SMALL, sys.maxsize):
            with suppress(Invalid):  # The range begins after the object's end.
                length = b._core.get_into(_raw(name), at, data := bytearray(end - at))[0]
                return bytes(memoryview(data)[:length])
        version = _streams.Version(b, name)
        first, last, _ = slice(start, end).indices(version.size)
        return version.read(first, last)

    def _read_batch(self, wanted: Sequence[tuple[str, Any, Any]]) -> list[Any]:
        """The data or the error of each (path, start, end). What get-batch cannot deliver is read singly."""
        found: dict[int, Any] = {}
        items: dict[str, dict[int, Any]] = {}
        for i, (path, start, end) in enumerate(wanted):
            bucket, name = self._split(path)
            if name and not start and end is None:
                items.setdefault(bucket, {})[i] = name
            elif name and 0 <= (start or 0) < (sys.maxsize if end is None else end):
                items.setdefault(bucket, {})[i] = name, slice(start, end)
        for bucket, some in items.items():
            try:
                samples = self._bucket(bucket)._core.get_many(some.values(), True)
            except AWAY as e:
                found.update(dict.fromkeys(some, e))
            except (Error, ValueError, MemoryError):
                continue
            else:
                found.update((i, bytes(s)) for i, s in zip(some, samples, strict=True) if s is not None)

        def read(i: int) -> None:
            try:
                found[i] = self.cat_file(*wanted[i])
            except (OSError, ValueError) as e:
                found[i] = e

        each(read, (i for i in range(len(wanted)) if i not in found))
        return [found[i] for i in range(len(wanted))]

    def cat_ranges(
        self, paths: Any, starts: Any, ends: Any, max_gap: Any = None, on_error: str = "return", **kwargs: Any
    ) -> Any:
        if max_gap is not None or not isinstance(paths, list):
            return super().cat_ranges(paths, starts, ends, max_gap, on_error, **kwargs)
        _check_options("cat", kwargs)
        starts, ends = (x if isinstance(x, list) else [x] * len(paths) for x in (starts, ends))
        found = []
        for some in chunks(list(zip(paths, starts, ends, strict=True)), _BATCH):
            for value in self._read_batch(some):
                if on_error != "return" and isinstance(value, Exception):
                    raise value
                found.append(value)
        return found

    def cat(self, path: Any, recursive: bool = False, on_error: str = "raise", **kwargs: Any) -> Any:
        # fsspec's mapper asks for "return" and then drops the errors itself; zarr fills such chunks with zeros.
        omits = on_error == "omit" or sys._getframe(1).f_globals.get("__name__") == FSMap.__module__
        plan = Plan(self)
        paths = plan.expand_path(path, recursive=recursive, maxdepth=kwargs.get("maxdepth"))
        if not isinstance(path, list) and paths == [self._strip_protocol(path)] and paths[0] not in plan.marked:
            return self.cat_file(paths[0], **kwargs)
        paths = [p for p in paths if p not in plan.known or not plan.isdir(p)]
        start, end = kwargs.pop("start", None), kwargs.pop("end", None)
        values = self.cat_ranges(paths, start, end, None, "return" if on_error == "omit" else on_error, **kwargs)
        for value in values:
            if omits and isinstance(value, Exception) and not isinstance(value, _ABSENT):
                raise value
        return {p: v for p, v in zip(paths, values, strict=True) if on_error != "omit" or isinstance(v, bytes)}

    def get(
        self,
        rpath: Any,
        lpath: Any,
        recursive: bool = False,
        callback: Any = DEFAULT_CALLBACK,
        maxdepth: int | None = None,
        **kwargs: Any,
    ) -> None:
        plan = Plan(self)
        plan.get(rpath, lpath, recursive=recursive, maxdepth=maxdepth)
        callback.set_size(len(plan.pairs))
        for some in chunks(plan.pairs, _BATCH):
            each(plan.kind, (p for p, _ in some if p not in plan.known))
            files = {os.path.realpath(local) for _, local in some if isinstance(local, (str, os.PathLike))}
            if not kwargs and len(files) == len(some):  # otherwise the order matters
                medium = {p for p, _ in some if plan.kind(p) == "file" and _SMALL < plan.size(p) < _ONE_STREAM}
                transfer(self.get_file, (pair for pair in some if pair[0] in medium), callback)
                some = [pair for pair in some if pair[0] not in medium]
            small = [p for p, _ in some if not kwargs and plan.kind(p) == "file" and plan.size(p) <= _SMALL]
            data = dict(zip(small, self.cat_ranges(small, None, None, on_error="raise"), strict=True))
            for path, local in callback.wrap(some):
                with callback.branched(path, local) as child:
                    if path in data and isinstance(local, (str, os.PathLike)):
                        _write_local(local, data[path], child)
                    elif plan.isdir(path):
                        os.makedirs(local, exist_ok=True)
                    else:
                        self.get_file(path, local, callback=child, **kwargs)

    def get_file(
        self, rpath: str, lpath: Any = None, callback: Any = DEFAULT_CALLBACK, outfile: Any = None, **kwargs: Any
    ) -> None:
        """Streams one version into a local file, and verifies its checksum."""
        if outfile is not None or kwargs or not isinstance(lpath, (str, os.PathLike)):
            return super().get_file(rpath, lpath, callback, outfile, **kwargs)

        def begin(size: int) -> Callable[[bytes], object]:
            if size == 0 and self.isdir(rpath):
                raise IsADirectoryError(rpath)
            os.makedirs(os.path.dirname(lpath) or ".", exist_ok=True)
            file = files.enter_context(open(lpath, "wb"))
            callback.set_size(size)
            return lambda data: callback.relative_update(file.write(data))

        try:
            b, name = self._object(rpath)
            with ExitStack() as files:
                b._core.get_to(_raw(name), begin)
        except (Denied, *_ABSENT):
            if not self.isdir(rpath):
                raise
            os.makedirs(lpath, exist_ok=True)

    def put(
        self,
        lpath: Any,
        rpath: Any,
        recursive: bool = False,
        callback: Any = DEFAULT_CALLBACK,
        maxdepth: int | None = None,
        **kwargs: Any,
    ) -> None:
        plan = Uploads(self)
        plan.put(lpath, rpath, recursive=recursive, maxdepth=maxdepth)
        callback.set_size(len(plan.pairs))
        whole = {}
        # The order matters if two files have one destination.
        if not kwargs and not self._intrans and len({path for _, path in plan.pairs}) == len(plan.pairs):
            whole = {
                path: local
                for local, path in plan.pairs
                if os.path.isdir(local)
                or (self._split(path)[1] and os.path.isfile(local) and os.path.getsize(local) <= _WHOLE)
            }
        for bucket in {self._split(path)[0] for path in whole}:
            self._create_if_absent(bucket)
        paged = self._put_in_pages(whole, callback)
        transfer(self._put_whole, ((local, path) for path, local in whole.items() if path not in paged), callback)
        for local, path in callback.wrap(pair for pair in plan.pairs if pair[1] not in whole):
            with callback.branched(local, path) as child:
                self.put_file(local, path, callback=child, **kwargs)

    def put_file(
        self, lpath: Any, rpath: str, callback: Any = DEFAULT_CALLBACK, mode: str = "overwrite", **kwargs: Any
    ) -> None:
        """Sends the parts straight from the local file, instead of from a temporary copy."""
        if mode != "overwrite" or kwargs or self._intrans or not os.path.isfile(lpath):
            return super().put_file(lpath, rpath, callback, mode, **kwargs)
        b, name = self._object(rpath)

        def send(parts: Any) -> None:
            file.seek(0)
            while data := file.read(1 << 20):
                parts.write(data)
                callback.absolute_update(file.tell())

        with open(lpath, "rb") as file:
            callback.set_size(os.fstat(file.fileno()).st_size)
            self._create_if_absent(self._split(rpath)[0])
            _streams.upload(b, name, send)

    def _put_in_pages(self, files: dict[str, Any], callback: Any) -> set[str]:
        """Returns the paths that were stored. A single upload of each other file raises the precise error."""
        buckets: dict[Bucket, dict[str, str]] = {}
        done: set[str] = set()

        def note(paths: dict[str, str], name: str, size: int) -> None:
            done.add(path := paths[name])
            callback.relative_update(1)
            with callback.branched(files[path], path) as child:
                child.set_size(size)
                child.relative_update(size)

        for path, local in files.items():
            if not os.path.isdir(local):
                b, name = self._object(path)
                buckets.setdefault(b, {})[name] = path
        for b, paths in buckets.items():
            put_in_pages(b, {name: files[path] for name, path in paths.items()}, partial(note, paths))
        return done

    def _put_whole(self, local: Any, path: str, callback: Any) -> None:
        if os.path.isdir(local):  # directories need no creation
            return
        with open(local, "rb") as f:
            data = f.read()
        callback.set_size(len(data))
        self.pipe_file(path, data)
        callback.relative_update(len(data))

    def pipe(self, path: Any, value: Any = None, **kwargs: Any) -> None:
        if isinstance(path, dict):
            each(lambda p: self.pipe_file(p, path[p], **kwargs), path)
        else:
            super().pipe(path, value, **kwargs)

    def get_mapper(
        self, root: str = "", check: bool = False, create: bool = False, missing_exceptions: Any = None
    ) -> FSMap:
        return _Mapper(root, self, check, create, missing_exceptions)

    def pipe_file(self, path: str, value: Any, mode: str = "overwrite", **kwargs: Any) -> None:
        _check_options(path, kwargs)
        b, name = self._object(path)
        if mode != "create" and not self._intrans:
            b.put(name, value)
            return
        with self.open(path, "xb" if mode == "create" else "wb") as f:
            f.write(value)

    def _open(
        self,
        path: str,
        mode: str = "rb",
        block_size: Any = None,
        autocommit: bool = True,
        cache_options: Any = None,
        **kwargs: Any,
    ) -> Any:
        if mode not in _MODES:
            raise NotImplementedError(
                f"{path}: mode {mode!r} is not supported; use one of {', '.join(_MODES)}"
            )
        _check_options(path, kwargs)
        b, name = self._object(path)
        if mode == "rb":
            version = _streams.Version(b, name)
            kwargs.update(size=version.size, cache_options=cache_options)
            return _Reader(version, self, path, mode, block_size or 4 << 20, **kwargs)
        if mode == "xb" and name in b:
            raise FileExistsError(path)
        etag, begin = None, bytearray()
        if mode == "ab":
            with suppress(NotFound):
                etag, begin = b.info(name).etag, b.get(name)
        return _Writer(b, name, mode, etag, begin, autocommit, may_borrow=not (autocommit or self.transaction.files))

    # ---- changes ----

    def mkdir(self, path: str, create_parents: bool = True, **kwargs: Any) -> None:
        bucket, name = self._split(path)
        if not name:
            self._bucket(bucket).create()
        elif create_parents:
            self._create_if_absent(bucket)

    def _create_if_absent(self, bucket: str) -> None:
        _streams.create_if_absent(self._bucket(bucket))

    def makedirs(self, path: str, exist_ok: bool = False) -> None:
        if exist_ok:
            self._create_if_absent(self._split(path)[0])
        else:
            self.mkdir(path)

    def rmdir(self, path: str) -> None:
        bucket, name = self._split(path)
        if name:  # a directory exists as long as it has an object or a folder marker
            b, marker = self._bucket(bucket), name + "/"
            if [entry[0] for entry in b._core.list(marker, None, True, 2)] == [marker]:
                b.delete(marker, missing_ok=True)
            return
        if self._bucket(bucket)._has_prefix(""):
            raise OSError(f"{bucket} is not empty")
        self._bucket(bucket).destroy()

    def _rm(self, path: str) -> None:
        b, name = self._object(path)
        b.delete(name)

    def rm_file(self, path: str) -> None:
        self._rm(path)

    def _files(self, plan: Plan, paths: Sequence[str]) -> dict[str, list[str]]:
        """The names of those paths that are files, by bucket."""
        names: dict[str, list[str]] = {}
        for p in paths:
            if plan.kind(p) == "file":
                bucket, name = self._split(p)
                names.setdefault(bucket, []).append(name)
        return names

    def _remove(self, plan: Plan, paths: Sequence[str]) -> None:
        for bucket, names in self._files(plan, paths).items():
            _fs_bulk.delete(self._bucket(bucket), names)
        self._remove_folders(plan, paths)

    def _remove_folders(self, plan: Plan, paths: Sequence[str]) -> None:
        """Deletes the markers of the folders that have become empty, and such buckets."""
        for p in sorted(paths, reverse=True):
            if p in plan.marked or plan.isdir(p) or not self._split(p)[1]:
                self.rmdir(p)

    def rm(self, path: Any, recursive: bool = False, maxdepth: int | None = None) -> None:
        plan = Plan(self)
        named = [self._strip_protocol(p) for p in ([path] if isinstance(path, str) else path)]
        paths = plan.expand_path(named, recursive=recursive, maxdepth=maxdepth)
        named = sorted(set(named).intersection(paths))
        for p in named:  # an object can have the name of a folder
            plan.known.pop(p, None)
        for p, kind in zip(named, each(plan.kind, named), strict=True):
            if kind == "directory" and not recursive and self.ls(p):
                raise IsADirectoryError(f"{p} is a directory that is not empty: pass recursive=True")
        self._remove(plan, paths)

    def mv(
        self, path1: Any, path2: Any, recursive: bool = False, maxdepth: int | None = None, **kwargs: Any
    ) -> None:
        """Renames files within a bucket. Otherwise it copies, and then deletes exactly what was copied."""
        if self._strip_protocol(path1) == self._strip_protocol(path2):
            return
        plan = Plan(self)
        plan.copy(path1, path2, recursive=recursive, maxdepth=maxdepth)
        pairs = [(source, to) for source, to in plan.pairs if source != to]
        sources, taken = {source for source, _ in plan.pairs}, set()
        each(plan.kind, sources - plan.known.keys())
        for source in sources or [self._strip_protocol(path1)]:
            if not recursive and plan.isdir(source):
                raise IsADirectoryError(f"{source} is a directory: pass recursive=True")
        for source, to in pairs:
            if plan.isdir(source):
                if to.startswith(source + "/"):
                    raise Invalid(f"cannot move {source} into itself, to {to}")
            elif to in sources or to in taken:
                raise Invalid(f"cannot move {source} to {to}: that would overwrite another file of this move")
            taken.add(to)
        files = {source for source in sources - plan.marked if plan.kind(source) == "file"}
        self._check_other_names(files, taken)
        renamed = each(lambda pair: pair[0] in files and self._rename(*pair), pairs)
        pairs = [pair for pair, done in zip(pairs, renamed, strict=True) if not done]
        leaving = [source for source, _ in pairs if source not in taken]
        versions = [_fs_bulk.Versions(self._bucket(b), names) for b, names in self._files(plan, leaving).items()]
        each(lambda pair: self._copy_planned(plan, *pair), pairs)
        changed = [uri for some in versions for uri in some.delete()]
        if changed:
            raise Changed(f"another client has written these sources during the move, so they remain: {', '.join(changed)}")
        self._remove_folders(plan, leaving)

    def _check_other_names(self, sources: set[str], destinations: set[str]) -> None:
        """Refuses a move onto one of its sources under another name of the bucket."""
        old, new = set(map(self._split, sources)), set(map(self._split, destinations))
        for a in {bucket for bucket, _ in old}:
            for b in {bucket for bucket, _ in new} - {a}:
                names = [name for bucket, name in new if bucket == b and (a, name) in old]
                if names and _fs_bulk.may_share(self._bucket(a), self._bucket(b), names):
                    raise Invalid(f"cannot move onto {b}/{min(names)}: {a} and {b} can be names of the same bucket")

    def _rename(self, source: str, to: str) -> bool:
        """False: a rename cannot be used."""
        (bucket, name), (other, new) = self._split(source), self._split(to)
        if bucket != other or not new:
            return False
        b = self._bucket(bucket)
        try:
            b.rename(name, new)
        except AWAY:  # the library does not repeat a rename
            if name in b or new not in b:
                b.rename(name, new)
        except Error as e:
            if e.status != 403:  # no right to rename
                raise
            return False
        return True

    def _copy_planned(self, plan: Plan, source: str, to: str, **kwargs: Any) -> None:
        if source not in plan.known or not plan.isdir(source):
            self.cp_file(source, to, **kwargs)
        if source in plan.marked and self._split(to)[1]:
            (a, x), (b, y) = self._object(source), self._object(to)
            a._core.copy(_raw(x + "/"), b._core, _raw(y + "/"))

    def copy(
        self,
        path1: Any,
        path2: Any,
        recursive: bool = False,
        maxdepth: int | None = None,
        on_error: str | None = None,
        **kwargs: Any,
    ) -> None:
        def copy_one(pair: tuple[str, str]) -> None:
            try:
                self._copy_planned(plan, *pair, **kwargs)
            except FileNotFoundError:
                if on_error in (None, "raise"):  # fsspec's default would hide a missing destination bucket
                    raise

        plan = Plan(self)
        plan.copy(path1, path2, recursive=recursive, maxdepth=maxdepth)
        if len({path for pair in plan.pairs for path in pair}) == 2 * len(plan.pairs):
            each(copy_one, plan.pairs)
        else:  # the order matters
            for pair in plan.pairs:
                copy_one(pair)

    def cp_file(self, path1: str, path2: str, **kwargs: Any) -> None:
        _check_options(path1, kwargs)
        try:
            (a, x), (b, y) = self._object(path1), self._object(path2)
            a._core.copy(_raw(x), b._core, _raw(y))
        except (Denied, *_ABSENT):
            if not self.isdir(path1):  # directories need no creation
                raise


class _Mapper(FSMap):
    """fsspec's own mapper hides every error of a deletion."""

    def clear(self) -> None:
        plan = Plan(self.fs)
        self.fs._remove(plan, sorted({*plan.find(self.root), *plan.marked}))

    def __delitem__(self, key: str) -> None:
        try:
            self.fs.rm(self._key_to_str(key))
        except _ABSENT as e:
            raise KeyError(key) from e


def _check_options(path: str, options: dict[str, Any]) -> None:
    """Libraries pass their own options along with those of the caller, so only a wrong result is refused."""
    if options.get("version_id") is not None:
        raise NotImplementedError(f"{path}: version_id is not supported; read versions through the S3 API")
    if unknown := sorted(k for k, v in options.items() if k not in _FILE_OPTIONS and v is not None):
        warnings.warn(f"ais:// has no option {', '.join(unknown)}, so it has no effect", stacklevel=4)


def buckets(**options: Any) -> list[str]:
    """The names of the server's buckets."""
    return _core.buckets(**options)


def _directory(name: str) -> dict[str, Any]:
    return {"name": name, "size": 0, "type": "directory"}


def _file(bucket: str, e: Entry, modified: str) -> dict[str, Any]:
    mtime = datetime.fromisoformat(modified).timestamp() if modified else None
    return {"name": f"{bucket}/{e.name}", "size": e.size, "type": "file", "checksum": e.checksum, "mtime": mtime}


def _listing(bucket: Bucket, prefix: str, recursive: bool) -> Iterator[tuple[Entry, str]]:
    """As Bucket.list(), with the time of each entry."""
    after = None
    while True:
        times: list[str] = []
        page = bucket._core.list(prefix or None, after, recursive, _PAGE, times)
        yield from zip(starmap(Entry, page), times, strict=True)
        if len(page) < _PAGE:
            return
        after = page[-1][0]


def _is_folder(bucket: Bucket, name: str) -> bool:
    try:
        return bucket._has_prefix(name + "/")
    except Invalid:  # such as "a/.", which still begins "a/.hidden"
        return False


def _level(bucket: Bucket, folder: str, begins: str) -> list[tuple[Entry, str]]:
    """At least those entries of a folder whose names have this beginning.

    The cluster takes a prefix that is the whole name of a folder as that folder, so such a prefix is shortened."""
    for length in range(len(begins), 0, -1):
        prefix = folder + begins[:length]
        if not _is_folder(bucket, prefix):
            found = list(_listing(bucket, prefix, recursive=False))
            if not any(e.name.startswith(prefix + "/") for e, _ in found):  # unless that folder is new
                return found
    return list(_listing(bucket, folder, recursive=False))


def _write_local(path: str | os.PathLike[str], data: bytes | bytearray, callback: Any) -> None:
    os.makedirs(os.path.dirname(path) or ".", exist_ok=True)
    callback.set_size(len(data))
    with open(path, "wb") as f:
        callback.relative_update(f.write(data))


def _raise_unless_absent(error: OSError) -> None:
    if not isinstance(error, FileNotFoundError):
        raise error


class _Piece(NamedTuple):
    start: int
    data: bytearray
    run: int  # the bytes that were fetched in sequence, up to the end of this piece


class _ProportionalCache(BaseCache):
    """Doubles the read-ahead while reads are sequential, and starts small again when the reader seeks."""

    name = "proportional"
    _SMALLEST, _PIECES = 2048, 4
    _FROM_START = 8  # A reader that has never skipped anything will probably read the whole file.

    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        self._pieces: deque[_Piece] = deque(maxlen=self._PIECES)

    def _fetch(self, start: int | None, stop: int | None) -> bytes:
        at, stop = start or 0, self.size if stop is None else min(stop, self.size)
        parts = []
        while at < stop:
            piece = self._piece(at, stop)
            parts.append(memoryview(piece.data)[at - piece.start : stop - piece.start])
            at += len(parts[-1])
        return b"".join(parts)

    def until(self, at: int, byte: bytes, stop: int) -> bytes:
        """The data from `at` up to and including this byte, or to `stop`, which is within the file."""
        line = []
        while at < stop:
            piece = self._piece(at, at + 1)
            end = piece.data.find(byte, at - piece.start, stop - piece.start) + 1
            line.append(piece.data[at - piece.start : end or stop - piece.start])
            if end:
                break
            at += len(line[-1])
        return b"".join(line)

    def _piece(self, at: int, stop: int) -> _Piece:
        for piece in reversed(self._pieces):
            if 0 <= at - piece.start < len(piece.data):
                return piece
        return self._load(at, stop)

    def _load(self, start: int, stop: int) -> _Piece:
        run = max((p.run for p in self._pieces if p.start + len(p.data) == start), default=0)
        ahead = run * self._FROM_START if run == start else run
        stop = max(stop, start + min(max(ahead, self._SMALLEST), self.blocksize))
        data = self.fetcher(start, min([stop, *(p.start for p in self._pieces if p.start > start)]))
        piece = _Piece(start, data, run + len(data))
        if len(data) <= self.blocksize:
            self._pieces.append(piece)
        return piece


class _Reader(AbstractBufferedFile):
    """Reads the version that was current when the file was opened, or raises `orlop.Changed`."""

    loc: int

    def __init__(self, version: _streams.Version, *args: Any, **kwargs: Any) -> None:
        self._version, self._options = version, kwargs
        super().__init__(*args, **kwargs)
        if "cache_type" not in kwargs:
            self.cache = _ProportionalCache(self.blocksize, version.fetch, self.size)

    def __reduce__(self) -> tuple[Any, ...]:
        """The copy reads the same version, from the same position."""
        return partial(_Reader, **self._options), (self._version, self.fs, self.path, "rb", self.blocksize), {"loc": self.loc}

    def readinto(self, buffer: Any) -> int:
        """A read that is too long for the cache goes straight into the buffer, as torch.load() needs it for a tensor."""
        view = memoryview(buffer).cast("B")[: max(self.size - self.loc, 0)]
        if len(view) <= self.blocksize or view.readonly or self.closed or not isinstance(self.cache, _ProportionalCache):
            return int(super().readinto(buffer))
        self._version.read_into(self.loc, view)
        self.loc += len(view)
        return len(view)

    def readline(self, size: int | None = -1, /) -> bytes:
        stop = self.size if size is None or size < 0 else min(self.loc + size, self.size)
        if isinstance(self.cache, _ProportionalCache) and not self.closed:
            line = self.cache.until(self.loc, b"\n", stop)
            self.loc += len(line)
            return line
        start = self.loc
        line = self.readuntil()[: max(stop - start, 0)]
        self.loc = start + len(line)
        return line

    def readuntil(self, char: bytes = b"\n", blocks: int | None = None) -> bytes:
        # fsspec reads a whole block for each line. It misses a longer separator that spans two reads.
        return bytes(super().readuntil(char, blocks or (2048 if len(char) == 1 else None)))

    def _fetch_range(self, start: int, end: int) -> bytes:
        return self._version.read(start, end)


def _exception_leaves_with_block() -> bool:
    """Whether a caller is leaving a `with` block because of an exception.

    fsspec.open(), text mode, compression and pandas wrap the file, and their __exit__() calls a plain close()."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None:
        if frame.f_code.co_code[frame.f_lasti] == opmap["WITH_EXCEPT_START"]:
            return True
        frame = frame.f_back
    return False


class _Writer(SpooledTemporaryFile):  # type: ignore[type-arg]
    """Gathers what is written; the object is stored when the file is closed, unless an exception closes it.

    Lightning writes a whole checkpoint as one `bytes`, into the only file of a transaction. With `may_borrow`, such a value is
    uploaded from where it is. Other files cannot do that, because many of them together would keep too much memory in use."""

    _fatal: str | None = None

    def __init__(self, bucket: Bucket, name: str, mode: str, etag: str | None, begin: Any, autocommit: bool, may_borrow: bool) -> None:
        super().__init__(max_size=_IN_MEMORY)
        self._bucket, self._name, self._autocommit = bucket, name, autocommit
        self._opened_as, self._etag = mode, etag  # except for wb, the object must stay as it was then
        self._handling = sys.exc_info()[1]  # a file may be written in order to report this one
        self._may_borrow, self._has_borrowed = may_borrow, False
        self.write(begin)

    def write(self, data: Any) -> int:
        if self._has_borrowed:
            self.rollover()
        elif self._may_borrow and type(data) is bytes and len(data) > _IN_MEMORY and self._is_empty():
            self._file, self._has_borrowed = io.BytesIO(data), True  # BytesIO shares a bytes object until it is changed.
            return self._file.seek(0, io.SEEK_END)
        return super().write(data)

    def _is_empty(self) -> bool:
        return isinstance(self._file, io.BytesIO) and self._file.tell() == 0 and not self._file.getvalue()

    def __exit__(self, kind: Any, value: Any, trace: Any) -> None:
        if kind is not None:
            self.discard()
        self.close()

    def close(self) -> None:
        if self.closed:
            return
        if (error := self._interruption()) is not None:
            log.warning(
                "%s/%s was not stored: %s interrupted its writer",
                self._bucket.uri,
                self._name,
                error,
            )
            self.discard()
        elif self._autocommit:
            self.commit()
        else:
            self.flush()

    def _interruption(self) -> str | None:
        """The exception because of which the file is being closed."""
        error = sys.exc_info()[1]
        if error is not None and error is not self._handling and _exception_leaves_with_block():
            return repr(error)
        return self._fatal if sys.is_finalizing() else None

    @classmethod
    def _note_fatal(cls) -> None:
        """Python closes the remaining files when it exits, and has forgotten the uncaught exception by then."""
        if not hasattr(sys, "ps1") and (error := getattr(sys, "last_value", None)) is not None:
            cls._fatal = repr(error)  # the exception itself would keep its frames' files alive

    def commit(self) -> None:
        """Stores the object, unless it was stored or discarded already."""
        if self.closed:
            return
        try:
            if self._opened_as == "wb":
                _streams.upload(self._bucket, self._name, self._copy_to)
            else:
                _streams.replace_if(self._bucket, self._name, self._etag, self)
        except Changed:
            if self._opened_as == "xb":
                raise FileExistsError(f"{self._bucket.uri}/{self._name}") from None
            raise
        finally:
            super().close()

    def _copy_to(self, file: Any) -> None:
        if isinstance(self._file, io.BytesIO):
            file.write(self._file.getvalue())
        else:
            self.seek(0)
            shutil.copyfileobj(self, file, 1 << 20)

    def discard(self) -> None:
        """Nothing is stored."""
        super().close()


atexit.register(_Writer._note_fatal)
fsspec.register_implementation("ais", OrlopFileSystem, clobber=True)
