"""Corpora whose samples are stored: all or some of the samples of a frozen data set or folder.

An epoch shuffles the blocks, and the rows within each chunk of a block (_formats.py).
"""

from __future__ import annotations

import copy
from abc import abstractmethod
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import chain, groupby, islice
from typing import Any, NamedTuple

import numpy

from . import _core, _formats
from ._formats import Block
from ._orders import Reader, Sequential, digest_of
from ._source import Source
from .errors import Invalid
from .frozen import Frozen

_OPEN_FILES = 256
_OBJECTS_PER_BLOCK = 64


def permutation(n: int, seed: int | None, *key: int) -> Any:
    """NumPy's generators are not used, because their results may change between releases."""
    if seed is None:
        return numpy.arange(n)
    mixed = _core.xxh64(b"%d " * (len(key) + 1) % (seed, *key))
    return numpy.frombuffer(_core.order(mixed, 0, n), "uint32").astype("int64")


class Layout:
    """The blocks in the order of an epoch. `sizes` counts their samples or their tokens."""

    def __init__(self, sizes: Any, seed: int | None, epoch: int) -> None:
        order = permutation(len(sizes), seed, epoch)
        self._blocks = order[sizes[order] > 0]
        self._starts = numpy.concatenate([[0], numpy.cumsum(sizes[self._blocks])])

    @classmethod
    def of(cls, sizes: Any, epoch: int, reader: Reader) -> Layout:
        cached = lru_cache(2)(lambda epoch, seed=reader.seed: cls(sizes, seed, epoch))
        return reader.cache.setdefault(id(sizes), cached)(epoch)  # type: ignore[no-any-return]

    def _find(self, position: int) -> int:
        return int(self._starts.searchsorted(position, "right")) - 1

    def block_start(self, position: int) -> int:
        return int(self._starts[self._find(position)])

    def blocks(self, span: range) -> Iterator[tuple[int, int, int]]:
        """Each block in the span, with the span's start and stop counted from the start of the block."""
        for i in range(self._find(span[0]), self._find(span[-1]) + 1):
            first = int(self._starts[i])
            yield int(self._blocks[i]), span.start - first, span.stop - first


class Chunk(NamedTuple):
    block: int
    number: int
    rows: Any  # those to read, in their order, counted from the start of the chunk


class Selection(Sequential):
    """Samples in blocks. A subset or a split has only some blocks, or some rows of a block."""

    options: dict[str, Any]  # of the connection

    def __init__(self, table: Any, digest: int) -> None:
        self._table = table  # a row for each Block
        self._select(table[:, 3], {}, digest)

    def _select(self, sizes: Any, rows: dict[int, Any], digest: int) -> None:
        self.sizes, self._rows, self.size, self.digest = sizes, rows, int(sizes.sum()), digest

    @abstractmethod
    def fetch(self, chunks: Iterator[Chunk], reader: Reader) -> Iterator[Iterable[Any]]:
        """The samples of each chunk. Read a chunk to its end before asking for the next."""

    def _block(self, number: int) -> Block:
        return Block(*self._table[number].tolist())

    def chunks(self, number: int, seed: int | None, epoch: int) -> Iterator[Chunk]:
        block, chosen = self._block(number), self._rows.get(number)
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

        return chain.from_iterable(self.fetch(wanted(Layout.of(self.sizes, epoch, reader)), reader))

    def _narrowed(self, parts: Iterable[tuple[int, Any]], *key: Any) -> Selection:
        """`parts` are blocks, each with indexes into its selected rows, or None for all of them."""
        sizes, rows = numpy.zeros_like(self.sizes), {}
        for block, indexes in parts:
            chosen = self._rows.get(block)
            if indexes is not None:
                chosen = indexes if chosen is None else chosen[indexes]
            sizes[block] = self.sizes[block] if chosen is None else len(chosen)
            if chosen is not None:
                rows[block] = chosen
        narrowed = copy.copy(self)
        narrowed._select(sizes, rows, digest_of(self.digest, *key))
        return narrowed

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

    def __init__(
        self, frozen: Frozen, columns: Sequence[str] | None, window: int | None, stride: int | None
    ) -> None:
        self._frozen, self.options = frozen, frozen.bucket._options
        self._format: _formats.Lines | _formats.Rows | _formats.Windows
        table = numpy.frombuffer(frozen._blocks, "int64").reshape(-1, len(Block._fields))
        if frozen.unit == "tokens":
            stride = window if stride is None else stride
            if window is None or stride is None or min(window, stride) < 1:
                raise Invalid(f"{frozen.uri} has tokens: give a positive `window` (and `stride`), such as 2048")
            self._format = _formats.Windows(window, stride)
            if len(table := self._format.divide(table)) == 0:
                raise Invalid(f"no file of {frozen.uri} has the {window} tokens of one window")
        else:
            columns = None if columns is None else self._checked(columns)
            self._format = (_formats.Rows if frozen.unit == "rows" else _formats.Lines)(columns)
        super().__init__(table, digest_of(frozen.digest, window, stride))

    def stored_tokens(self) -> Blocks | None:
        if not isinstance(self._format, _formats.Windows):
            return None
        stored = copy.copy(self)
        stored._format = self._format.as_stored()
        return stored

    def _checked(self, columns: Sequence[str]) -> list[str]:
        if isinstance(columns, str) or not columns:
            raise Invalid(f"columns must be a list of one or more names, not {columns!r}")
        for file in self._frozen._files:
            if missing := [c for c in columns if c not in file.get("columns", columns)]:
                uri = f"{self._frozen.bucket.uri}/{file['name']}"
                raise Invalid(f"{uri} has no column {missing[0]!r}; its columns are {file['columns']}")
        return list(columns)

    def _load(self, chunks: Iterator[Chunk], reader: Reader) -> Iterator[Iterable[Any]]:
        bucket, files = self._frozen.bucket, self._frozen._files
        opened = lru_cache(_OPEN_FILES)(lambda file: _formats.open_frozen(bucket, files[file]))
        opened = reader.cache.setdefault(id(files), opened)
        for number, group in groupby(chunks, lambda chunk: chunk.block):
            block, wanted = self._block(number), ((chunk.number, chunk.rows) for chunk in group)
            yield from self._format.read(opened(block.file), files[block.file], block, wanted)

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

    def __init__(self, source: Source, numbers: Any = None) -> None:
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

    def most_lanes(self, samples: int) -> int:
        return 1

    def samples(self, epoch: int, span: range, reader: Reader) -> Iterator[Any]:
        return self._read(permutation(self.size, reader.seed, epoch)[span.start : span.stop].copy(), reader)

    def fetch(self, chunks: Iterator[Chunk], reader: Reader) -> Iterator[Iterable[Any]]:
        return (self._read(chunk.block * _OBJECTS_PER_BLOCK + chunk.rows, reader) for chunk in chunks)

    def between(self, seed: int | None, span: range) -> Selection:
        return self.only(numpy.sort(permutation(self.size, seed, -1)[span.start : span.stop]))

    def only(self, numbers: Any) -> Selection:
        return Objects(self._source, self._in_source(numbers))
