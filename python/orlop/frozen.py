"""Frozen data sets: a stored list of samples with their checksums (docs/format/frozen-set.md).

orlop.freeze("ais://data/train", "ais://data/train-v1.frozen")
orlop.torch.Samples("ais://data/train-v1.frozen")
"""

from __future__ import annotations

import fcntl
import json
import logging
import mmap
import os
import re
import struct
from array import array
from base64 import b64decode
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Any

from . import (
    _core,
    _csv,
    _engines,
    _folders,
    _formats,
    _indexing,
    _reuse,
    _streams,
    _succession,
    shards,
)
from .bucket import AHEAD_BYTES, Bucket, Entry, Name, _raw, locate
from .errors import Damaged, Denied, Error, Exists, Invalid, NotFound

SUFFIX = ".frozen"
BLOCK_UNITS = ("rows", "lines", "text", "tokens")
UNITS = ("objects", "members", "samples", *BLOCK_UNITS)

_PROBES = 8
_PARALLEL_BYTES = 8 << 20  # less is indexed faster than processes start
_SHARD_BYTES = 2 << 30  # each process holds a whole shard
_MOST_KEYS = 100_000_000  # of rows; every machine downloads them
_METHOD = 3  # how a new data set is shuffled and split; a stored one keeps its method
_MAGIC, _FORMAT = b"ORLOPSET", 1
_BLOCK_FORMATS = {1: 2, 2: 3, 3: 4}  # by method; with method 3, objects have that format too
_START = struct.Struct("<8sIIQ")  # magic, format, length of the header, XXH64 of all that follows


def listing(bucket: Bucket, prefix: str) -> Iterator[Entry]:
    """The objects that "ais://bucket/prefix" means as a data set.

    That is the folder `prefix` if there is one, else all names that begin with `prefix`. Folder markers and frozen data
    sets are not samples. Raises NotFound if nothing is left."""
    if prefix and not prefix.endswith("/") and bucket._has_prefix(prefix + "/"):
        prefix += "/"
    empty = True
    for e in bucket.list(prefix):
        if not e.name.endswith("/") and not is_frozen(bucket, e.name):
            empty = False
            yield e
    if empty and ("*" in prefix or shards.expand(prefix) != [prefix]):
        raise NotFound(
            f"{bucket.uri}/{prefix} has no samples: a pattern is accepted only by freeze() with a unit "
            'other than "objects"; freeze the shards, and read the frozen data set'
        )
    if empty:
        raise NotFound(f"{bucket.uri}/{prefix} has no samples: no object's name begins with it")


def is_frozen(bucket: Bucket, name: str) -> bool:
    if not name.endswith(SUFFIX):
        return False
    try:
        return bucket.info(name).size > 0 and bucket.get(name, length=len(_MAGIC)) == _MAGIC
    except NotFound:
        return False


class Frozen(Sequence[Name]):
    """A frozen data set, as the sequence of its samples' names.

    A name is an object, (shard, member), or (shard, key) for a WebDataset sample. The list is downloaded once per machine
    into ORLOP_CACHE (default: ~/.cache/orlop) and mapped into memory, where all ranks and workers share it.
    Rows, lines and tokens have no names; read them with `orlop.corpus.load()` or `orlop.torch.Samples`.

    `bucket` says where the samples are. By default that is the list's own bucket if it has them, as after a copy or a
    restore, and otherwise the bucket that was frozen."""

    def __init__(self, where: str, *, bucket: str | None = None, **options: Any) -> None:
        self._open(*locate(where, options), None, bucket)

    def _open(self, home: Bucket, name: str, digest: int | None, bucket: str | None = None) -> None:
        self._home, self._name = home, name
        self.uri = f"{home.uri}/{name}"
        with _cached(home, name, digest).open("rb") as f:
            self._map = mmap.mmap(f.fileno(), 0, access=mmap.ACCESS_READ)
        _, _, length, self.digest = _START.unpack_from(self._map)
        try:
            self._parse(length)
        except (KeyError, TypeError, ValueError) as e:
            raise Damaged(f"{self.uri} is not a valid frozen data set: {e}") from None
        if bucket is not None:
            self.bucket = Bucket(bucket, **home._options)
        elif self.bucket.uri != home.uri and (found := self._found_in(home)):
            if found == 1 or found > self._found_in(self.bucket):
                self.bucket = home

    def _with_options(self, options: dict[str, Any]) -> Frozen:
        other = Frozen.__new__(Frozen)
        other._open(locate(self._home, options)[0], self._name, self.digest, self.bucket.uri)
        return other

    def _found_in(self, bucket: Bucket) -> float:
        """The fraction of a few evenly spread samples that a bucket has unchanged."""
        n = len(self._files if self.unit in BLOCK_UNITS else self)
        probes = {(n - 1) * i // (_PROBES - 1) for i in range(_PROBES)}
        return sum(self._is_in(bucket, i) for i in probes) / len(probes)

    def _is_in(self, bucket: Bucket, i: int) -> bool:
        try:
            if self.unit in BLOCK_UNITS:
                return _formats.is_same(self._files[i], _streams.Version(bucket, self._files[i]["name"]))
            number = self.files(i)[0]
            name, checksum = self.file(i, number), self.checksums[number]
            name, member = name if isinstance(name, tuple) else (name, None)
            if bucket.info(name).checksum == f"{checksum:016x}":
                return True
            return bool(_core.xxh64(bucket.get(name, member=member)) == checksum)
        except (Denied, Invalid, NotFound):
            return False

    def _parse_blocks(self, header: dict[str, Any], at: int) -> None:
        self._samples, self._files = int(header["samples"]), list(header["files"])
        self._keys = memoryview(self._map)[at : at + 4 * header.get("keys", 0)].cast("I")
        at += 8 * -(-len(self._keys) // 2)
        self._blocks = memoryview(self._map)[at:].cast("q")
        width = len(_formats.Block._fields)
        if self._method > 1:
            end = len(self._blocks) // (width + 1) * width
            self._blocks, self._memory = self._blocks[:end], self._blocks[end:]
        if len(self._blocks) % width or sum(self._blocks[3::width]) != self._samples or len(self._keys) not in (0, self._samples):
            raise ValueError("its header does not match its tables")

    def _require_names(self) -> None:
        if self.unit in BLOCK_UNITS:
            raise Invalid(
                f"{self.uri} has {self.unit}, which are read in blocks: "
                "use orlop.corpus.load() or orlop.torch.Samples"
            )

    def _parse(self, length: int) -> None:
        at = _START.size + length
        header = json.loads(self._map[_START.size : at])
        self.unit: str = header["unit"]
        self._has_blocks = self.unit in BLOCK_UNITS
        self._method: int = header.get("method", 1)
        if self._method not in _BLOCK_FORMATS:
            raise ValueError(f"its method {self._method} requires a newer version of orlop")
        self._told: dict[str, Any] = header.get("table", {})
        self._tokenizer: int | None = header.get("tokenizer")
        self._moved: dict[str, str] = header.get("moved", {})
        self._identity: int = header.get("identity", self.digest)  # of the samples, whatever their signatures
        self._signatures = memoryview(self._map)[at : at + 8 * header.get("signatures", 0)].cast("Q")
        at += self._signatures.nbytes
        self.bucket = Bucket(header["bucket"], **self._home._options)
        if self.unit in BLOCK_UNITS:
            self._parse_blocks(header, at)
            return
        self._samples, files = int(header["samples"]), int(header["files"])
        self._prefix, self._shards = str(header["prefix"]), list(header["shards"])
        grouped = self.unit != "objects"
        columns: list[Any] = []
        for code, n in (
            ("Q", files + 1),
            ("Q", files),
            ("I", self._samples + 1 if grouped else 0),
            ("I", self._samples if grouped else 0),
        ):
            end = at + n * struct.calcsize(code)
            if not at <= end <= len(self._map):
                raise ValueError("its tables are longer than the file")
            columns.append(memoryview(self._map)[at:end].cast(code))  # type: ignore[call-overload]
            at = end
        self._starts, self.checksums, self._first_files, self._shard_of = columns
        self._names_at = at
        listed = self._first_files[-1] if grouped else self._samples
        if self.unit not in UNITS or listed != files or at + self._starts[-1] != len(self._map):
            raise ValueError("its header does not match its tables")

    def __getstate__(self) -> tuple[Bucket, str, int, str]:
        return self._home, self._name, self.digest, self.bucket.uri

    def __setstate__(self, state: tuple[Bucket, str, int, str]) -> None:
        self._open(*state)

    def __repr__(self) -> str:
        return f"<orlop.Frozen {self.uri}: {len(self)} {self.unit}>"

    def __len__(self) -> int:
        return self._samples

    def __getitem__(self, i: Any) -> Any:
        if isinstance(i, slice):
            return [self[k] for k in range(len(self))[i]]
        i = range(len(self))[i]
        name = self.file(i, self.files(i)[0])
        return (name[0], shards.split(name[1])[0]) if self.unit == "samples" else name

    def read(
        self, indexes: Iterable[int] | None = None, *, ahead_bytes: int = AHEAD_BYTES
    ) -> Iterator[Any]:
        """The samples with these numbers (default: all), in this order, read ahead. It does not require PyTorch.

        Each is a buffer with a `name`, or a dict of them for a WebDataset sample, with the data that was frozen.
        A sample whose frozen version no longer exists raises `Changed`."""
        from ._source import Bad, Source  # which imports this module

        every = range(len(self))
        wanted = iter(every) if indexes is None else (every[i] for i in indexes)
        how: dict[str, Any] = {"etl": None, "etl_args": None, "ahead_bytes": ahead_bytes}
        for sample in Source(self, None, {}).read(wanted, verify=True, skip_bad=False, **how):
            if isinstance(sample, Bad):
                raise sample.error
            yield sample

    def files(self, i: int) -> range:
        """The numbers of sample i's files, which also index `checksums`."""
        if self.unit == "objects":
            return range(i, i + 1)
        self._require_names()
        return range(self._first_files[i], self._first_files[i + 1])

    def file(self, i: int, number: int) -> Any:
        """The object, or (shard, member), of one of those numbers."""
        at, starts = self._names_at, self._starts
        name = self._map[at + starts[number] : at + starts[number + 1]].decode(
            "utf-8", "surrogateescape"
        )
        if self.unit == "objects":
            return self._prefix + name
        return self._shards[self._shard_of[i]], name


def _cached(bucket: Bucket, name: str, digest: int | None) -> Path:
    """The local copy of a frozen data set. One process downloads it while the others wait."""
    uri = f"{bucket.uri}/{name}"
    is_checked = digest is not None  # by the process that pickled it
    if digest is None:
        start = bucket.get(name, length=_START.size) if bucket.info(name).size else b""
        if len(start) < _START.size or not start.startswith(_MAGIC):
            raise Invalid(f"{uri} is not a frozen data set")
        _, number, _, digest = _START.unpack(start)
        if number not in (_FORMAT, *_BLOCK_FORMATS.values()):
            raise Invalid(f"{uri} has format {number}, which requires a newer version of orlop")
    folder = _engines.cache_folder()
    path = folder / f"{digest:016x}{SUFFIX}"
    try:
        if path.exists() if is_checked else _is_whole(path, digest):
            return path
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        with open(f"{path}.lock", "wb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not _is_whole(path, digest):
                _download(bucket, name, digest, path)
    except Error:
        raise
    except OSError as e:
        # Not a NotFound, which programs take for "no such data set".
        raise Error(
            f"cannot cache {uri} in {folder}: {e.strerror}; set ORLOP_CACHE to a writable directory"
        ) from e
    return path


def _is_whole(path: Path, digest: int) -> bool:
    if not path.is_file() or path.stat().st_size <= _START.size:
        return False
    with path.open("rb") as f:
        data = mmap.mmap(f.fileno(), 0, access=mmap.ACCESS_READ)
    return _START.unpack_from(data)[3] == _core.xxh64(memoryview(data)[_START.size :]) == digest


def _download(bucket: Bucket, name: str, digest: int, path: Path) -> None:
    part = Path(f"{path}.{os.getpid()}.{os.uname().nodename}")  # locks may not reach other hosts
    version = _streams.Version(bucket, name)
    try:
        with part.open("w+b") as f:
            for at in range(0, version.size, _streams.PART):
                f.write(version.read(at, at + _streams.PART))
            f.flush()
            os.fsync(f.fileno())
        if not _is_whole(part, digest):
            raise Damaged(f"{bucket.uri}/{name} is damaged, or was replaced after it was opened")
        part.rename(path)
    finally:
        part.unlink(missing_ok=True)


class _Builder:
    def __init__(self, bucket: Bucket, unit: str, prefix: str, method: int) -> None:
        self.bucket, self.unit, self.prefix, self._method = bucket, unit, prefix, method
        self.signatures, self.moved = array("Q"), dict[str, str]()
        self.names, self.starts, self.checksums = bytearray(), array("Q", [0]), array("Q")
        self.first_files, self.shard_of = array("I"), array("I")
        self.shards: list[str] = []

    def __len__(self) -> int:
        return len(self.checksums if self.unit == "objects" else self.shard_of)

    def _add_file(self, name: str, checksum: int) -> None:
        self.names += _raw(name)
        self.starts.append(len(self.names))
        self.checksums.append(checksum)

    def files(self) -> Iterator[tuple[bytes, int]]:
        return _succession.named(self.prefix, self.names, 0, self.starts, self.checksums)

    def moved_since(self, earlier: Frozen) -> dict[str, str]:
        return _succession.of_names(earlier, self.files)

    def add_objects(self, objects: list[tuple[str, int, int]]) -> None:
        for name, checksum, signature in objects:
            self._add_file(name[len(self.prefix) :], checksum)
            if signature:
                self.signatures.extend((signature, checksum))

    def add_shard(self, name: str, groups: list[list[tuple[str, int]]]) -> None:
        for group in groups:
            self.first_files.append(len(self.checksums))
            self.shard_of.append(len(self.shards))
            for path, checksum in group:
                self._add_file(path, checksum)
        self.shards.append(name)

    def encode(self) -> tuple[bytes, bytes]:
        header = {
            "bucket": self.bucket.uri,
            "unit": self.unit,
            "prefix": self.prefix,
            "shards": self.shards,
            "samples": len(self),
            "files": len(self.checksums),
        }
        ends = array("I", [len(self.checksums)] if self.unit != "objects" else [])
        tables = self.starts, self.checksums, self.first_files, ends, self.shard_of
        start, rest = _encode(_FORMAT, header, *tables, self.names)
        if self._method < 3:
            return start, rest
        header.update(method=self._method, identity=_START.unpack(start)[3], signatures=len(self.signatures))
        header.update({"moved": self.moved} if self.moved else {})
        return _encode(_BLOCK_FORMATS[self._method], header, self.signatures, *tables, self.names)


class _BlockBuilder:
    def __init__(self, bucket: Bucket, unit: str, method: int, **more: Any) -> None:
        self.bucket, self._unit, self._method, self._more = bucket, unit, method, more
        self.signatures, self.moved, self._keys = array("Q"), dict[str, str](), array("I")
        self._files: list[_formats.File] = []
        self._blocks, self._memory, self._samples = array("q"), array("q"), 0

    def __len__(self) -> int:
        return self._samples

    def add(self, file: _formats.File, blocks: Iterable[tuple[Sequence[int], int]], keys: bytes = b"") -> None:
        for (_, start, stop, rows, chunk_rows), memory in blocks:
            if rows:
                self._blocks.extend((len(self._files), start, stop, rows, chunk_rows))
                self._memory.append(memory)
                self._samples += rows
        self._files.append(file)
        self._keys.frombytes(keys)
        if len(self._keys) != self._samples or self._samples > _MOST_KEYS:  # All rows have keys, or none.
            del self._keys[:]

    def moved_since(self, earlier: Frozen) -> dict[str, str]:
        if "tokenizer" in self._more:
            return _succession.of_arrays(earlier, self._files)
        return {**_succession.of_size(earlier, self), **_succession.of_files(earlier, self)}

    def encode(self) -> tuple[bytes, bytes]:
        header = {"bucket": self.bucket.uri, "unit": self._unit, "samples": len(self), "files": self._files}
        if self._method == 1:
            return _encode(_BLOCK_FORMATS[1], header, self._blocks)
        more = {**self._more, "signatures": len(self.signatures), "keys": len(self._keys), "moved": self.moved}
        header.update(method=self._method, **{key: value for key, value in more.items() if value})
        tables = self.signatures, self._keys, bytes(len(self._keys) % 2 * 4), self._blocks, self._memory
        return _encode(_BLOCK_FORMATS[self._method], header, *tables)


def _encode(number: int, header: dict[str, Any], *tables: Any) -> tuple[bytes, bytes]:
    """The first bytes of the file, and the rest."""
    text = json.dumps(header).encode()
    text += b" " * (-len(text) % 8)
    rest = b"".join([text, *tables])
    return _START.pack(_MAGIC, number, len(text), _core.xxh64(rest)), rest


def _matching(bucket: Bucket, pattern: str) -> list[str]:
    """`*` matches within one folder, and `**/` matches any number of folders. A final `*` matches everything, as in a listing."""
    expression = re.compile(re.escape(pattern).replace(r"\*\*/", "(?:.*/)?").replace(r"\*", "[^/]*"))
    matches = expression.match if pattern.endswith("*") else expression.fullmatch
    names = filter(matches, bucket.names(pattern.partition("*")[0]))
    if found := [name for name in names if not name.endswith("/") and not is_frozen(bucket, name)]:
        return found
    raise NotFound(f"no object matches {bucket.uri}/{pattern}")


def _shards(bucket: Bucket, prefix: str, unit: str, earlier: set[str], is_delimited: bool) -> list[str]:
    names = shards.expand(prefix)
    if prefix.endswith("*") or ("*" in prefix and not bucket._has_prefix(names[0])):
        names = sorted({name for pattern in names for name in _matching(bucket, pattern)})
    elif names != [prefix]:
        return names
    else:
        names = [e.name for e in listing(bucket, prefix)]
    if unit in BLOCK_UNITS and prefix in names:
        return [prefix]
    return _folders.data_files(bucket.uri, prefix, names, unit, earlier, is_delimited)


def _destination(to: str, replace: bool, options: dict[str, Any]) -> tuple[Bucket, str]:
    home, name = locate(to, options)
    if not name.endswith(SUFFIX):
        raise Invalid(f"{to}: the name of a frozen data set must end in {SUFFIX}")
    if not replace and name in home:
        raise Exists(f"{to} exists; choose another name, or replace it explicitly")
    return home, name


def _store(builder: _Builder | _BlockBuilder, home: Bucket, name: str, earlier: Frozen | None) -> Frozen:
    if earlier is not None and earlier._method > 2:
        # The reasons are inherited, so that a program that starts again does not lose them.
        builder.moved = {**builder.moved_since(earlier), **earlier._moved}
    pieces = builder.encode()
    _streams.upload(home, name, lambda file: [file.write(p) for p in pieces])
    return Frozen(f"{home.uri}/{name}", bucket=builder.bucket.uri, **home._options)


def _previous(previous: str | Frozen | None, home: Bucket, name: str, unit: str, advice: str | None) -> Frozen | None:
    """The data set that a new one succeeds: the given one, or else the one that it replaces.

    With `advice`, replacing a data set of another unit is refused: its splits and frozen versions would be lost."""
    replaced = None
    if is_frozen(home, name):
        with suppress(Damaged, Invalid):
            replaced = Frozen(f"{home.uri}/{name}", bucket=home.uri, **home._options)
    if replaced is not None and replaced.unit != unit:
        if advice:
            raise Invalid(f'{replaced.uri} has the unit "{replaced.unit}", and would be replaced by {unit}: {advice}')
        replaced = None
    if previous is None:
        return replaced
    earlier = previous if isinstance(previous, Frozen) else Frozen(previous, **home._options)
    if earlier.unit != unit:
        raise Invalid(f"`previous` must have the unit {unit}, but {earlier.uri} has {earlier.unit}")
    return earlier


def _engine_for(tasks: list[list[Any]], unit: str) -> int | None:
    if sum(task[1] for task in tasks) < _PARALLEL_BYTES:
        return 1
    return None if unit in BLOCK_UNITS else max(min(_engines.cores(), _SHARD_BYTES // max(task[1] for task in tasks)), 1)


def _add_files(builder: _BlockBuilder, results: Iterator[Any], report: Callable[[int], object]) -> None:
    reported = set()
    for result in _csv.check_headers(builder.bucket.uri, results):
        builder.add(result["file"], result["blocks"], b64decode(result.get("keys", "")))
        for note in result["notes"]:
            if note not in reported:
                logging.getLogger("orlop").warning("%s, %r: %s", builder.bucket.uri, result["file"]["name"], note)
                reported.add(note)
        report(len(builder))


def _check_tables(where: str, names: list[str], told: _csv.Told) -> bool:
    """Whether the files are CSV."""
    kinds = {bool(_csv.kind_of(name) or (told.delimiter and not name.lower().endswith(".parquet"))) for name in names}
    if len(kinds) > 1:
        raise Invalid(f"{where} has CSV and other files: choose the tables with a pattern such as *.parquet or *.csv")
    if True not in kinds and (given := list(told.given())):
        raise Invalid(f"{given[0]} requires CSV or TSV files, and {where} has none; files with other names require `delimiter`")
    return True in kinds


def freeze(
    where: str,
    to: str,
    *,
    unit: str | None = None,
    dtype: str | None = None,
    header: bool | Sequence[str] | None = None,
    delimiter: str | None = None,
    quoting: str | None = None,
    types: Mapping[str, Any] | None = None,
    replace: bool = False,
    previous: str | Frozen | None = None,
    engine: Any = None,
    progress: Callable[[int], object] | None = None,
    **options: Any,
) -> Frozen:
    """Stores the list of the samples in `where`, with their checksums, as the object `to`, whose name ends in ".frozen".

    `where` is a bucket or a folder. `unit` says what a sample is: each of the "objects" (default); each of the "members" of
    the shards; WebDataset's "samples", the members of a shard that differ only in their extension; the "rows" of Parquet, CSV or TSV
    files; the "lines" of JSON Lines files; the lines of plain "text";
    or "tokens" in .npy, Megatron or raw files. Raw files require a `dtype` such as "uint16".
    Except for objects, `where` may be a pattern such as "ais://data/train-{000..127}.tar" or "ais://data/**/*.jsonl".
    Of Parquet and tokens, only footers and headers are read.

    Four arguments describe CSV, and are detected if they are not given. `header` says whether the first row has the column
    names, or it is the names for files without such a row. With a `delimiter`, files may have any name. `quoting` is "double",
    "backslash" or "none". `types` gives columns the type str, int, float, bool or "date", as in `{"id": str}`.

    Files that are unchanged since the data set `previous` are not read again, and its method of shuffling and splitting is
    kept. So are its arguments for CSV, unless they are given. With `replace`, `previous` defaults to the data set that is replaced.

    `engine` is a number of local processes, "local" for all cores, "ray", "dask" or a Dask Client. By default, files are
    indexed on all cores, and objects are listed in this process. A repeated call skips the files that are finished.
    `progress` is called with the number of samples so far. The `options` are those of `Bucket`."""
    unit, advice = ("objects", "pass `unit` (--unit)") if unit is None else (unit, None)
    if dtype is not None and unit != "tokens":
        raise Invalid('dtype requires the unit "tokens"')
    if unit not in UNITS:
        raise Invalid(f"unit must be one of {', '.join(UNITS)}, not {unit!r}")
    _engines.check(engine)
    told = _csv.told(header, delimiter, quoting, types)
    if unit != "rows" and (given := list(told.given())):
        raise Invalid(f'{given[0]} requires CSV or TSV files and the unit "rows"')
    (bucket, prefix), (home, name) = locate(where, options), _destination(to, replace, options)
    report = progress or _engines.log_progress(f"freeze: %d {'lines' if unit == 'text' else unit} so far")
    # A program that freezes at each start keeps its order and its splits.
    earlier = _previous(previous, home, name, unit, advice)
    method = _METHOD if earlier is None else earlier._method
    builder: _Builder | _BlockBuilder
    if unit == "objects":
        builder, objects = _Builder(bucket, unit, prefix, method), _reuse.objects(earlier, listing(bucket, prefix))
        pages = iter(lambda: list(islice(objects, 1000)), [])
        for page in _engines.run(partial(_indexing.checksums, bucket), pages, engine or 1):
            builder.add_objects(page)
            report(len(builder))
        return _succession.warn_of_method(earlier, _store(builder, home, name, earlier))

    listed = {file["name"] for file in earlier._files} if earlier is not None and unit in BLOCK_UNITS else set()
    if earlier is not None:
        told = _reuse.told_again(earlier, bucket, prefix, told, keeps_types=types is None)
    names = _shards(bucket, prefix, unit, listed, told.delimiter is not None)
    if unit == "rows" and _check_tables(where, names, told) and method == 1:
        method = _METHOD  # Format 2 has no CSV.
    with ThreadPoolExecutor(_streams.PARALLEL) as pool:
        infos = dict(zip(names, pool.map(bucket.info, names)))
    files = [{"name": name, **_formats.identity(infos[name])} for name in names]
    known = _reuse.Index(earlier, bucket, told, dtype)
    tasks = [_indexing.task_of(file["name"], infos[file["name"]]) for file in files if not known.has(file)]
    engine, target = engine or _engine_for(tasks, unit), _formats.block_bytes(sum(file["size"] for file in files))
    journal = _engines.Journal(bucket.uri, to, unit, method, target, str(dtype), told)
    if unit in BLOCK_UNITS:
        builder = _BlockBuilder(bucket, unit, method, table=told.given() if method > 2 else None)
        found = _indexing.Reporter(lambda samples: report(len(builder) + samples))
        results = journal.run(_indexing.Indexer(bucket, unit, method, target, dtype, told, found), tasks, engine)
        _add_files(builder, known.merged(files, results), report)
        columns = dict.fromkeys(column for file in builder._files for column in file.get("columns", ()))
        if unknown := [column for column in told.types or () if column not in columns]:
            raise Invalid(f"`types` has the column {unknown[0]!r}, but the columns of {where} are {list(columns)}")
    else:
        builder, results = _Builder(bucket, unit, "", method), journal.run(partial(_indexing.shard, bucket, unit), tasks, engine)
        for i, groups in enumerate(known.merged(files, results)):
            builder.add_shard(names[i], groups)
            builder.signatures.append(_formats.signature(bucket, files[i]))
            report(len(builder))
    if len(builder) == 0:
        hint = ": a table must be Parquet, be named *.csv or *.tsv, or have a `delimiter`" if unit == "rows" and not names else ""
        raise NotFound(f"the shards of {where} have no {unit}{hint}")
    stored = _store(builder, home, name, earlier)
    journal.remove()
    return _succession.warn_of_method(earlier, stored)
