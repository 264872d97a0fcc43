"""Corpora whose samples are stored: all or some of the samples of a frozen data set or folder.

An epoch shuffles all samples within each group of blocks (_layouts.py). Blocks that are too large for that are streamed:
the epoch then shuffles the blocks, and the rows within each chunk of a block (_formats.py).
"""

from __future__ import annotations

import copy
from abc import abstractmethod
from bisect import bisect_left
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cached_property, lru_cache, partial
from itertools import accumulate, chain, groupby, islice, repeat, starmap
from typing import Any, NamedTuple

import numpy

from .. import _core
from .._client._limits import Pool
from .._client._printable import log
from .._sets import _renames, _sides, _versions
from .._sets._sample_list import SampleList
from .._sets._source import Source
from .._tables import _aliases, _csv, _floats, _folders, _formats
from .._tables._formats import Block
from ..errors import Invalid
from . import _keys, _splitting
from ._access import Access
from ._layouts import GOOD_BLOCKS, Groups, Layout, budget_for, count_groups, permutation
from ._orders import BLOCKS_AHEAD, Reader, Sequential, digest_of
from ._shares import in_proportion
from ._splitting import ByKey, ByPlace

SHUFFLE_BYTES = 256 << 20
_OPEN_FILES = 256  # with whole footers
_OPEN_BYTES = 16 << 20
_OPEN_FILE_BYTES = 1024
_OBJECTS_PER_BLOCK = 64
_ROW_OVERHEAD = 48  # of the arrays that shuffle a group
_BLOCKS_PER_LOAD = 4
_AHEAD_BYTES = 16 << 20  # of the decoded blocks that an unshuffled read holds; `ahead_bytes` can lower it
_UNREAD_SHARE = 0.001
_STRATA = range(64, 1025)
_STRATA_BYTES = 4 << 30  # reading a small part of a split decodes about one block of each stratum


class Drawn(NamedTuple):
    """Random rows of a block. They are computed when the block is read, because a split divides many large blocks."""

    among: Any  # an array of rows, a Drawn, or None for all rows
    size: int
    seed: int | None
    start: int
    stop: int


def _rows_of(chosen: Any, block: int) -> Any:
    if isinstance(chosen, (ByKey, ByPlace)):
        return chosen.rows(block)
    if not isinstance(chosen, Drawn):
        return chosen
    indexes = numpy.sort(permutation(chosen.size, chosen.seed, -1, block, chosen.size)[chosen.start : chosen.stop])
    return indexes if chosen.among is None else _rows_of(chosen.among, block)[indexes]


class Chunk(NamedTuple):
    block: int
    number: int
    rows: Any  # those to read, in their order, counted from the start of the chunk


class Draw(NamedTuple):
    """Samples of a group: `order` has indexes into the rows of all chunks."""

    chunks: list[Chunk]
    order: Any

    def owners_and_rows(self) -> tuple[Any, Any]:
        """For each sample, the index of its chunk and its row in that chunk."""
        owners = numpy.arange(len(self.chunks), dtype=numpy.min_scalar_type(len(self.chunks)))
        rows = [chunk.rows for chunk in self.chunks]
        return owners.repeat(list(map(len, rows)))[self.order], numpy.concatenate(rows, dtype="int32")[self.order]


class Selection(Sequential):
    """Samples in blocks. A subset or a split has only some blocks, or some rows of a block."""

    options: dict[str, Any]  # of the connection
    splits = 0  # that have led to these samples; each draws independently

    def __init__(self, table: Any, digest: int) -> None:
        self._table = table  # a row for each Block
        self._select(table[:, 3], {}, digest)

    def _select(self, sizes: Any, rows: dict[int, Any], digest: int) -> None:
        self.sizes, self._rows, self.size, self.digest = sizes, rows, int(sizes.sum()), digest
        self.identity = digest  # of the samples; `digest` also covers their order
        if self.budget is not None:
            self.groups = count_groups(memory := self.memory(), self.budget)
            plan = _core.xxh64(memory.data) if self.groups > 1 else 0 if self.groups else self.budget
            self.digest = digest_of(digest, self.groups, plan)

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update({"identity": state["digest"], **state})  # Earlier releases pickled no identity.

    def as_written(self) -> Selection:
        """The same samples without converted numbers, so that names and tokens do not depend on other lines."""
        return self

    @abstractmethod
    def keys(self, by: Any) -> Any:
        """For each sample, a hash of what split() has as `by`."""

    @abstractmethod
    def signatures(self) -> Any:
        """For each block or object that is selected, a number that changes with its samples; 0 if that is unknown."""

    @abstractmethod
    def units(self) -> Any:
        """For each of those signatures, the number of samples."""

    @abstractmethod
    def of_units(self, numbers: Any) -> Selection:
        """The samples of the signatures with these ascending numbers."""

    @abstractmethod
    def _decoded_bytes(self) -> Any:
        """For each whole block."""

    def memory(self, least: int | None = None) -> Any:
        """The bytes that each block takes in a group. The lower limit bounds the requests before the first batch."""
        memory = self._decoded_bytes() + _ROW_OVERHEAD * self._table[:, 3]
        for block in self._rows:
            memory[block] = int(memory[block]) * int(self.sizes[block]) // int(self._table[block, 3])
        numpy.maximum(memory, _formats.BLOCK_BYTES if least is None else least, out=memory)
        memory[self.sizes == 0] = 0
        return memory

    @abstractmethod
    def gather(self, draws: Iterator[Draw], reader: Reader) -> Iterator[Any]:
        """The samples of one group after another."""

    def grouped(self, sizes: Any, epoch: int, span: range, reader: Reader) -> Iterator[tuple[list[Chunk], int, int]]:
        """The unshuffled chunks of each group in a span of samples or tokens, and the span within that group."""
        cached = lru_cache(1)(lambda epoch, seed: Groups(sizes, self.memory(), self.groups, seed, epoch))
        groups = reader.cache.setdefault((Groups, id(sizes)), cached)(epoch, reader.seed)
        for blocks, start, stop in groups.within(span):
            yield [chunk for block in blocks for chunk in self.chunks(block, None, 0)], start, stop

    @abstractmethod
    def fetch(self, chunks: Iterator[Chunk], reader: Reader) -> Iterator[Iterable[Any]]:
        """The samples of each chunk. Read a chunk to its end before asking for the next."""

    def _block(self, number: int) -> Block:
        return Block(*self._table[number].tolist())

    def rows_of(self, number: int) -> Any:
        """The selected rows of a block that has some, or None for all of them."""
        return _rows_of(self._rows.get(number), number)

    def chunks(self, number: int, seed: int | None, epoch: int) -> Iterator[Chunk]:
        block, chosen = self._block(number), self.rows_of(number)
        for i, first in enumerate(range(0, block.rows if self.sizes[number] else 0, block.chunk_rows)):
            stop = min(first + block.chunk_rows, block.rows)
            if chosen is None:
                yield Chunk(number, i, permutation(stop - first, seed, epoch, number, i))
            elif len(rows := chosen[slice(*chosen.searchsorted([first, stop]))] - first):
                yield Chunk(number, i, rows[permutation(len(rows), seed, epoch, number, i)])

    def block_start(self, epoch: int, position: int, reader: Reader) -> int:
        return Layout.of(self.sizes, epoch, reader).block_start(position)

    def samples(self, epoch: int, span: range, reader: Reader) -> Iterator[Any]:
        def wanted(layout: Layout) -> Iterator[Chunk]:
            for block, start, stop in layout.blocks(span):
                for chunk in self.chunks(block, reader.seed, epoch):
                    if len(rows := chunk.rows[max(start, 0) : max(stop, 0)]):
                        yield chunk._replace(rows=rows)
                    start, stop = start - len(chunk.rows), stop - len(chunk.rows)

        def draw(chunks: list[Chunk], start: int, stop: int) -> Draw:
            n = sum(len(chunk.rows) for chunk in chunks)
            return Draw(chunks, permutation(n, reader.seed, epoch, -3, chunks[0].block)[start:stop])

        if self.groups and reader.seed is not None:
            return self.gather(starmap(draw, self.grouped(self.sizes, epoch, span, reader)), reader)
        return chain.from_iterable(self.fetch(wanted(Layout.of(self.sizes, epoch, reader)), reader))

    def _narrowed(self, parts: Iterable[tuple[int, Any]], *key: Any) -> Selection:
        """`parts` are blocks, each with indexes into its selected rows, a Drawn, or None for all of them."""
        sizes, rows = numpy.zeros_like(self.sizes), {}
        for block, indexes in parts:
            chosen = self._rows.get(block)
            if indexes is None:
                sizes[block] = self.sizes[block]
            elif isinstance(indexes, Drawn):
                chosen, sizes[block] = indexes, indexes.stop - indexes.start
            else:
                chosen, sizes[block] = indexes if chosen is None else _rows_of(chosen, block)[indexes], len(indexes)
            if chosen is not None:
                rows[block] = chosen
        return self._with(sizes, rows, *key)

    def _with(self, sizes: Any, rows: dict[int, Any], *key: Any) -> Selection:
        narrowed = copy.copy(self)
        narrowed._select(sizes, rows, digest_of(self.identity, *key))
        return narrowed

    @abstractmethod
    def split_by_identity(self, weights: Sequence[float], seed: int) -> list[Selection]:
        """The split of method 3 without `by` and `run`."""

    @abstractmethod
    def warn_of_by(self, by: Any) -> None:
        """Warns if the program's own `by` may give other sides than an earlier data set had."""

    def split_by(self, by: Any, weights: Sequence[float], seed: int) -> list[Selection]:
        parts = _splitting.parts_of(self.keys(by), weights, digest_of(seed, self.splits))
        self._require_samples(list(map(len, parts)), weights, takes_run=by is None)
        return self._counted(map(self.only, parts))

    def _require_samples(self, sizes: list[int], weights: Sequence[float], takes_run: bool) -> None:
        if min(sizes) == 0:
            run, redrawing = (", or separate equal rows with run=1", "Another seed or `run`") if takes_run else ("", "Another seed")
            raise Invalid(
                f"splitting {self.size} samples by the weights {weights} leaves a part empty, because too few of them, or of "
                f"the values of `by`, differ: choose other weights or another seed{run}. "
                f"Other weights move some samples. {redrawing} {_sides.REDRAWS}"
            )

    def _counted(self, parts: Iterable[Selection]) -> list[Selection]:
        for part in (parts := list(parts)):
            part.splits = self.splits + 1
        return parts

    def split(self, sizes: list[int], seed: int) -> list[Selection]:
        return [self.between(seed, range(end - n, end)) for n, end in zip(sizes, accumulate(sizes))]

    def between(self, seed: int | None, span: range) -> Selection:
        """A span of a random order that no epoch has, or of the stored order if there is no seed."""

        def part(block: int, start: int, stop: int) -> tuple[int, Any]:
            if start <= 0 and stop >= self.sizes[block]:
                return block, None
            return block, numpy.sort(permutation(self.sizes[block], seed, -1, block)[max(start, 0) : stop])

        parts = (part(*found) for found in Layout(self.sizes, seed, -1).blocks(span))
        return self._narrowed(parts, seed, span.start, span.stop)

    def only(self, numbers: Any) -> Selection:
        """The samples with these ascending numbers."""
        ends = numpy.cumsum(self.sizes)
        groups = enumerate(numpy.split(numbers, numbers.searchsorted(ends[:-1])))
        parts = ((i, group - ends[i] + self.sizes[i]) for i, group in groups if len(group))
        return self._narrowed(parts, _core.xxh64(numbers.tobytes()))


class Blocks(Selection):
    """Rows, lines or token windows."""

    _columns: list[str] | None = None
    _nulls: dict[str, None] = {}  # the columns that a file or line may lack
    _aliased: _aliases.Aliases = {}  # of all files, unless columns are chosen
    _partitions: Sequence[dict[str, Any]] = ()  # for each file
    _float_tree: _floats.Tree = {}  # the fields whose integers become floats
    _open_files = _OPEN_FILES
    _as_tuples = False
    _arrays: Any = None  # the table of the arrays, if windows span them

    def __init__(
        self,
        frozen: SampleList,
        columns: Sequence[str] | None,
        window: int | None,
        stride: int | None,
        partitions: bool,
        budget: int | None,
    ) -> None:
        self._frozen, self.options, self.method = frozen, frozen.bucket._options, frozen._method
        self.budget = SHUFFLE_BYTES if budget is None and self.method > 1 else budget
        if self.method > 1:
            footers = ((file["size"], *file["footer"]) for file in frozen._files if "footer" in file)
            cached = max((first - start + size - last for size, start, first, last in footers), default=0)
            self._open_files = max(_OPEN_BYTES // (_OPEN_FILE_BYTES + cached), GOOD_BLOCKS)
        self._format: _formats.Lines | _formats.Rows | _formats.Windows | _csv.Records
        table = numpy.frombuffer(frozen._blocks, "int64").reshape(-1, len(Block._fields))
        if frozen.unit == "tokens":
            stride = window if stride is None else stride
            if window is None or stride is None or min(window, stride) < 1:
                raise Invalid(f"{frozen.uri} has tokens: give a positive `window` (and `stride`), such as 2048")
            self._format = _formats.Windows(window, stride)
            if frozen._tokenizer is not None:
                self._arrays, table = table, numpy.array([[0, 0, (table[:, 2] - table[:, 1]).sum(), len(frozen), 1]])
            tails = self._format.tails(table)
            if len(table := self._format.divide(table)) == 0:
                raise Invalid(f"no file of {frozen.uri} has the {window} tokens of one window")
            if tails >= max(window, len(frozen) * _UNREAD_SHARE):
                log.warning(
                    "%s: %.1f %% of the tokens are never read, because a window of %d does not span these files: store "
                    "larger files, or write them again with tokenize()", frozen.uri, 100 * tails / len(frozen), window
                )
        else:
            self._choose_columns(columns, partitions)
        super().__init__(table, digest_of(frozen._identity, window, stride))

    def _select(self, sizes: Any, rows: dict[int, Any], digest: int) -> None:
        vars(self).pop("_access", None)
        super()._select(sizes, rows, digest)

    def __getstate__(self) -> dict[str, Any]:
        return {key: value for key, value in vars(self).items() if key != "_access"}

    def stored_tokens(self) -> Blocks | None:
        if not isinstance(self._format, _formats.Windows):
            return None
        stored = copy.copy(self)
        stored._format = self._format.as_stored()
        return stored

    def as_tuples(self) -> Blocks | None:
        if self._frozen.unit != "rows" or self._aliased or self._float_tree:
            return None
        other = copy.copy(self)
        other._as_tuples = True
        return other

    def _choose_columns(self, columns: Sequence[str] | None, partitions: bool) -> None:
        frozen, files = self._frozen, self._frozen._files
        stored = dict.fromkeys(column for file in files for column in _aliases.shown(file))
        aliases = {old: new for file in files for old, new in file.get("aliases", {}).items()}
        self._aliased, self._float_tree = aliases if columns is None else {}, frozen._float_tree
        folders = _folders.partitions([file["name"] for file in files])
        if partitions and not folders[0]:
            raise Invalid(f"partitions=True requires folders such as lang=en, and {frozen.uri} has none")
        if columns is not None:
            if isinstance(columns, str) or not columns:
                raise Invalid(f"columns must be a list of one or more names, not {columns!r}")
            known = {**stored, **folders[0]}
            if all("columns" in file for file in files) and (missing := [c for c in columns if c not in known and c not in aliases]):
                uri = f"{frozen.bucket.uri}/{files[0]['name']}"
                raise Invalid(f"{uri} has no column {missing[0]!r}, nor has another file; the columns are {list(known)}")
            self._columns = list(dict.fromkeys([*columns, *(folders[0] if partitions else ())]))
            # Format 2 lacks the keys of JSON Lines, so a mistyped key would be null in every line.
            self._nulls = dict.fromkeys(c for c in self._columns if c in known or self.method > 1)
        elif frozen.unit == "rows" and self.method > 1:
            self._nulls = stored
        if keys := [key for key in folders[0] if partitions or key in (columns or ())]:
            self._partitions = [{key: folder[key] for key in keys} for folder in folders]
        if frozen.unit != "rows":
            self._format = (_formats.Text if frozen.unit == "text" else _formats.Lines)(self._columns)
        elif "delimiter" in files[0]:
            self._format = _csv.Records(self._columns, files)
        else:
            self._format = _formats.Rows(self._columns)

    def as_written(self) -> Blocks:
        other = copy.copy(self)
        other._float_tree = {}
        return other

    def with_columns(self, columns: Sequence[str]) -> Blocks:
        """The same rows, for reading them in their stored order."""
        if isinstance(self._format, _formats.Windows):
            raise Invalid(f"{self._frozen.uri} has tokens, which have no columns")
        other = copy.copy(self)
        other._partitions = ()
        other._choose_columns(columns, False)
        return other

    def _stored_bytes(self) -> Any:
        """The decoded size of each block with all columns."""
        if isinstance(self._format, _formats.Windows):
            return self._format.memory(self._table, self._frozen._files)
        if self.method > 1:
            return numpy.frombuffer(self._frozen._memory, "int64")
        estimate = self._table[:, 3] * _formats.CHUNK_BYTES // self._table[:, 4]
        is_plain = numpy.array([file.get("codec", "") is None for file in self._frozen._files])
        return numpy.where(is_plain[self._table[:, 0]], self._table[:, 2] - self._table[:, 1], estimate)

    def _decoded_bytes(self) -> Any:
        files, columns = self._frozen._files, self._columns
        if columns is None or "column_bytes" not in files[0]:
            return self._stored_bytes()
        chosen = (sum(n for name, n in zip(f["columns"], f["column_bytes"]) if name in columns) for f in files)
        shares = [-(-(n << 16) // max(sum(file["column_bytes"]), 1)) for n, file in zip(chosen, files)]
        return self._stored_bytes() * numpy.array(shares)[self._table[:, 0]] >> 16

    def advice(self) -> list[str]:
        if self.budget == 0 or self.groups == 1:
            return []
        uri, needed = self._frozen.uri, budget_for(self.memory(), GOOD_BLOCKS)
        remedy = f"pass shuffle_bytes={-(-max(needed, self.budget or SHUFFLE_BYTES) >> 20)} << 20 (the memory of each worker)"
        if self.budget is None:
            return [f"{uri} keeps the order of the release that froze it, which shuffles sorted files poorly: for a new run, {remedy}"]
        if needed <= self.budget:
            return []
        return [
            f"{uri} has blocks that are too large to shuffle well in {self.budget / 2**20:.3g} MiB, so the order of its "
            f"files shows in the batches: {remedy}, or store row groups or compressed files of about 2 MiB. "
            "If the files are already shuffled, pass shuffle_bytes=0"
        ]

    def split(self, sizes: list[int], seed: int) -> list[Selection]:
        """Each stratum, which is a run of neighbouring blocks, gives each part its share."""
        if self.method == 1:
            log.warning(
                "%s keeps the splits of the release that froze it, in which a small part comes from few files: "
                "for a new run, freeze the files under a new name. That %s", self._frozen.uri, _sides.REDRAWS
            )
            return super().split(sizes, seed)
        present = numpy.flatnonzero(self.sizes)
        affordable = _STRATA_BYTES * len(present) // max(int(self._stored_bytes()[present].sum()), 1)
        strata = numpy.array_split(present, min(max(affordable, _STRATA[0]), _STRATA[-1], len(present)))
        strata = [strata[i] for i in permutation(len(strata), seed, -5)]  # so that rounding favours no class
        layouts = [Layout(self.sizes[blocks], seed, -1 - int(blocks[0])) for blocks in strata]
        left = [int(self.sizes[blocks].sum()) for blocks in strata]
        # Windows that overlap are taken in runs, so that the parts share few tokens.
        row_seed = None if isinstance(self._format, _formats.Windows) and self._format.overlap > 1 else seed

        def take(shares: list[int]) -> Iterator[tuple[int, Any]]:
            for i, share in enumerate(shares):
                left[i] -= share
                for index, start, stop in layouts[i].blocks(range(left[i], left[i] + share)) if share else ():
                    n = int(self.sizes[block := int(strata[i][index])])
                    is_whole = start <= 0 and stop >= n
                    yield block, None if is_whole else Drawn(self._rows.get(block), n, row_seed, max(start, 0), min(stop, n))

        return [
            self._narrowed(take(in_proportion(n, left, digest_of(seed, i))), seed, sizes[: i + 1])
            for i, n in enumerate(sizes)
        ]

    def split_by_identity(self, weights: Sequence[float], seed: int) -> list[Selection]:
        frozen = self._frozen
        if isinstance(self._format, _formats.Windows):
            _sides.refuse_moved(frozen, f"run={self._format.run}")
            log.warning(
                "the windows of %s change sides if its files are rewritten or renamed, and a document can lie on both sides: "
                "accept that with run=%d, or split the documents before they are tokenized. The latter %s",
                frozen.uri, self._format.run, _sides.REDRAWS,
            )
            return self.split_by_place(weights, seed, self._format.run)
        _sides.refuse_moved(frozen, _sides.by_column(frozen))
        if _sides.is_split_by_values(frozen):
            _sides.check_edits(frozen)
            if not frozen._keys:
                return self.split_by(None, weights, seed)
            return self._by_sides(_splitting.sides_by_key(frozen, self._table, weights, digest_of(seed, self.splits)), weights)
        _sides.refuse_moved(frozen, f"{_sides.by_column(frozen)}, or run=1", "place")
        log.warning(
            "%s is too large to be split by the values of its rows, so they change sides if its files are rewritten or "
            'renamed: accept that with run=1, or split by a column, as in by="id". The latter %s', frozen.uri, _sides.REDRAWS
        )
        return self.split_by_place(weights, seed, 1)

    def warn_of_by(self, by: Any) -> None:
        _sides.warn_of_by(self._frozen, by)
        _sides.warn_of_columns(self._frozen, by)

    def split_by_place(self, weights: Sequence[float], seed: int, run: int) -> list[Selection]:
        """The side of a sample follows from the name of its file and its number in that file."""
        _sides.warn(self._frozen, self._frozen._moved.get("place"), "With `run`, a side follows from the place in a file")
        names = [file["name"] for file in self._frozen._files] if self._arrays is None else [""]
        sides = _splitting.sides_by_place(names, self._table, weights, digest_of(seed, self.splits), run)
        return self._by_sides(sides, weights, run)

    def _by_sides(self, sides: Sequence[ByKey | ByPlace], weights: Sequence[float], *key: Any) -> list[Selection]:
        parts, stored = [], self._stored_bytes()
        for side in sides:
            sizes = numpy.where(self.sizes > 0, side.counts(), 0)
            rows = dict.fromkeys(numpy.flatnonzero((sizes > 0) & (sizes < self.sizes)).tolist(), side)
            for block in self._rows:
                rows[block] = side.rows(block, self.rows_of(block))
                sizes[block] = len(rows[block])
            rows = {block: chosen for block, chosen in rows.items() if sizes[block]}
            self._require_samples([int(sizes.sum())], weights, takes_run=True)
            parts.append(self._with(sizes, rows, side.salt, side.points.start, side.points.stop, *key))
            if (read := int(stored[sizes > 0].sum())) > max(_STRATA_BYTES, 10 * (stored / self._table[:, 3] * sizes).sum()):
                log.warning(
                    "a part of %s has %d samples in blocks of %d GiB, which each pass reads: tokenize() it once, or, for a "
                    "new model and files that are never rewritten, pass run=%d to split(). The latter %s",
                    self._frozen.uri, sizes.sum(), read >> 30, self._table[:, 3].mean(), _sides.REDRAWS
                )
        return self._counted(parts)

    def keys(self, by: Any) -> Any:
        if isinstance(self._format, _formats.Windows):
            raise Invalid(f"{self._frozen.uri} has tokens, so it cannot be split with `by`: split the documents before tokenize()")
        return _keys.of_rows(self, by)

    def whole(self, blocks: Iterable[int], parses_json: bool = False) -> Iterator[Iterable[Any]]:
        """The samples of each chunk of these blocks, selected or not. Their numbers and JSON are as written, since splits refer to those."""
        opened = self.opener()
        for block in map(self._block, blocks):
            counts = (min(block.chunk_rows, block.rows - first) for first in range(0, block.rows, block.chunk_rows))
            for stored in self.stored(block, enumerate(map(numpy.arange, counts)), opened):
                yield self._parsed(block.file, stored, None, is_flat=True, parses_json=parses_json)

    def file_signature(self, number: int) -> int:
        """It covers the file's data and how that is read. It is 0 if the bucket does not identify the data."""
        file = self._frozen._files[number]
        dialect = [file.get(key) for key in ("columns", "delimiter", "quotes", "escapes", "skip")]
        dialect += ["skips_blanks"] if file.get("skips_blanks") else []
        dialect += [file["codec"]] if "encoding" in self._frozen._told else []
        dialect += ["int96"] if _formats.has_microseconds(file) else []
        signature = _formats.signature(self._frozen.bucket, file)
        return signature and digest_of(signature, self._frozen.unit, dialect, getattr(self._format, "_types", None))

    def signatures(self) -> Any:
        if isinstance(self._format, _formats.Windows):
            return numpy.zeros(numpy.count_nonzero(self.sizes), "uint64")
        of_file, found = lru_cache(1)(self.file_signature), []
        for number in numpy.flatnonzero(self.sizes).tolist():
            block, rows = self._block(number), self.rows_of(number)
            chosen = None if self.sizes[number] == block.rows else _core.xxh64(rows.astype("int64").tobytes())
            file = of_file(block.file)
            found.append(file and digest_of(file, block[1:], chosen, self._columns, self._blank(block.file)))
        return numpy.array(found, "uint64")

    def units(self) -> Any:
        return self.sizes[self.sizes > 0]

    def of_units(self, numbers: Any) -> Selection:
        blocks = numpy.flatnonzero(self.sizes)[numbers].tolist()
        return self._narrowed(zip(blocks, repeat(None)), _core.xxh64(numbers.tobytes()))

    def _blank(self, file: int) -> dict[str, Any]:
        return {**self._nulls, **self._partitions[file]} if self._partitions else self._nulls

    def opener(self) -> Callable[[int], Any]:
        bucket, files, arrays = self._frozen.bucket, self._frozen._files, self._arrays
        accepts = self._frozen._accepts_fingerprints
        opened = lru_cache(self._open_files)(lambda file: _versions.FrozenFile(bucket, files[file], accepts))
        if arrays is None:
            return opened
        whole = _formats.Concatenated(arrays, opened)
        return lambda file: whole

    def stored(self, block: Block, wanted: _formats.Wanted, opened: Callable[[int], Any]) -> Iterator[Any]:
        """Each chunk before its samples become Python objects: lines, an Arrow table, windows, or a range without columns."""
        version, file = opened(block.file), self._frozen._files[block.file]
        if self._frozen.unit == "rows" and _formats.present(self._columns, file) == []:
            return (range(len(rows)) for _, rows in wanted)
        return self._format.read(version, file, block, wanted)

    def float_fields(self) -> frozenset[_floats.Field]:
        return _floats.of_set(self._frozen._floats, self._frozen._files)

    def decoded(self, file: int, stored: Any, tensor: Callable[[Any], Any] | None, in_turn: bool = False) -> Iterable[Any]:
        samples = self._parsed(file, stored, tensor, is_flat=False, parses_json=True, in_turn=in_turn)
        return map(partial(_floats.converted, self._float_tree), samples) if self._float_tree else samples

    def _parsed(
        self, file: int, stored: Any, tensor: Callable[[Any], Any] | None, is_flat: bool, parses_json: bool, in_turn: bool = True
    ) -> Iterable[Any]:
        if isinstance(self._format, _formats.Windows):
            return stored  # type: ignore[no-any-return]
        uri, blank = f"{self._frozen.bucket.uri}/{self._frozen._files[file]['name']}", self._blank(file)
        if isinstance(self._format, _formats.Lines):
            return self._format.parse(uri, stored, blank)
        if isinstance(stored, range):
            return repeat((*blank.values(), tuple(blank)), len(stored)) if self._as_tuples else map(dict, repeat(blank, len(stored)))
        from .._tables import _columns  # which requires pyarrow

        rows = _columns.rows(uri, stored, blank, tensor, is_flat, parses_json, self._as_tuples, in_turn)
        return map(partial(_aliases.with_aliases, self._aliased), rows) if self._aliased else rows

    def _names(self, chunk: Chunk) -> list[tuple[str, int]]:
        """Windows that span the arrays of tokenize() have no file, and are numbered within the data set."""
        frozen, block = self._frozen, self._block(chunk.block)
        uri = f"{frozen.bucket.uri}/{frozen._files[block.file]['name']}" if self._arrays is None else frozen.uri
        earlier_blocks = self._table[bisect_left(self._table[:, 0], block.file) : chunk.block]
        first = int(earlier_blocks[:, 3].sum()) + chunk.number * block.chunk_rows
        return [(uri, first + row) for row in chunk.rows.tolist()]

    def _load(self, chunks: Iterable[Chunk], reader: Reader) -> Iterator[Iterable[Any]]:
        if reader.names_only:
            yield from map(self._names, chunks)
            return
        if (opened := reader.cache.get(id(self._frozen._files))) is None:
            opened = reader.cache.setdefault(id(self._frozen._files), self.opener())
        for number, group in groupby(chunks, lambda chunk: chunk.block):
            block, wanted = self._block(number), ((chunk.number, chunk.rows) for chunk in group)
            for stored in self.stored(block, wanted, opened):
                yield self.decoded(block.file, stored, reader.tensor, in_turn=reader.seed is None)

    @cached_property
    def _access(self) -> Access:
        return Access(self, self.budget or SHUFFLE_BYTES)

    def take(self, indexes: list[int]) -> list[Any]:
        return self._access.take(indexes)

    def _begin_loading(self, draw: Draw | None, reader: Reader) -> Iterator[Any] | None:
        """Each chunk is loaded with its rows in the order in which they are drawn, and without its other rows."""
        if draw is None:
            return None
        owners, rows = draw.owners_and_rows()
        counts = numpy.bincount(owners, minlength=len(draw.chunks))
        parts = numpy.split(rows[owners.argsort(kind="stable")], numpy.cumsum(counts)[:-1])
        chunks = (chunk._replace(rows=part) for chunk, part in zip(draw.chunks, parts) if len(part))
        blocks = [list(block) for _, block in groupby(chunks, lambda chunk: chunk.block)]

        def load_from(first: int) -> list[Iterable[Any]]:
            return list(self._load(chain(*blocks[first : first + _BLOCKS_PER_LOAD]), reader))

        loads = [reader.pool.submit(load_from, first) for first in range(0, len(blocks), _BLOCKS_PER_LOAD)]

        def when_loaded() -> Iterator[Iterator[Any]]:
            loaded = chain.from_iterable(load.result() for load in loads)
            sources = [iter(next(loaded) if count else ()) for count in counts.tolist()]
            yield map(next, map(sources.__getitem__, owners.data))

        return chain.from_iterable(when_loaded())

    def gather(self, draws: Iterator[Draw], reader: Reader) -> Iterator[Any]:
        def parts() -> Iterator[Iterator[Any]]:
            ahead = self._begin_loading(next(draws, None), reader)
            while (samples := ahead) is not None:
                yield islice(samples, 4)  # The first samples do not compete with the read-ahead.
                ahead = self._begin_loading(next(draws, None), reader)
                yield samples

        return chain.from_iterable(parts())

    def _load_ahead(self, chunks: Iterator[Chunk], reader: Reader, pool: Pool) -> Iterator[Iterable[Any]]:
        """As _load(), with several small blocks at once. Their number grows with each block that is used."""
        if (sizes := reader.cache.get(key := (Block, id(self)))) is None:
            sizes = reader.cache[key] = self.memory(0)
        limit = min(reader.options.get("ahead_bytes", _AHEAD_BYTES), _AHEAD_BYTES)
        loads: deque[tuple[int, Any]] = deque()
        width = 1

        def load(block: list[Chunk]) -> list[Iterable[Any]]:
            return list(self._load(block, reader))

        for number, group in groupby(chunks, lambda chunk: chunk.block):
            size = int(sizes[number])
            is_small = size <= limit // 4
            while loads and (not is_small or len(loads) >= width or size + sum(n for n, _ in loads) > limit):
                yield from loads.popleft()[1].result()
                width = min(width + 1, BLOCKS_AHEAD)
            if is_small:
                loads.append((size, pool.submit(load, list(group))))
            else:
                yield from self._load(group, reader)
        while loads:
            yield from loads.popleft()[1].result()

    def fetch(self, chunks: Iterator[Chunk], reader: Reader) -> Iterator[Iterable[Any]]:
        if reader.blocks and reader.seed is None and not reader.names_only:  # A shuffle has several lanes instead.
            loaded = self._load_ahead(chunks, reader, reader.blocks)
        else:
            loaded = self._load(chunks, reader)
        samples = next(loaded, None)
        while samples is not None:
            ahead: list[Any] = []

            def with_read_ahead(rows: Iterator[Any], ahead: list[Any]) -> Iterator[Iterable[Any]]:
                yield islice(rows, 4)  # the first batch does not compete with the read-ahead
                ahead.append(reader.pool.submit(next, loaded, None))
                yield rows

            yield chain.from_iterable(with_read_ahead(iter(samples), ahead))
            samples = ahead[0].result()


class Objects(Selection):
    """Objects and members of shards. They are shuffled and split one by one; only packing uses their blocks."""

    def __init__(self, source: Source, numbers: Any = None, budget: int | None = None) -> None:
        self.budget, self.method = budget, getattr(source.names, "_method", 1)
        self._source, self._numbers, self.options = source, numbers, source.bucket._options
        n = len(source.names if numbers is None else numbers)
        first = numpy.arange(0, n, _OBJECTS_PER_BLOCK)
        rows = numpy.minimum(n - first, _OBJECTS_PER_BLOCK)
        table = numpy.stack([0 * first, first, first + rows, rows, rows], axis=1)
        super().__init__(table, digest_of(source.digest, numbers is None or _core.xxh64(numbers.tobytes())))

    def _in_source(self, numbers: Any) -> Any:
        return numbers if self._numbers is None else self._numbers[numbers]

    def _read(self, numbers: Any, reader: Reader) -> Iterator[Any]:
        if reader.names_only:
            return map(self._source.names.__getitem__, map(int, self._in_source(numbers)))
        options = {"verify": True, "skip_bad": False, "etl": None, "etl_args": None, **reader.options}
        return self._source.read(map(int, self._in_source(numbers)), **options)

    def _decoded_bytes(self) -> Any:
        return 0  # Objects are read in their final order.

    def advice(self) -> list[str]:
        return []

    def gather(self, draws: Iterator[Draw], reader: Reader) -> Iterator[Any]:
        for draw in draws:
            numbers = numpy.concatenate([chunk.block * _OBJECTS_PER_BLOCK + chunk.rows for chunk in draw.chunks])
            yield from self._read(numbers[draw.order], reader)

    def most_lanes(self, samples: int) -> int:
        return 1

    def samples(self, epoch: int, span: range, reader: Reader) -> Iterator[Any]:
        return self._read(permutation(self.size, reader.seed, epoch)[span.start : span.stop].copy(), reader)

    def fetch(self, chunks: Iterator[Chunk], reader: Reader) -> Iterator[Iterable[Any]]:
        return (self._read(chunk.block * _OBJECTS_PER_BLOCK + chunk.rows, reader) for chunk in chunks)

    def between(self, seed: int | None, span: range) -> Selection:
        return self.only(numpy.sort(permutation(self.size, seed, -1)[span.start : span.stop]))

    def only(self, numbers: Any) -> Selection:
        objects = Objects(self._source, self._in_source(numbers), self.budget)
        objects.splits = self.splits
        return objects

    def take(self, indexes: list[int]) -> list[Any]:
        return self._source.get(self._in_source(numpy.array(indexes, "int64")).tolist(), None, None, True)

    def _all(self) -> Iterable[int]:
        return range(self.size) if self._numbers is None else map(int, self._numbers)

    def split_by_identity(self, weights: Sequence[float], seed: int) -> list[Selection]:
        """A sample's identity is its first name. That leaves out a member's shard, so that it survives resharding."""
        frozen = self._source.names
        assert isinstance(frozen, SampleList)
        _sides.refuse_moved(frozen)  # Release 0.4.0 did not follow renames.
        _sides.warn(frozen, frozen._moved.get("objects"))
        history = frozen._history()
        return self.split_by(lambda name: _renames.first_name(history, name[1] if isinstance(name, tuple) else name), weights, seed)

    def warn_of_by(self, by: Any) -> None:
        if isinstance(frozen := self._source.names, SampleList):
            _sides.warn_of_by(frozen, by)
            _sides.warn_of_renames(frozen, by)

    def keys(self, by: Any) -> Any:
        if not callable(by):
            raise Invalid(f"objects have no column {by!r}: `by` must be a function of the name, such as os.path.dirname")
        names = map(self._source.names.__getitem__, self._all())
        return _splitting.keys_of(map(by, names))

    def signatures(self) -> Any:
        if not isinstance(names := self._source.names, SampleList):
            return numpy.zeros(self.size, "uint64")
        signatures = (digest_of(names[i], [names.checksums[number] for number in names.files(i)]) for i in self._all())
        return numpy.fromiter(signatures, "uint64", self.size)

    def units(self) -> Any:
        return numpy.ones(self.size, "int64")

    def of_units(self, numbers: Any) -> Selection:
        return self.only(numbers)
