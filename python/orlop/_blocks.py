"""Corpora whose samples are stored: all or some of the samples of a frozen data set or folder.

An epoch shuffles all samples within each group of blocks (_layouts.py). Blocks that are too large for that are streamed:
the epoch then shuffles the blocks, and the rows within each chunk of a block (_formats.py).
"""

from __future__ import annotations

import copy
import logging
from abc import abstractmethod
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import accumulate, chain, groupby, islice, repeat, starmap
from typing import Any, NamedTuple

import numpy

from . import _core, _csv, _folders, _formats
from ._formats import Block
from ._layouts import GOOD_BLOCKS, Groups, Layout, budget_for, count_groups, permutation
from ._orders import Reader, Sequential, digest_of
from ._shares import in_proportion
from ._source import Source
from .errors import Invalid
from .frozen import Frozen

SHUFFLE_BYTES = 256 << 20
_OPEN_FILES = 256  # with whole footers
_OPEN_BYTES = 16 << 20
_OPEN_FILE_BYTES = 1024
_OBJECTS_PER_BLOCK = 64
_ROW_OVERHEAD = 48  # of the arrays that shuffle a group
_BLOCKS_PER_LOAD = 4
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
    method = 1  # of the frozen data set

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

    @abstractmethod
    def _decoded_bytes(self) -> Any:
        """For each whole block."""

    def memory(self) -> Any:
        """The bytes that each block takes in a group. The lower limit bounds the requests before the first batch."""
        memory = self._decoded_bytes() + _ROW_OVERHEAD * self._table[:, 3]
        for block in self._rows:
            memory[block] = int(memory[block]) * int(self.sizes[block]) // int(self._table[block, 3])
        numpy.maximum(memory, _formats.BLOCK_BYTES, out=memory)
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

    def chunks(self, number: int, seed: int | None, epoch: int) -> Iterator[Chunk]:
        block, chosen = self._block(number), _rows_of(self._rows.get(number), number)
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
        narrowed = copy.copy(self)
        narrowed._select(sizes, rows, digest_of(self.identity, *key))
        return narrowed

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
    _partitions: Sequence[dict[str, Any]] = ()  # for each file
    _open_files = _OPEN_FILES

    def __init__(
        self,
        frozen: Frozen,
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
            if len(table := self._format.divide(table)) == 0:
                raise Invalid(f"no file of {frozen.uri} has the {window} tokens of one window")
        else:
            self._choose_columns(columns, partitions)
            if frozen.unit != "rows":
                self._format = (_formats.Text if frozen.unit == "text" else _formats.Lines)(self._columns)
            elif "delimiter" in frozen._files[0]:
                self._format = _csv.Records(self._columns, frozen._files)
            else:
                self._format = _formats.Rows(self._columns)
        super().__init__(table, digest_of(frozen.digest, window, stride))

    def stored_tokens(self) -> Blocks | None:
        if not isinstance(self._format, _formats.Windows):
            return None
        stored = copy.copy(self)
        stored._format = self._format.as_stored()
        return stored

    def _choose_columns(self, columns: Sequence[str] | None, partitions: bool) -> None:
        frozen, files = self._frozen, self._frozen._files
        stored = dict.fromkeys(column for file in files for column in file.get("columns", ()))
        folders = _folders.partitions([file["name"] for file in files])
        if partitions and not folders[0]:
            raise Invalid(f"partitions=True requires folders such as lang=en, and {frozen.uri} has none")
        if columns is not None:
            if isinstance(columns, str) or not columns:
                raise Invalid(f"columns must be a list of one or more names, not {columns!r}")
            known = {**stored, **folders[0]}
            if all("columns" in file for file in files) and (missing := [c for c in columns if c not in known]):
                uri = f"{frozen.bucket.uri}/{files[0]['name']}"
                raise Invalid(f"{uri} has no column {missing[0]!r}, nor has another file; the columns are {list(known)}")
            self._columns = list(dict.fromkeys([*columns, *(folders[0] if partitions else ())]))
            # Format 2 lacks the keys of JSON Lines, so a mistyped key would be null in every line.
            self._nulls = dict.fromkeys(c for c in self._columns if c in known or self.method > 1)
        elif frozen.unit == "rows" and self.method > 1:
            self._nulls = stored
        if keys := [key for key in folders[0] if partitions or key in (columns or ())]:
            self._partitions = [{key: folder[key] for key in keys} for folder in folders]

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
            logging.getLogger("orlop").warning(
                "%s keeps the splits of the release that froze it, in which a small part comes from few files: "
                "for a new run, freeze the files under a new name", self._frozen.uri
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

    def _load(self, chunks: Iterable[Chunk], reader: Reader) -> Iterator[Iterable[Any]]:
        bucket, files, kind = self._frozen.bucket, self._frozen._files, self._format
        opened = lru_cache(self._open_files)(lambda file: _formats.open_frozen(bucket, files[file]))
        opened = reader.cache.setdefault(id(files), opened)
        for number, group in groupby(chunks, lambda chunk: chunk.block):
            block, wanted = self._block(number), ((chunk.number, chunk.rows) for chunk in group)
            version, file = opened(block.file), files[block.file]
            blank = {**self._nulls, **self._partitions[block.file]} if self._partitions else self._nulls
            if isinstance(kind, _formats.Windows):
                yield from kind.read(version, file, block, wanted)
            elif isinstance(kind, _formats.Lines):
                yield from (kind.parse(version.uri, lines, blank) for lines in kind.read(version, file, block, wanted))
            elif _formats.present(self._columns, file) == []:
                yield from (map(dict, repeat(blank, len(rows))) for _, rows in wanted)
            else:
                from . import _columns  # which requires pyarrow

                for table in kind.read(version, file, block, wanted):
                    yield _columns.rows(version.uri, table, blank, reader.tensor)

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

        def samples() -> Iterator[Any]:
            loaded = chain.from_iterable(load.result() for load in loads)
            sources = [iter(next(loaded) if count else ()) for count in counts.tolist()]
            yield from map(next, map(sources.__getitem__, owners.data))

        return samples()

    def gather(self, draws: Iterator[Draw], reader: Reader) -> Iterator[Any]:
        ahead = self._begin_loading(next(draws, None), reader)
        while (samples := ahead) is not None:
            yield from islice(samples, 4)  # The first samples do not compete with the read-ahead.
            ahead = self._begin_loading(next(draws, None), reader)
            yield from samples

    def fetch(self, chunks: Iterator[Chunk], reader: Reader) -> Iterator[Iterable[Any]]:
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
        self.budget = budget
        self._source, self._numbers, self.options = source, numbers, source.bucket._options
        n = len(source.names if numbers is None else numbers)
        first = numpy.arange(0, n, _OBJECTS_PER_BLOCK)
        rows = numpy.minimum(n - first, _OBJECTS_PER_BLOCK)
        table = numpy.stack([0 * first, first, first + rows, rows, rows], axis=1)
        super().__init__(table, digest_of(source.digest, numbers is None or _core.xxh64(numbers.tobytes())))

    def _in_source(self, numbers: Any) -> Any:
        return numbers if self._numbers is None else self._numbers[numbers]

    def _read(self, numbers: Any, reader: Reader) -> Iterator[Any]:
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
        return Objects(self._source, self._in_source(numbers), self.budget)
