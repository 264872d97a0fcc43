"""Copies a frozen data set with its objects into a folder (docs/design/training.md#copies-of-frozen-data-sets)."""

from __future__ import annotations

import json
import os
import re
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future
from contextlib import suppress
from functools import cache, partial
from itertools import groupby, islice
from queue import Queue
from typing import Any, NamedTuple
from urllib.parse import quote, urlencode

from .. import _core
from .._client import _etags, _streams
from .._client._limits import Pool
from .._client._rooted import Rooted, folder_of, frozen_uri, named_from, resolved
from .._client._streams import Version
from .._sets import _inventory, _objects, _versions
from .._sets._frozen_file import COPY_FORMAT, START, encode, is_frozen
from .._sets._objects import Check, Readable
from .._sets._pins import TextName, object_of
from .._sets._sample_list import SampleList
from .._sets._templates import located
from .._tables import _formats
from .._tables._formats import File
from ..bucket import Bucket, _raw, join_endpoints, locate
from ..errors import Changed, Damaged, Denied, Error, Exists, Invalid, NotFound

_THREADS = 8
_SAMPLED_ROWS = 100
_ENCRYPTION = "x-amz-server-side-encryption"
_KEY_ID = f"{_ENCRYPTION}-aws-kms-key-id"
_TOKEN_VARIABLES = "ORLOP_TOKEN", "AIS_AUTHN_TOKEN", "AIS_AUTHN_TOKEN_FILE"
_OBJECT_NAME = re.compile(
    r"(?i)(ais|s3|gs|az|oc)://\S+|(?!\w+://)\S{1,1024}\.(jpe?g|png|webp|gif|bmp|tiff?|wav|flac|mp3|ogg|opus|m4a|mp4|mkv|webm|avi|mov|npy|npz|tar)"
)


class Totals(NamedTuple):
    """The objects and bytes that are at the destination so far, and the objects among them that were there before."""

    objects: int = 0
    bytes: int = 0
    present: int = 0


def _destination(frozen: SampleList, to: str, options: dict[str, Any]) -> tuple[Rooted, bool]:
    """The folder, and whether it is in the source's cluster. Another cluster never gets the source's token."""
    if "://" not in to or to.endswith(".frozen"):
        raise Invalid(f"the destination must be a folder in a bucket, such as ais://archive/train-v1/, not {to}")
    source, given = frozen._home._options, {key: value for key, value in options.items() if value is not None}
    is_local = "endpoint" not in given or join_endpoints(given["endpoint"]) in (source["endpoint"], frozen._home._core.endpoint)
    has_token = given.get("token") or given.get("token_file")
    if not (is_local or has_token) and (variable := next(filter(os.environ.get, _TOKEN_VARIABLES), None)):
        raise Invalid(
            f"the token in {variable} would be sent to the other cluster: give that cluster's own token with --to-token-file "
            f"(token= or token_file=), or unset {variable} and give the source's token with --token-file"
        )
    inherited = {**source, "token": None, "token_file": None} if has_token else source
    return Rooted(*locate(to.rstrip("/") + "/", {**inherited, **given} if is_local else given)), is_local


def _texts(value: object) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, (dict, list)):
        for each in value.values() if isinstance(value, dict) else value:
            yield from _texts(each)


def _refuse_unpinned_manifest(frozen: SampleList) -> None:
    """Only `objects` says for certain that rows name objects. Without it, the first rows are searched for likely names."""
    from .._corpora._blocks import Blocks  # which requires NumPy

    rows = list(islice(next(iter(Blocks(frozen, None, None, None, False, 0).whole(range(1)))), _SAMPLED_ROWS))
    if name := next(filter(_OBJECT_NAME.fullmatch, _texts(rows)), None):
        raise Invalid(
            f"the rows of {frozen.uri} seem to name objects, such as {name!r}, but it was frozen without `objects`, so a copy would "
            "lack them. Freeze it again with --objects. To copy only the table, pass --table-only (table_only=True)"
        )


def _streamed(source: Readable, store: Callable[[Iterable[bytes]], object]) -> int:
    """Passes the data to `store`, and returns its XXH64. Both sides pull their pieces, so the hash has its own thread."""
    queue = Queue[bytes](1)

    def pieces() -> Iterator[bytes]:
        for at in range(0, source.size, _streams.PART):
            queue.put(piece := source.read(at, at + _streams.PART))
            yield piece

    with Pool(1) as pool:
        checksum = pool.submit(_core.xxh64_of_pieces, iter(queue.get, b""))
        try:
            store(pieces())
        finally:
            queue.put(b"")
        return checksum.result()


def _encrypts_by_default(bucket: Bucket) -> bool:
    with suppress(Denied, NotFound):
        return _versions._setting(bucket, "encryption").find(".//{*}SSEAlgorithm") is not None
    return False


def _copy_version(source: _versions.Stored, to: Bucket, key: str) -> None:
    """Only S3 copies an earlier version. Unlike the native API, it keeps the source's encryption only if the request names it."""
    path, query = f"{_versions._path(source.bucket)}/{quote(_raw(source.key))}", urlencode({"versionId": source.id})
    headers = [f"x-amz-copy-source: {path.removeprefix('/s3/')}?{query}", "If-None-Match: *"]
    if (algorithm := source.bucket._core.header(path, query, _ENCRYPTION)) and not _encrypts_by_default(to):
        headers.append(f"{_ENCRYPTION}: {algorithm}")
        if key_id := source.bucket._core.header(path, query, _KEY_ID):
            headers.append(f"{_KEY_ID}: {key_id}")
    to._core.fetch(f"{_versions._path(to)}/{quote(_raw(key))}", "", "\r\n".join(headers), None, "PUT")


class _Copier:
    """Each of its tasks copies one object, and returns its Totals. They run on several threads."""

    def __init__(self, frozen: SampleList, to: Rooted, is_local: bool) -> None:
        self._frozen, self._to, self._is_local = frozen, to, is_local
        self._places = cache(self._places_of)
        self.files: dict[str, File] = {}  # the checksum, ETag and version of each copied file of a table

    def _places_of(self, uri: str) -> tuple[Bucket, Rooted]:
        if not uri:
            return self._frozen.bucket, self._to
        source = named_from(self._frozen.bucket, uri)
        return source, Rooted(self._to.whole, self._to.root + folder_of(frozen_uri(source)))

    def _send(self, source: Readable, to: Rooted, name: str) -> int | None:
        """Returns the XXH64 of the data if it has passed through this process. If the name is taken, the error has status 412."""
        bucket, key = resolved(to, name)
        if self._is_local and isinstance(source, Version):
            origin, old = resolved(source._bucket, source._name)
            origin._core.copy(_raw(old), bucket._core, _raw(key), True)
            try:
                source._confirm()
            except Changed:  # The nodes may have copied the new version.
                bucket.delete(key, missing_ok=True)
                raise
        elif self._is_local and isinstance(source, _versions.Stored) and re.match(r"ais://[^@#]", bucket.uri):
            _copy_version(source, bucket, key)
        elif source.size <= _streams.PART:
            bucket.put(key, data := source.read(0, source.size), if_absent=True)
            return _core.xxh64(data)
        else:
            return _streamed(source, partial(bucket.put, key, if_absent=True))
        return None

    def _present(self, to: Rooted, name: str, check: Check) -> Version:
        if not check(present := Version(to, name)):
            raise Exists(f"{present.uri} exists with other data than {self._frozen.uri} needs: delete it, or choose another folder")
        return present

    def _copy(self, to: Rooted, name: str, find: Callable[[], Readable], check: Check, known: int | None = None) -> tuple[Version, bool]:
        """The verified copy, and whether it was there before. `known` is the XXH64 that a table has for the file."""
        with suppress(NotFound):
            return self._present(to, name, check), True
        source = find()
        try:
            try:
                sent = self._send(source, to, name)
            except Changed:  # The source was replaced meanwhile.
                sent = self._send(source := find(), to, name)
        except Error as e:
            if e.status != 412:
                raise
            return self._present(to, name, check), True
        copy = Version(to, name)
        expected = next((each for each in (known, sent, _objects.stated_checksum(source)) if each is not None), None)
        if not (check(copy) if expected is None else _objects.checksum(copy) == expected):
            raise Damaged(f"{copy.uri} differs from the frozen data after it was copied: unless another program has written it, delete it and repeat the copy")
        return copy, False

    def _object(self, uri: str, name: str, check: Check) -> Totals:
        source, to = self._places(uri)
        copy, was_present = self._copy(to, name, partial(_objects.find, source, name, check, self._frozen.uri), check)
        return Totals(1, copy.size, was_present)

    def _whole(self, uri: str, name: str, checksum: int) -> Totals:
        return self._object(uri, name, lambda version: _objects.checksum(version) == checksum)

    def _file(self, file: File) -> Totals:
        known = int(file["checksum"], 16) if file["checksum"] and file["checksum_type"] == "xxhash2" else None

        def find() -> Readable:
            found = _versions.FrozenFile(self._frozen.bucket, file, self._frozen._accepts_fingerprints)
            return found._old or found._current

        def check(copy: Readable) -> bool:
            assert isinstance(copy, Version)
            if copy.size != file["size"]:
                return False
            if known is not None:
                return _objects.checksum(copy) == known
            if file["checksum"] and (copy.info.checksum_type, copy.info.checksum) == (file["checksum_type"], file["checksum"]):
                return True
            if file.get("s3_etag") and _etags.s3_etag(self._to, file["name"], copy.info) == file["s3_etag"]:
                return True
            return _objects.checksum(copy) == _objects.checksum(find())

        copy, was_present = self._copy(self._to, file["name"], find, check, known)
        s3_etag = None if copy.info.checksum else _etags.s3_etag(self._to, file["name"], copy.info)
        self.files[file["name"]] = {**_formats.identity(copy.info), "s3_etag": s3_etag}
        return Totals(1, copy.size, was_present)

    def _entries(self) -> Iterator[tuple[str, TextName, int]]:
        for names, checksums in _inventory.checksummed(self._frozen):
            for name, checksum in zip(names, checksums):
                yield *(located(name) if self._frozen._pins else ("", name)), checksum

    def _with_parts(self) -> Iterator[tuple[tuple[str, str], dict[TextName, int]]]:
        """The objects of which members or ranges are frozen. Only a manifest can name the parts of one object far apart."""
        entries = (entry for entry in self._entries() if not isinstance(entry[1], str))
        if self._frozen._pins is None:
            for place, group in groupby(entries, lambda entry: (entry[0], object_of(entry[1]))):
                yield place, {name: checksum for _, name, checksum in group}
            return
        parts = defaultdict[tuple[str, str], dict[TextName, int]](dict)
        for uri, name, checksum in entries:
            parts[uri, object_of(name)][name] = checksum
        yield from parts.items()

    def phases(self) -> Iterator[Iterator[Callable[[], Totals]]]:
        """An object can be in several phases, such as a file that is named whole and by ranges, but only once in each."""
        frozen = self._frozen
        if frozen._has_blocks:
            yield (partial(self._file, file) for file in {file["name"]: file for file in frozen._files}.values())
        if frozen.unit == "objects" or frozen._pins:
            yield (partial(self._whole, uri, name, checksum) for uri, name, checksum in self._entries() if isinstance(name, str))
        if frozen.unit != "objects":
            yield (partial(self._object, *place, partial(_objects.has_parts, parts)) for place, parts in self._with_parts())


def copy_object(frozen: SampleList, name: str, checksum: int, to: Rooted, new_name: str) -> None:
    """Copies the frozen version of one object within its cluster, and verifies it."""

    def check(version: Readable) -> bool:
        return _objects.checksum(version) == checksum

    _Copier(frozen, to, True)._copy(to, new_name, partial(_objects.find, frozen.bucket, name, check, frozen.uri), check)


def _results(tasks: Iterator[Callable[[], Totals]]) -> Iterator[Totals]:
    with Pool(_THREADS, thread_name_prefix="orlop-copy") as pool:
        running = deque[Future[Totals]]()
        for task in tasks:
            running.append(pool.submit(task))
            if len(running) > 4 * _THREADS:
                yield running.popleft().result()
        while running:
            yield running.popleft().result()


def _encoded(frozen: SampleList, to: Rooted, files: dict[str, File]) -> tuple[bytes, bytes]:
    end = START.size + START.unpack_from(frozen._map)[2]
    header = json.loads(frozen._map[START.size : end])
    header.update(bucket=to.whole.uri, root=to.root, identity=frozen._identity)
    if frozen._has_blocks:
        header["files"] = [{**file, **files[file["name"]]} for file in header["files"]]
        header["s3_etag"] = [file.pop("s3_etag") for file in header["files"]]
    return encode(max(COPY_FORMAT, START.unpack_from(frozen._map)[1]), header, memoryview(frozen._map)[end:])


def _earlier_copy(frozen: SampleList, home: Bucket, name: str) -> int | None:
    """The digest of the list that an earlier run has written. Any other object of that name is refused."""
    if name not in home:
        return None
    if is_frozen(home, name):
        (other := SampleList())._open(home, name, None)
        if isinstance(other.bucket, Rooted) and other._identity == frozen._identity:
            return int(other.digest)
    raise Exists(f"{home.uri}/{name} exists, and is not a copy of {frozen.uri}: choose another folder")


def copy(frozen: SampleList, where: str, table_only: bool, progress: Callable[[Totals], object], options: dict[str, Any]) -> tuple[Bucket, str]:
    """Returns the bucket and the name of the new list."""
    to, is_local = _destination(frozen, where, options)
    name = to.root + frozen._name.rpartition("/")[2]
    earlier = _earlier_copy(frozen, to.whole, name)
    if is_local and earlier is None and to.uri == frozen.bucket.uri:
        raise Invalid(f"{to.uri} has the original objects of {frozen.uri}, so a copy there would not stand alone: choose a folder in it")
    if table_only and frozen._pins:
        raise Invalid(f"{frozen.uri} was frozen with its objects, which a copy always includes: leave out --table-only (table_only)")
    if frozen.unit in ("rows", "lines") and not (frozen._pins or table_only or isinstance(frozen.bucket, Rooted)):
        _refuse_unpinned_manifest(frozen)
    copier, totals = _Copier(frozen, to, is_local), Totals()
    for tasks in copier.phases():
        for result in _results(tasks):
            progress(totals := Totals(*map(sum, zip(totals, result))))
    start, rest = _encoded(frozen, to, copier.files)
    if START.unpack(start)[3] != earlier:
        to.whole.put(name, start + rest, if_absent=earlier is None)
    return to.whole, name
