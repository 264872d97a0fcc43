"""A bucket: objects in and out, one by one and many at once, and epochs of training."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, BinaryIO, NamedTuple

from . import _core
from ._client import _markers, _variables
from .errors import Changed, Error, Exists, Invalid, NotFound

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer, WriteableBuffer

Name = str | bytes | tuple[str | bytes, str | bytes]
"""An object, or (object, member) for a file in an archive."""
Contents = list[_core.Sample | None]


def _raw(name: str | bytes) -> bytes:
    """A name as the server keeps it: any bytes. Listings give what is no UTF-8 as os.listdir() does."""
    return name if isinstance(name, bytes) else name.encode("utf-8", "surrogateescape")


AHEAD_BYTES = 256 << 20
_PAGE = 10_000  # names of one listing in memory
_OPTIONS = ("endpoint", "token", "token_file", "ca_file", "insecure", "timeout", "patience")


def join_endpoints(endpoint: str | Sequence[str] | None) -> str | None:
    if endpoint is None or isinstance(endpoint, str):
        return endpoint
    if not endpoint:
        raise Invalid("endpoint is an empty list")
    return ",".join(endpoint)


def _refuse_frozen(names: object, call: str) -> None:
    if hasattr(names, "checksums"):
        unverified = "" if getattr(names, "unit", None) == "samples" else ", or pass list(frozen) to read the objects as they are now"
        raise Invalid(f"{call}() cannot compare samples with a frozen data set's checksums: use Frozen.read() or orlop.torch.Samples{unverified}")


def _by_position(names: Any) -> Sequence[Name]:
    """Names in which names[i] is the i-th. A pandas column looks up labels instead, and an Arrow array has its own scalars."""
    if isinstance(names, (str, bytes)) or hasattr(names, "columns"):
        raise TypeError(f"names must be a sequence, such as a list or one column of a table, not a {type(names).__name__}")
    if isinstance(names, Sequence):
        return names
    if (numpy := sys.modules.get("numpy")) and isinstance(names, numpy.ndarray) and names.ndim == 1:
        return names  # type: ignore[no-any-return]  # Forked workers share a NumPy array, but each would copy a list.
    convert = getattr(names, "to_pylist", None) or getattr(names, "tolist", None)
    return [tuple(name) if isinstance(name, list) else name for name in (convert() if convert else names)]


class Entry(NamedTuple):
    """One entry of a listing. If the listing is not recursive, the names of directories end with "/"."""

    name: str
    size: int
    is_dir: bool
    checksum: str


class Info(NamedTuple):
    """The size, checksum, version and metadata of an object."""

    size: int
    checksum_type: str
    checksum: str
    version: str
    etag: str
    last_modified: str
    accessed_ns: int
    metadata: dict[str, str]


class Bucket:
    """A bucket in an Orlop cluster.

    `endpoint` defaults to ORLOP_ENDPOINT, then AIS_ENDPOINT, then http://127.0.0.1:8080. `token` defaults to
    ORLOP_TOKEN, AIS_AUTHN_TOKEN or AIS_AUTHN_TOKEN_FILE. Any number of threads may share one Bucket. It may be
    used before and after a fork, and pickled for a spawned process.

    Without a token or a client certificate, it uses the login that `orlop login` has saved for its endpoint.
    Last comes the key in ORLOP_ACCESS_KEY and ORLOP_SECRET_KEY, but only for the default of `endpoint`.
    `token=""` prevents both. If no endpoint is named, ORLOP_PROFILE selects one, and the environment's token is ignored.

    `endpoint` may be several nodes, as a list or with commas between them; the others are learned from the cluster map. While the
    cluster is unreachable or busy, calls are repeated for `patience` seconds. The default is ORLOP_RETRY, else 120 seconds
    once this process has reached the cluster, so that a wrong address fails at once.
    Without `patience` and ORLOP_RETRY, a call waits for a rate limit as long as that takes, and logs one warning.
    """

    def __init__(
        self,
        uri: str,
        *,
        endpoint: str | Sequence[str] | None = None,
        token: str | None = None,
        token_file: str | None = None,
        ca_file: str | None = None,
        insecure: bool = False,
        timeout: float = 60,
        patience: float | None = None,
        _login: str | None = None,
        _own_patience: float | None = None,
    ) -> None:
        self._options: dict[str, Any] = {
            "endpoint": join_endpoints(endpoint),
            "token": token,
            "token_file": token_file,
            "ca_file": ca_file,
            "insecure": insecure,
            "timeout": timeout,
            "patience": patience,
        }
        if _login:
            self._options["_login"] = _login
        if _own_patience is not None:  # Unlike the user's `patience`, the package's own does not end the wait for a rate limit.
            self._options["_own_patience"] = _own_patience
        self._variables = _variables.current()
        self._core = _core.Bucket(uri, **self._options)
        self.uri = self._core.uri

    def __repr__(self) -> str:
        return f"<orlop.Bucket {self.uri} at {self._core.endpoint}>"

    def __reduce__(self) -> tuple[Any, ...]:
        processes = sys.modules.get("multiprocessing.context")  # which is slow to import
        if processes and processes.get_spawning_popen() is not None:  # the child cannot ask a node that has died meanwhile
            options = {**self._options_elsewhere(), "_own_patience": self._core.patience}
            return _open_in_child, (self.uri, options, self._variables, _variables.current())
        return _open, (self.uri, self._options)

    def _options_elsewhere(self) -> dict[str, Any]:
        """For another process: all known nodes, and the endpoint under which it finds the saved login."""
        options = {**self._options, "endpoint": self._core.endpoints}
        if self._core.login:
            options["_login"] = self._core.login
        return options

    # ---- the bucket itself ----

    def create(self, *, exist_ok: bool = False, **properties: Any) -> Bucket:
        """Creates the bucket, with properties such as `mirror={"enabled": True, "copies": 2}`."""
        import json  # which is slow to import

        try:
            self._core.create(json.dumps(properties) if properties else None)
        except Exists:
            if not exist_ok:
                raise
        return self

    def destroy(self) -> None:
        """Deletes the bucket with all its objects."""
        self._core.destroy()

    def wait_replicated(self, prefix: str = "", *, timeout: float | None = None) -> None:
        """Waits until the writes below `prefix` that were acknowledged before this call have been replicated.

        It requires the permission to list the prefix. Raises TimedOut after `timeout` seconds, and Invalid if the prefix
        is not replicated. A long wait logs its reason every minute.
        """
        from ._client import _replication  # which is slow to import

        _replication.wait(self._core, _raw(prefix), timeout)

    def list(
        self, prefix: str = "", *, recursive: bool = True, start_after: str | None = None
    ) -> Iterator[Entry]:
        """All objects whose names begin with `prefix`, in order of their names."""
        after = start_after
        while True:
            page = self._core.list(prefix or None, after, recursive, _PAGE)
            for entry in page:
                yield Entry(*entry)
            if len(page) < _PAGE:
                return
            after = page[-1][0]

    def names(self, prefix: str = "") -> Sequence[str]:
        """The names of all objects that begin with `prefix`, as epoch() and get_many() take them."""
        return [e.name for e in self.list(prefix)]

    def _has_prefix(self, prefix: str) -> bool:
        return bool(self._core.list(prefix or None, None, False, 1))

    # ---- one object ----

    def get(
        self, name: str, *, member: str | None = None, offset: int = 0, length: int | None = None
    ) -> bytearray:
        """Reads an object, a range of it, or one member of an archive. A negative offset counts from the end."""
        if length is not None and length <= 0:
            if length < 0:
                raise ValueError("length may not be negative")
            return bytearray()
        return self._core.get(_raw(name), member, offset, length or 0)

    def readinto(self, name: str, buffer: WriteableBuffer, *, offset: int = 0) -> int:
        """Reads a range of an object into a buffer, and returns the number of bytes read."""
        return self._core.get_into(_raw(name), offset, buffer)[0]

    def put(
        self,
        name: str,
        data: ReadableBuffer | BinaryIO | Iterable[ReadableBuffer],
        *,
        metadata: Mapping[str, str] | None = None,
        if_absent: bool = False,
        if_match: str | None = None,
    ) -> None:
        """Stores an object from a buffer, a binary file, or an iterable of buffers. The write is atomic.

        With `if_absent`, it raises Exists if the name is taken. With `if_match`, the `etag` from `info()`, it raises
        Changed if the object has been replaced or deleted since. Nothing is stored then. To change an object, call
        `info()`, then `get()`, then `put()`. A write with a condition is not repeated after a lost response: after any
        other error, read the object to see whether it was stored."""
        if if_absent and if_match is not None:
            raise ValueError("if_absent and if_match exclude each other")
        if if_match == "":
            raise ValueError("if_match is empty: pass the etag from info()")
        if isinstance(data, str):
            raise TypeError("data is bytes, not str: encode it")
        custom = dict(metadata) if metadata else None
        conditional = if_absent or if_match is not None
        try:
            view = memoryview(data)  # type: ignore[arg-type]
        except TypeError:
            source = _from_file(data) if hasattr(data, "read") else _from_pieces(data)  # type: ignore[arg-type]
        else:
            if not conditional:
                self._core.put(_raw(name), view, custom)
                return
            source = _from_buffer(view)
        if conditional:
            self._put_if(name, if_match, source, custom)
        else:
            self._core.put_from(_raw(name), *source, custom)

    def _put_if(self, name: str, etag: str | None, source: tuple[Any, Any, int], custom: dict[str, str] | None) -> None:
        try:
            self._core.put_if(_raw(name), None if etag is None else '"' + etag.strip('"') + '"', *source, custom)
        except Error as e:
            if e.status != 412:
                raise
            cause = "it exists" if etag is None else "another client has written or deleted it"
            refusal = (Exists if etag is None else Changed)(f"{self.uri}/{name} was not stored: {cause}")
            refusal.status = 412
            raise refusal from None

    def delete(self, name: str, *, missing_ok: bool = False) -> None:
        """Deletes an object."""
        try:
            self._core.remove(_raw(name))
        except NotFound:
            if not missing_ok:
                raise

    def rename(self, name: str, to: str) -> None:
        """Renames an object within this bucket."""
        self._core.rename(_raw(name), _raw(to))

    def copy(self, name: str, to: str) -> None:
        """Copies an object inside the cluster."""
        self._core.copy(_raw(name), self._core, _raw(to))

    def info(self, name: str) -> Info:
        """Size, checksum, version and custom metadata of an object."""
        return Info(**self._core.head(_raw(name)))  # type: ignore[arg-type]

    def __contains__(self, name: str) -> bool:
        try:
            self._core.head(_raw(name))
        except NotFound:
            return False
        return True

    # ---- many ----

    def get_many(
        self,
        names: Iterable[Name],
        *,
        missing_ok: bool = False,
        etl: str | None = None,
        etl_args: str | None = None,
    ) -> Contents:
        """Reads many objects or archive members with one request, and returns them in order.

        A missing object raises NotFound, or is returned as None with `missing_ok`. `etl` names an ETL that the nodes
        apply, or several separated by commas. `etl_args` is passed to the first."""
        _refuse_frozen(names, "get_many")
        return self._core.get_many(_by_position(names), missing_ok, etl, etl_args)

    def epoch(
        self,
        names: Iterable[Name],
        *,
        seed: int = 0,
        epoch: int = 0,
        rank: int = 0,
        world: int = 1,
        start: int = 0,
        batch: int = 256,
        ahead: int = 2,
        missing_ok: bool = False,
        patience: float | None = None,
        skip: int = 0,
        block: int = 1,
        etl: str | None = None,
        etl_args: str | None = None,
        shuffle: bool = True,
        ahead_bytes: int = AHEAD_BYTES,
    ) -> _core.Epoch:
        """Yields every sample once, with read-ahead, in an order that depends only on `seed` and `epoch`.

        Each of `world` readers gets its share by its rank. `start` resumes at the `position` of an earlier iterator.
        A request has `batch` samples, and `ahead` requests are in flight. Requests for large samples are smaller, so that
        all of them take about `ahead_bytes` of memory. While the cluster is unavailable, requests are retried for `patience` seconds
        (by default, the bucket's). A traffic limit makes the requests smaller.

        To resume with a different number of readers, set `skip` to the number of samples that all readers have consumed.
        This requires that each of them consumed the same number of blocks of `block` samples.
        Folder markers are not yielded, but they count in `position`, `start` and `skip`.

        `etl` and `etl_args` are those of get_many()."""
        _refuse_frozen(names, "epoch")
        names = _by_position(names)
        samples: Any = self._core.epoch(
            names,
            seed=seed,
            epoch=epoch,
            rank=rank,
            world=world,
            start=start,
            batch=batch,
            ahead=ahead,
            missing_ok=missing_ok,
            patience=patience,
            skip=skip,
            block=block,
            etl=etl,
            etl_args=etl_args,
            shuffle=shuffle,
            ahead_bytes=ahead_bytes,
        )
        if any(map(_markers.is_folder, names)):
            samples = _markers.Skipping(samples)
        return samples


def looks_like_address(path: object) -> bool:
    """Also with one slash, to which pathlib shortens the two of "ais://runs"."""
    scheme, found, _ = str(path).partition(":/")
    return bool(found) and scheme.isalnum()


def check_address(where: object, needs_scheme: bool = False) -> None:
    """Refuses local paths, and addresses that pathlib has shortened. Without a scheme, "a/b" can be a path or a bucket's object."""
    if not isinstance(where, (str, os.PathLike)):
        raise TypeError(f"an address is a string such as ais://runs/llm, not {type(where).__name__}")
    if looks_like_address(where) and "://" not in (text := str(where)):
        raise Invalid(f"{text} has only one slash after its scheme, as pathlib leaves it: pass the string {text.replace(':/', '://', 1)!r}")
    if not isinstance(where, str) or where.startswith(("/", "./", "../", "~")) or (needs_scheme and "://" not in where):
        raise Invalid(f"{where} is a local path; expected an address in a bucket, such as ais://runs/llm")


def locate(where: str | Bucket, options: Mapping[str, Any]) -> tuple[Bucket, str]:
    """The bucket and the rest of "ais://bucket/rest" or "ais://@cluster/bucket/rest"."""
    if unknown := sorted(options.keys() - {*_OPTIONS, "_login", "_own_patience"}):
        raise TypeError(
            f"unknown argument {', '.join(unknown)}; the connection options are {', '.join(_OPTIONS)}"
        )
    if isinstance(where, Bucket):
        given = {key: value for key, value in options.items() if value is not None}
        return Bucket(where.uri, **{**where._options, **given}) if given else where, ""
    check_address(where)
    scheme, _, path = where.partition("://") if "://" in where else ("ais", "", where)
    parts = 2 if path.startswith(("@", "#")) else 1
    words = path.split("/", parts)
    return Bucket(f"{scheme}://{'/'.join(words[:parts])}", **options), "".join(words[parts:])


def locate_object(where: str, options: Mapping[str, Any]) -> tuple[Bucket, str]:
    bucket, name = locate(where, options)
    if not name:
        raise Invalid(f"{where} names a bucket; expected an object, such as {bucket.uri}/model.pt")
    return bucket, name


def _open(uri: str, options: dict[str, Any]) -> Bucket:
    return Bucket(uri, **options)


def _open_in_child(uri: str, options: dict[str, Any], when_opened: dict[str, str], now: dict[str, str]) -> Bucket:
    """As after a fork, the bucket keeps its credentials, and the child has its parent's variables."""
    _variables.restore(when_opened)
    try:
        return Bucket(uri, **options)
    finally:
        _variables.restore(now)


def _from_file(f: Any) -> tuple[Any, Any, int]:
    """How the core reads a file: read(view), rewind() or None, length or -1."""
    readinto = getattr(f, "readinto", None)

    def read(view: memoryview) -> int:
        if readinto is not None:
            return readinto(view) or 0
        piece = f.read(len(view))
        if isinstance(piece, str):
            raise TypeError("the file is open for text: open it with mode 'rb'")
        view[: len(piece)] = piece
        return len(piece)

    if not (hasattr(f, "seekable") and f.seekable()):
        return read, None, -1
    begin = f.tell()
    length = f.seek(0, os.SEEK_END) - begin
    f.seek(begin)
    return read, lambda: f.seek(begin), max(length, 0)


def _from_buffer(data: memoryview) -> tuple[Any, Any, int]:
    whole = rest = data.cast("B") if data.nbytes else memoryview(b"")

    def read(view: memoryview) -> int:
        nonlocal rest
        n = min(len(rest), len(view))
        view[:n] = rest[:n]
        rest = rest[n:]
        return n

    def rewind() -> None:
        nonlocal rest
        rest = whole

    return read, rewind, len(whole)


def _from_pieces(pieces: Iterable[Any]) -> tuple[Any, Any, int]:
    rest = memoryview(b"")
    it = iter(pieces)

    def read(view: memoryview) -> int:
        nonlocal rest
        while len(rest) == 0:
            try:
                rest = memoryview(next(it)).cast("B")
            except StopIteration:
                return 0
        n = min(len(rest), len(view))
        view[:n] = rest[:n]
        rest = rest[n:]
        return n

    return read, None, -1
