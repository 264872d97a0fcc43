"""Reads the objects of a copied data set, whose names have a folder before them (docs/format/frozen-set.md)."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from .. import _core
from ..bucket import Bucket, Contents, _raw
from ..errors import Invalid

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

_WITHOUT_NAMES = {"endpoint", "endpoints", "fetch", "huge_pages", "login", "patience", "token", "uri"}


class _RootedCore:
    """The reading calls of _core.Bucket. Samples keep the names that were asked for."""

    def __init__(self, core: _core.Bucket, root: str) -> None:
        self._core, self._root = core, _raw(root)

    def __getattr__(self, name: str) -> Any:
        if name in _WITHOUT_NAMES:
            return getattr(self._core, name)
        if name.startswith("_") or not hasattr(_core.Bucket, name):
            raise AttributeError(name)
        raise Invalid(f"the folder of a copied data set can only be read by name: use orlop.Bucket({self._core.uri!r})")

    def head(self, name: bytes) -> dict[str, object]:
        return self._core.head(self._root + name)

    def get(self, name: bytes, member: str | None, offset: int, length: int) -> bytearray:
        return self._core.get(self._root + name, member, offset, length)

    def get_into(self, name: bytes, offset: int, buffer: WriteableBuffer) -> tuple[int, int, str, str, str]:
        return self._core.get_into(self._root + name, offset, buffer)

    def get_many(self, names: Iterable[object], missing_ok: bool, etl: str | None, etl_args: str | None) -> Contents:
        return self._core.get_many(names, missing_ok, etl, etl_args, self._root)

    def epoch(self, names: Iterable[object], **options: Any) -> _core.Epoch:
        return self._core.epoch(names, root=self._root, **options)


class Rooted(Bucket):
    """A folder in the place of a bucket. `root` is empty or ends with "/", and `uri` includes it.

    `stands_for` is the bucket that a row names by URI, if the folder has the copies of that bucket's objects."""

    def __init__(self, whole: Bucket, root: str, stands_for: str = "") -> None:
        self.whole, self.root, self.stands_for = whole, root, stands_for
        self.uri, self._options = f"{whole.uri}/{root}"[:-1], whole._options
        self._core = _RootedCore(whole._core, root)  # type: ignore[assignment]

    def __reduce__(self) -> tuple[Any, ...]:
        return Rooted, (self.whole, self.root, self.stands_for)


def folder_of(uri: str) -> str:
    """Where the objects of a bucket are below a root: "ais://data" gives "ais/data/"."""
    return uri.replace("://", "/", 1) + "/"


def named_from(own: Bucket, uri: str) -> Bucket:
    """Where a data set in `own` has the objects of the bucket that a row's URI names."""
    named = Bucket(uri, **own._options)
    return Rooted(own.whole, own.root + folder_of(named.uri), named.uri) if isinstance(own, Rooted) else named


def frozen_uri(bucket: Bucket) -> str:
    """The URI under which the objects of a result of named_from() were frozen."""
    return bucket.stands_for if isinstance(bucket, Rooted) else bucket.uri


def resolved(bucket: Bucket, name: str) -> tuple[Bucket, str]:
    """The real bucket and name, for requests that build their own path."""
    return (bucket.whole, bucket.root + name) if isinstance(bucket, Rooted) else (bucket, name)
