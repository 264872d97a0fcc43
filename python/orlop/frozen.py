"""Frozen data sets: a stored list of samples with their checksums (docs/format/frozen-set.md).

orlop.freeze("ais://data/train", "ais://data/train-v1.frozen")
orlop.torch.Samples("ais://data/train-v1.frozen")
"""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import chain, islice
from typing import Any

from . import shards
from ._changes import _copying, _succession
from ._client import _etags, _streams
from ._client._limits import Pool
from ._client._printable import log
from ._sets import _engines, _indexing, _listing, _reuse, _templates, _versions
from ._sets._builders import BlockBuilder, Builder
from ._sets._frozen_file import BLOCK_UNITS as BLOCK_UNITS
from ._sets._frozen_file import SUFFIX as SUFFIX
from ._sets._frozen_file import TABLE_UNITS
from ._sets._frozen_file import UNITS as UNITS
from ._sets._frozen_file import is_frozen as is_frozen
from ._sets._listing import listing as listing
from ._sets._sample_list import SampleList
from ._sets._source import Bad, Source
from ._sets._templates import ObjectsArgument
from ._tables import _aliases, _csv, _floats, _formats
from .bucket import AHEAD_BYTES, Bucket, Info, Name, locate
from .errors import Damaged, Exists, Invalid, NotFound

_PARALLEL_BYTES = 8 << 20  # less is indexed faster than processes start
_SHARD_BYTES = 2 << 30  # each process holds a whole shard
_METHOD = 5  # how a new data set is parsed, shuffled and split; a stored one keeps its method


class Frozen(SampleList):
    """A frozen data set, as the sequence of its samples' names.

    A name is an object, (shard, member), or (shard, key) for a WebDataset sample. The list is downloaded once per machine
    into ORLOP_CACHE (default: ~/.cache/orlop) and mapped into memory, where all ranks and workers share it.
    Rows, lines and tokens have no names; read them with `orlop.corpus.load()` or `orlop.torch.Samples`.

    `bucket` says where the samples are. By default that is the list's own bucket if it has them, as after a copy or a
    restore, and otherwise the bucket that was frozen. With `accept_fingerprints`, a table's or token array's file that no
    checksum or ETag identifies is read if its size and three ranges of 4 KiB are equal. Pass it only for a copy that you trust.

    `files(i)` gives the numbers of sample i's files, which also index `checksums`. `file(i, number)` gives the object, or
    (shard, member), of one of those numbers."""

    def __init__(self, where: str, *, bucket: str | None = None, accept_fingerprints: bool = False, **options: Any) -> None:
        self._open(*locate(where, options), None, bucket, accept_fingerprints)

    def read(
        self, indexes: Iterable[int] | None = None, *, ahead_bytes: int = AHEAD_BYTES
    ) -> Iterator[Any]:
        """The samples with these numbers (default: all), in this order, read ahead. It does not require PyTorch.

        Each is a buffer with a `name`, or a dict of them for a WebDataset sample, with the data that was frozen.
        A sample whose frozen version no longer exists raises `Changed`."""
        every = range(len(self))
        wanted = iter(every) if indexes is None else (every[i] for i in indexes)
        how: dict[str, Any] = {"etl": None, "etl_args": None, "ahead_bytes": ahead_bytes}
        for sample in Source(self, None, {}).read(wanted, verify=True, skip_bad=False, **how):
            if isinstance(sample, Bad):
                raise sample.error
            yield sample

    def copy(
        self, to: str, *, table_only: bool = False, progress: Callable[[_copying.Totals], object] | None = None, **options: Any
    ) -> Frozen:
        """Copies the data set, with the frozen version of each object, into the folder `to`, and returns the copy.

        The copy does not depend on the original. It has the same names, order and splits, and a job resumes on it from a
        position of the original. Each object is verified, and the list is stored last. A repeated call sends only what is
        missing. It raises Exists instead of overwriting other data, and Changed if a frozen version no longer exists.

        A table whose rows seem to name objects, but that was frozen without `objects`, requires `table_only`.
        `progress` is called with a named tuple of the `objects` and `bytes` so far, and of the objects that were already `present`.
        The `options` are those of `Bucket`, for the destination. Another `endpoint` does not get this data set's options.
        If the environment has a token, it requires its own `token` or `token_file`."""
        log = _engines.log_progress("copy: %d objects so far")
        home, name = _copying.copy(self, to, table_only, progress or (lambda totals: log(totals.objects)), options)
        return Frozen(f"{home.uri}/{name}", **home._options)

    def missing(self) -> Iterator[Name | tuple[str, int, int]]:
        """The objects that a manifest's rows named, but that did not exist when it was frozen with `objects`."""
        if self._pins is None:
            raise Invalid(f"{self.uri} was frozen without `objects`, so it has no list of missing objects")
        return map(self._pins.name, chain.from_iterable(self._pages(self._pins.missing)))


def _source_of(where: str | Bucket | SampleList, names: Sequence[Name] | None, options: dict[str, Any]) -> Source:
    """Opens `where` first if it is the URI of a frozen data set."""
    if isinstance(where, str) and where.endswith(SUFFIX) and is_frozen(*locate(where, options)):
        return Source(Frozen(where, **options), names, {})
    return Source(where, names, options)


def _new_method(unit: str) -> int:
    """Method 4 concerns only tables, and method 5 only CSV. The method is part of the identity to which saved positions
    refer, so the other data sets keep the lowest method that gives the same samples."""
    return min(_METHOD, 4 if unit in TABLE_UNITS else 3)


def _destination(to: str, replace: bool, options: dict[str, Any]) -> tuple[Bucket, str]:
    home, name = locate(to, options)
    if not name.endswith(SUFFIX):
        raise Invalid(f"{to}: the name of a frozen data set must end in {SUFFIX}")
    if not replace and name in home:
        raise Exists(f"{to} exists; choose another name, or replace it with replace=True (--replace)")
    return home, name


def _store(
    builder: Builder | BlockBuilder, home: Bucket, name: str, earlier: Frozen | None, forms: Mapping[str, _templates.Form] | None = None
) -> Frozen:
    if earlier is not None and earlier._method > 2:
        new = SampleList._unstored(home, name, *builder.encode())
        builder.moved, builder.history = _succession.since(earlier, new, forms or {})
        if isinstance(builder, BlockBuilder):
            builder.replace_keys(new._keys)
        del new  # The keys can take 400 MB.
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


def _add_files(builder: BlockBuilder, results: Iterator[Any], report: Callable[[int], object]) -> None:
    reported = set()
    for result in _csv.check_headers(builder.bucket.uri, results):
        builder.add(result["file"], result["blocks"], b64decode(result.get("keys", "")), result["floats"])
        for note in result["notes"]:
            if note not in reported:
                log.warning("%s, %r: %s", builder.bucket.uri, result["file"]["name"], note)
                reported.add(note)
        report(len(builder))
    if builder.floats.is_incomplete and _floats.TOO_MANY not in reported:
        log.warning("%s: %s", builder.bucket.uri, _floats.TOO_MANY)


def _record_s3_etags(builder: BlockBuilder, infos: Mapping[str, Info]) -> None:
    """A file that S3 uploaded in parts has no checksum, so only that ETag identifies its copies."""

    def record(file: _formats.File) -> None:
        info = infos[file["name"]]
        file["s3_etag"] = _etags.s3_etag(builder.bucket, file["name"], info) if info.etag == file["etag"] else ""

    with Pool(4) as pool:
        list(pool.map(record, [file for file in builder._files if not file["checksum"]]))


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
    decimal: str | None = None,
    encoding: str | None = None,
    objects: ObjectsArgument = None,
    dot: str | None = None,
    allow_missing_end: bool = False,
    all_files: bool = False,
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
    `where` may be a pattern such as "ais://data/train-{000..127}.tar" or "ais://data/**/*.jpg".
    It is refused if it has both training and evaluation data, such as train/ beside val/, or a table or shard beside its compressed
    copy. The error names a pattern for the training data, and `all_files` overrides the refusal.
    Of Parquet and tokens, only footers and headers are read, except for Parquet files that replace those of `previous`.
    The data is not copied (see `Frozen.copy()`), so a warning says if its bucket keeps no versions.

    `dot` says whether the key of one of the "samples" ends at the "first" or the "last" dot of a member's name. The default is
    the first, but names such as cat.7.jpg and cat.8.jpg are then refused. A TAR that is unfinished, or has members behind its end
    marker, is refused. `allow_missing_end` accepts a TAR whose writer has omitted the end marker.

    Four arguments describe CSV, and are detected if they are not given. `header` says whether the first row has the column
    names, or it is the names for files without such a row. With a `delimiter`, files may have any name. `quoting` is "double",
    "backslash" or "none". `types` gives columns the type str, int, float, bool or "date", as in `{"id": str}`.
    With `decimal=","`, the numbers of CSV have decimal commas. That is never detected, because 1,234 has two meanings.
    A column of such numbers is refused without `decimal` or `types`.

    CSV, JSON Lines and text are UTF-8, or what their byte order mark says, or else what `encoding` names, such as "cp1252".

    `objects` also freezes the objects that a table's rows name. It has the forms of `orlop.corpus.load()`, which then uses
    it by default. The checksums of these objects are stored. A warning and `Frozen.missing()` name those that do not exist.

    Files that are unchanged since the data set `previous` are not read again, and its method of shuffling and splitting is
    kept. So are its `objects`, `dot`, `encoding` and arguments for CSV, unless they are given; `objects=False` freezes only the table.
    An object that has moved since then keeps its side in a split, if no other object has the same data. So does an edited row of
    JSON Lines or CSV, if a column is unique and the earlier file is still readable.
    With `replace`, `previous` defaults to the data set that is replaced.

    `engine` is a number of local processes, "local" for all cores, "ray", "dask" or a Dask Client. By default, files are
    indexed on all cores, and objects are listed in this process. A repeated call skips the files that are finished.
    `progress` is called with the number of samples so far. The `options` are those of `Bucket`."""
    if not isinstance(where, (str, Bucket)):
        raise Invalid(
            f"freeze() requires the URI of stored files, not a {type(where).__name__}. To keep a subset, store its rows or a manifest of its "
            'objects, and freeze that: see "Derive a data set" in docs/train/data-sets.md'
        )
    unit, advice = ("objects", "pass `unit` (--unit)") if unit is None else (unit, None)
    if dtype is not None and unit != "tokens":
        raise Invalid('dtype requires the unit "tokens"')
    if unit not in UNITS:
        raise Invalid(f"unit must be one of {', '.join(UNITS)}, not {unit!r}")
    if objects not in (None, False) and unit not in TABLE_UNITS:
        raise Invalid('`objects` requires a table: pass the unit "rows" for CSV, TSV and Parquet, or "lines" for JSON Lines')
    shards._check_dot(dot)
    if dot is not None and unit != "samples":
        raise Invalid('dot requires the unit "samples"')
    if allow_missing_end and unit not in ("members", "samples"):
        raise Invalid('allow_missing_end requires the unit "members" or "samples"')
    _engines.check(engine)
    told = _csv.told(header, delimiter, quoting, types, decimal, encoding)
    if encoding is not None and unit not in TABLE_UNITS:
        raise Invalid('encoding requires CSV, JSON Lines or text, and the unit "rows", "lines" or "text"')
    if unit != "rows" and (given := [key for key in told.given() if key != "encoding"]):
        raise Invalid(f'{given[0]} requires CSV or TSV files and the unit "rows"')
    (bucket, prefix), (home, name) = locate(where, options), _destination(to, replace, options)
    report = progress or _engines.log_progress(f"freeze: %d {'lines' if unit == 'text' else unit} so far")
    # A program that freezes at each start keeps its order and its splits.
    earlier = _previous(previous, home, name, unit, advice)
    if previous is None and earlier is not None and earlier._frozen_in.uri == bucket.uri:
        earlier.bucket = bucket  # The list may be stored in another bucket than its data.
    method = _new_method(unit) if earlier is None else earlier._method
    forms = _templates.forms_of(objects, earlier)
    builder: Builder | BlockBuilder
    if unit == "objects":
        prefix, entries = _listing.objects(bucket, prefix, all_files)
        builder, samples = Builder(bucket, unit, prefix, method), _reuse.objects(earlier, entries)
        pages = iter(lambda: list(islice(samples, 1000)), [])
        for page in _engines.run(partial(_indexing.checksums, bucket), pages, engine or 1):
            builder.add_objects(page)
            report(len(builder))
        _succession.warn_of_method(earlier, stored := _store(builder, home, name, earlier))
        _versions.warn_if_not_kept(bucket, prefix, to)
        return stored

    listed = {file["name"] for file in earlier._files} if earlier is not None and unit in BLOCK_UNITS else set()
    if earlier is not None:
        told = _reuse.told_again(earlier, bucket, prefix, told, keeps_types=types is None)
        dot = dot or earlier._dot
    names = _listing.files(bucket, prefix, unit, listed, told.delimiter is not None, all_files)
    if arrow := [file for file in names if file.lower().endswith(".arrow")]:
        raise Invalid(
            f"{bucket.uri}/{arrow[0]} is an Arrow IPC file, as save_to_disk() of Hugging Face datasets writes them, and cannot be read as "
            f'{unit}: store the data set with to_parquet() and freeze that with the unit "rows", or choose other files with a pattern'
        )
    if unit == "rows" and _check_tables(where, names, told):
        if method == 1:
            method = 3  # Format 2 has no CSV, and method 4 would split a manifest differently.
        elif earlier is None:
            method = _METHOD
    with Pool(4) as pool:
        infos = dict(zip(names, pool.map(bucket.info, names)))
    files = [{"name": name, **_formats.identity(infos[name])} for name in names]
    shard_signature = partial(_formats.shard_signature, bucket, dot=dot, allow_missing_end=allow_missing_end)
    known = _reuse.Index(earlier, bucket, told, dtype, shard_signature)
    tasks = [_indexing.task_of(file["name"], infos[file["name"]]) for file in files if not known.has(file)]
    engine, target = engine or _engine_for(tasks, unit), _formats.block_bytes(sum(file["size"] for file in files))
    journal = _engines.Journal(bucket.uri, to, unit, method, target, str(dtype), told, dot, allow_missing_end)
    if unit in BLOCK_UNITS:
        builder = BlockBuilder(bucket, unit, method, table=told.given() if method > 2 else None)
        found = _indexing.Reporter(lambda samples: report(len(builder) + samples))
        indexer = _indexing.Indexer(bucket, unit, method, target, dtype, told, found)
        results = journal.run(indexer, tasks, engine, lambda result: "floats" in result)  # unlike the results of 0.6.0
        _add_files(builder, known.merged(files, results), report)
        _record_s3_etags(builder, infos)
        columns = dict.fromkeys(column for file in builder._files for column in _aliases.accepted(file))
        if unknown := [column for column in told.types or () if column not in columns]:
            raise Invalid(f"`types` has the column {unknown[0]!r}, but the columns of {where} are {list(columns)}")
        if forms and len(builder):
            from ._changes._pinning import pin  # which requires NumPy

            builder.pins = pin(SampleList._unstored(home, name, *builder.encode()), forms)
    else:
        builder, checked = Builder(bucket, unit, "", method, dot), shards._Names(dot)
        results = journal.run(partial(_indexing.shard, bucket, unit, dot, allow_missing_end), tasks, engine)
        for i, groups in enumerate(known.merged(files, results)):
            if unit == "samples":
                checked.check(f"{bucket.uri}/{names[i]}", [path for group in groups for path, _ in group])
            builder.add_shard(names[i], groups)
            builder.signatures.append(shard_signature(files[i]))
            report(len(builder))
        if duplicates := builder.duplicates():
            log.warning("%s: %s. All of them are read, and split() keeps equal keys together", where, duplicates)
    if len(builder) == 0:
        hint = ": a table must be Parquet, be named *.csv or *.tsv, or have a `delimiter`" if unit == "rows" and not names else ""
        raise NotFound(f"the shards of {where} have no {unit}{hint}")
    stored = _store(builder, home, name, earlier, forms)
    journal.remove()
    _succession.warn_of_method(earlier, stored)
    _versions.warn_if_not_kept(bucket, prefix, to)
    return stored
