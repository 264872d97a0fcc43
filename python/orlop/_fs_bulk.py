"""What fsspec's calls on many objects share: finding the objects, and requests that serve many of them."""

from __future__ import annotations

import base64
import hashlib
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any, TypeVar
from urllib.parse import quote
from xml.etree import ElementTree
from xml.sax.saxutils import escape

from fsspec.spec import AbstractFileSystem

from .bucket import Bucket
from .errors import Error, TimedOut, Unreachable

T = TypeVar("T")
R = TypeVar("R")
AWAY = (Unreachable, TimedOut)
_THREADS = 16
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
        self, path: str, maxdepth: int | None = None, withdirs: bool = False, detail: bool = False, **_: Any
    ) -> Any:
        if self.known.get(path, {}).get("type") == "file":
            found = {path: self.known[path]}
        else:
            found = self._fs.find(path, maxdepth, withdirs, True, _marked=self.marked)
        self.known.update(found)
        return found if detail else list(found)

    def info(self, path: str, **_: Any) -> dict[str, Any]:
        path = self._strip_protocol(path)
        if path not in self.known:
            self.known[path] = self._fs.info(path)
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


def chunks(items: Sequence[T], size: int) -> Iterator[Sequence[T]]:
    return (items[i : i + size] for i in range(0, len(items), size))


def each(call: Callable[[T], R], items: Iterable[T]) -> list[R]:
    """Calls in parallel. The first error cancels the calls that have not begun."""
    items = list(items)
    if len(items) <= 1 or not threading.main_thread().is_alive():  # no thread can start at exit
        return [call(item) for item in items]
    with ThreadPoolExecutor(_THREADS, thread_name_prefix="orlop-fs") as pool:
        return [result for some in chunks(items, _KEYS) for result in pool.map(call, some)]


def s3_path(bucket: Bucket) -> str | None:
    """S3 has no providers or namespaces, so the name of any other bucket could mean a different one there."""
    scheme, _, name = bucket.uri.partition("://")
    return f"/s3/{quote(name)}" if scheme == "ais" and "/" not in name else None


def _delete_together(bucket: Bucket, names: Sequence[str]) -> set[str | None]:
    path = s3_path(bucket)
    keys = [f"<Object><Key>{escape(n)}</Key></Object>" for n in names if n.isprintable() and n == n.strip()]
    if not path or len(keys) < 2:
        return set()
    body = f"<Delete>{''.join(keys)}</Delete>"
    digest = base64.b64encode(hashlib.md5(body.encode(), usedforsecurity=False).digest()).decode()
    with suppress(Error, ElementTree.ParseError):
        result = ElementTree.fromstring(bucket._core.fetch(path, "delete", f"Content-MD5: {digest}", body))
        return {key.text for key in result.iterfind("{*}Deleted/{*}Key")}
    return set()


def delete(bucket: Bucket, names: Sequence[str]) -> None:
    """What a bulk request does not confirm is deleted singly, which raises the precise error."""
    for some in chunks(names, _KEYS):
        done = _delete_together(bucket, some)
        each(lambda name: bucket.delete(name, missing_ok=True), (n for n in some if n not in done))
