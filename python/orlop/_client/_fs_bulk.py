"""What fsspec's calls on many objects share: finding the objects, and requests that serve many of them."""

from __future__ import annotations

import base64
import hashlib
import itertools
import os
import re
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any
from urllib.parse import quote, unquote_plus, urlencode
from xml.etree import ElementTree
from xml.sax.saxutils import escape

from fsspec.spec import AbstractFileSystem

from .. import _core
from ..bucket import Bucket, _raw
from ..errors import Error, NotFound, TimedOut, Unreachable
from ._limits import Pool
from ._names import shared_start
from ._streams import quoted

AWAY = (Unreachable, TimedOut)
_THREADS = 16
_PAGED = 1 << 20  # ORLOP_PAGED_MAX
_KEYS = 1000  # of one DeleteObjects request


class Plan(AbstractFileSystem):
    """Applies fsspec's rules for paths without transferring anything, and remembers what its listings showed."""

    protocol = "ais"
    cachable = False

    def __init__(self, fs: AbstractFileSystem) -> None:
        super().__init__()
        self._fs = fs
        self.pairs: list[tuple[str, Any]] = []
        self.known: dict[str, dict[str, Any]] = {}
        self.marked: set[str] = set()  # the folders that have a marker

    def find(
        self,
        path: str,
        maxdepth: int | None = None,
        withdirs: bool = False,
        detail: bool = False,
        _begins: str = "",
        **_: Any,
    ) -> Any:
        if self.known.get(path, {}).get("type") == "file":
            found = {path: self.known[path]}
        else:
            found = self._fs.find(path, maxdepth, withdirs, True, _marked=self.marked, _begins=_begins)
        self.known.update(found)
        return found if detail else list(found)

    def glob(self, path: str, maxdepth: int | None = None, **kwargs: Any) -> Any:
        return super().glob(path, maxdepth, _begins=literal_start(path), **kwargs)

    def info(self, path: str, **_: Any) -> dict[str, Any]:
        path = self._strip_protocol(path)
        if path not in self.known:
            self.known[path] = self._fs.info(path, _object_first=True)
        return self.known[path]

    def kind(self, path: str) -> str | None:
        try:
            return str(self.info(path)["type"])
        except FileNotFoundError:
            return None

    def exists(self, path: str, **_: Any) -> bool:
        return self.kind(path) is not None

    def isdir(self, path: str) -> bool:
        return self.kind(path) == "directory"

    def cp_file(self, path1: str, path2: str, **_: Any) -> None:
        self.pairs.append((self._strip_protocol(path1), self._strip_protocol(path2)))

    def get_file(self, rpath: str, lpath: Any = None, *_: Any, **__: Any) -> None:
        self.pairs.append((self._strip_protocol(rpath), lpath))


class Uploads(Plan):
    """The plan of put(). Its destination is a folder even if an empty object has the same name."""

    def isdir(self, path: str) -> bool:
        return bool(self._fs.isdir(path))

    def put_file(self, lpath: Any, rpath: str, *_: Any, **__: Any) -> None:
        self.pairs.append((lpath, self._strip_protocol(rpath)))


def literal_start(pattern: str) -> str:
    """The text between the first wildcard and the slash before it."""
    return re.split(r"[*?[]", pattern, maxsplit=1)[0].rpartition("/")[2]


def chunks[T](items: Sequence[T], size: int) -> Iterator[Sequence[T]]:
    return (items[i : i + size] for i in range(0, len(items), size))


def each[T, R](call: Callable[[T], R], items: Iterable[T]) -> list[R]:
    """Calls in parallel. The first error cancels the calls that have not begun."""
    items = list(items)
    if len(items) <= 1 or not threading.main_thread().is_alive():  # no thread can start at exit
        return [call(item) for item in items]
    with Pool(_THREADS, thread_name_prefix="orlop-fs") as pool:
        return [result for some in chunks(items, _KEYS) for result in pool.map(call, some)]


def transfer(call: Callable[[Any, Any, Any], None], pairs: Iterable[tuple[Any, Any]], callback: Any) -> None:
    """Calls call(source, destination, the file's callback) in parallel, and counts the files in fsspec's callback."""
    lock = threading.Lock()

    def one(pair: tuple[Any, Any]) -> None:
        with lock:
            callback.relative_update(1)
            branch = callback.branched(*pair)
        with branch as child:
            call(*pair, child)

    each(one, pairs)


def put_in_pages(bucket: Bucket, files: Mapping[str, Any], stored: Callable[[str, int], None]) -> None:
    """A first attempt to upload the small ones of these files. Calls stored(name, size), one call at a time."""
    sizes = {name: size for name, local in files.items() if (size := os.path.getsize(local)) <= _PAGED}
    lock = threading.Lock()

    def send(names: Sequence[str]) -> None:
        results = bucket._core.put_files(tuple((_raw(name), os.fsencode(files[name]), sizes[name]) for name in names))
        with lock:
            for name in itertools.compress(names, results):
                stored(name, sizes[name])

    if sizes:
        each(send, chunks(list(sizes), _core.paged_share(len(sizes), sum(sizes.values()), _THREADS)))


def s3_path(bucket: Bucket) -> str | None:
    """S3 has no providers or namespaces, so the name of any other bucket could mean a different one there."""
    scheme, _, name = bucket.uri.partition("://")
    return f"/s3/{quote(name)}" if scheme == "ais" and "/" not in name else None


def _fits_xml(name: str) -> bool:
    return name.isprintable() and name == name.strip()


def _delete_together(bucket: Bucket, etags: Mapping[str, str | None]) -> dict[str | None, str | None]:
    """Deletes the objects that have these ETags of S3, if any. Returns the error code, or "Deleted", of each that it knows."""
    path = s3_path(bucket)
    keys = [
        f"<Object><Key>{escape(name)}</Key>{f'<ETag>{escape(etag)}</ETag>' if etag else ''}</Object>"
        for name, etag in etags.items()
        if _fits_xml(name)
    ]
    if not path or not keys:
        return {}
    body = f"<Delete>{''.join(keys)}</Delete>"
    digest = base64.b64encode(hashlib.md5(body.encode(), usedforsecurity=False).digest()).decode()
    with suppress(Error, ElementTree.ParseError):
        result = ElementTree.fromstring(bucket._core.fetch(path, "delete", f"Content-MD5: {digest}", body))
        return {e.findtext("{*}Key"): e.findtext("{*}Code", "Deleted") for e in result}
    return {}


def delete(bucket: Bucket, names: Sequence[str]) -> None:
    """What a bulk request does not confirm is deleted singly, which raises the precise error."""
    for some in chunks(names, _KEYS):
        done = _delete_together(bucket, dict.fromkeys(some)) if len(some) > 1 else {}
        each(lambda name: bucket.delete(name, missing_ok=True), (n for n in some if done.get(n) != "Deleted"))


def _list_etags(bucket: Bucket, names: Sequence[str]) -> dict[str, str]:
    """S3's ETags of those objects that a few pages of a listing show."""
    wanted, found = set(filter(_fits_xml, names)), {}
    path = s3_path(bucket)
    if not path or not wanted:
        return {}
    prefix = shared_start(wanted)
    query = {"list-type": "2", "encoding-type": "url", "prefix": prefix, "start-after": min(wanted)[:-1]}
    with suppress(Error, ElementTree.ParseError):
        for _ in range(len(wanted) // _KEYS + 2):
            page = ElementTree.fromstring(bucket._core.fetch(path, urlencode(query, quote_via=quote)))
            for entry in page.iterfind("{*}Contents"):
                name, etag = unquote_plus(entry.findtext("{*}Key", "")), entry.findtext("{*}ETag")
                if name in wanted and etag:
                    found[name] = etag
            query["continuation-token"] = page.findtext("{*}NextContinuationToken", "")
            if len(found) == len(wanted) or not query["continuation-token"]:
                break
    return found


def _is_in_cloud(bucket: Bucket, name: str) -> bool:
    try:
        return "source" in bucket.info(name).metadata
    except Error as e:
        if e.status not in (403, 404):
            raise
        return False


def may_share(a: Bucket, b: Bucket, names: Iterable[str]) -> bool:
    """Whether one of these objects can be the same in both buckets, as with `backend_bck`."""
    try:
        return a._core.same(b._core)
    except Error as e:
        if e.status != 403:
            raise
    return any(each(lambda name: _is_in_cloud(a, name) and _is_in_cloud(b, name), names))


class Versions:
    """The present versions of the sources of a move."""

    def __init__(self, bucket: Bucket, names: Sequence[str]) -> None:
        self._bucket = bucket
        self._listed = _list_etags(bucket, names) if len(names) > 1 else {}
        others = [name for name in names if name not in self._listed]
        self._native = dict(zip(others, each(self._native_etag, others), strict=True))

    def _native_etag(self, name: str) -> str:
        return quoted(self._bucket.info(name).etag)

    def delete(self) -> list[str]:
        """Deletes these versions. Returns the URIs of the objects that have another version by now."""
        changed = []
        for some in chunks(list(self._listed), _KEYS):
            codes = _delete_together(self._bucket, {name: self._listed[name] for name in some})
            changed += [name for name in some if codes.get(name) == "PreconditionFailed"]
            self._prepare_singly([name for name in some if codes.get(name) not in ("Deleted", "PreconditionFailed")], changed)
        changed += itertools.compress(self._native, each(self._has_changed, self._native))
        return [f"{self._bucket.uri}/{name}" for name in changed]

    def _prepare_singly(self, names: Sequence[str], changed: list[str]) -> None:
        """A native request raises the precise error. Its ETag is of the listed version if a later listing still shows that."""
        for name in names:
            try:
                etag = self._native_etag(name)
            except NotFound:
                continue
            if _list_etags(self._bucket, [name]).get(name) == self._listed[name]:
                self._native[name] = etag
            else:
                changed.append(name)

    def _has_changed(self, name: str) -> bool:
        """Deletes the object otherwise."""
        try:
            self._bucket._core.remove_if(_raw(name), self._native[name])
        except Error as e:
            if e.status not in (404, 412):
                raise
            return e.status == 412
        return False
