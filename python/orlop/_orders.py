"""The order of a corpus, and how one reader reads its part.

An order is endless: epoch e has the positions from e * size to (e + 1) * size. What is at a position depends only on the
corpus and the seed. Nothing here has a state, so a reader can begin anywhere.
"""

from __future__ import annotations

import json
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import chain, cycle, islice
from typing import Any, NamedTuple

from . import _core
from ._shares import Progress, Spans, after_round_robin, cut, length
from ._source import Bad, name_of

LANES = 16
_THREADS = 2


def digest_of(*values: Any) -> int:
    return _core.xxh64(json.dumps(values, default=int).encode()) >> 1


class Reader(NamedTuple):
    number: int  # in the latest deal
    seed: int | None  # None: the samples are not shuffled
    pool: ThreadPoolExecutor  # reads ahead
    options: dict[str, Any]  # for Source.read()
    cache: dict[Any, Any]  # what the lanes of this reader share


class Order(ABC):
    size: int
    digest: int

    @abstractmethod
    def read(self, span: range, deals: list[Progress], reader: Reader) -> Iterator[Any]:
        """The samples that the reader has yet to deliver, if the span was divided by these deals."""

    def stored_tokens(self) -> Order | None:
        """If the samples are token windows: the same order, with views of the stored type instead of int64 copies."""
        return None


def read(
    order: Order, seed: int | None, epoch: int, deals: list[Progress], number: int, options: dict[str, Any]
) -> Iterator[Any]:
    pool = ThreadPoolExecutor(_THREADS, thread_name_prefix="orlop-corpus")
    try:
        span = range(epoch * order.size, (epoch + 1) * order.size)
        yield from order.read(span, deals, Reader(number, seed, pool, options, {}))
    finally:
        pool.shutdown(wait=False, cancel_futures=True)


class Sequential(Order):
    """An order that goes through one block after another. A reader cuts its part into lanes, and interleaves them."""

    @abstractmethod
    def samples(self, epoch: int, span: range, reader: Reader) -> Iterator[Any]:
        """The samples at these positions of one epoch."""

    @abstractmethod
    def block_start(self, epoch: int, position: int, reader: Reader) -> int:
        """The nearest position of the epoch, at or before this one, at which reading is cheap to begin."""

    def most_lanes(self, samples: int) -> int:
        return samples

    def read(self, span: range, deals: list[Progress], reader: Reader) -> Iterator[Any]:
        rest = [span]
        for deal in deals[:-1]:
            parts = zip(cut(rest, deal.given), deal.delivered)
            lanes = (self._lanes(part, deal.lanes, taken, reader) for part, taken in parts)
            rest = list(chain.from_iterable(chain.from_iterable(lanes)))
        deal = deals[-1]
        part, taken = cut(rest, deal.given)[reader.number], deal.delivered[reader.number]
        active: Any = [self._read_lane(lane, reader) for lane in self._lanes(part, deal.lanes, taken, reader)]
        for count in range(len(active), 0, -1):
            active = cycle(islice(active, count))  # drops the lane that has just ended
            yield from map(next, active)

    def _lanes(self, part: Spans, count: int, taken: int, reader: Reader) -> list[Spans]:
        """Lanes of about equal length that begin with a block, so that no block is read twice."""
        total = length(part)
        count = 1 if reader.seed is None else max(min(count, self.most_lanes(total)), 1)
        offsets = [total * i // count for i in range(count - 1, 0, -1)]
        starts, before = [0], 0
        for span in part:
            while offsets and offsets[-1] < before + len(span):
                offset = offsets.pop()
                epoch, position = divmod(span[offset - before], self.size)
                starts.append(max(offset - position + self.block_start(epoch, position, reader), before))
            before += len(span)
        return after_round_robin(cut(part, (b - a for a, b in zip(starts, starts[1:]))), taken)

    def _read_lane(self, lane: Spans, reader: Reader) -> Iterator[Any]:
        n = self.size
        return chain.from_iterable(
            self.samples(epoch, range(max(span.start - epoch * n, 0), min(span.stop - epoch * n, n)), reader)
            for span in lane
            for epoch in range(span[0] // n, span[-1] // n + 1)
        )


class Mapped(Order):
    def __init__(self, inner: Order, function: Callable[[Any], Any]) -> None:
        self._inner, self._function = inner, function
        self.size, self.digest = inner.size, inner.digest

    def read(self, span: range, deals: list[Progress], reader: Reader) -> Iterator[Any]:
        for sample in self._inner.read(span, deals, reader):
            try:
                result = sample if type(sample) is Bad else self._function(sample)
            except MemoryError:
                raise
            except Exception as e:
                result = Bad(name_of(sample), e)
            yield result


class Mixed(Order):
    """Two sides, evenly interleaved. More than two corpora form a balanced tree."""

    def __init__(self, parts: list[Order], sizes: list[int]) -> None:
        half = (len(parts) + 1) // 2
        sides = (parts[:half], sizes[:half]), (parts[half:], sizes[half:])
        self._sides = [Mixed(p, n) if len(p) > 1 else p[0] for p, n in sides if p]
        self._left, self.size = sum(sizes[:half]), sum(sizes)
        self.digest = digest_of("mix", [part.digest for part in parts], sizes)

    def _of_side(self, side: int, span: range) -> range:
        """The positions in a side's own order that belong to a span of the mix."""
        start, stop = span.start * self._left // self.size, span.stop * self._left // self.size
        return range(span.start - start, span.stop - stop) if side else range(start, stop)

    def _count(self, side: int, parts: list[Spans]) -> list[int]:
        return [sum(len(self._of_side(side, span)) for span in part) for part in parts]

    def read(self, span: range, deals: list[Progress], reader: Reader) -> Iterator[Any]:
        rest = [[span]]
        side_deals: list[list[Progress]] = [[] for _ in self._sides]
        for deal in deals:
            given = cut(list(chain.from_iterable(rest)), deal.given)[:-1]
            halves = [cut(part, [taken]) for part, taken in zip(given, deal.delivered)]
            delivered, rest = [half[0] for half in halves], [half[1] for half in halves]
            for i, own in enumerate(side_deals):
                own.append(Progress(self._count(i, given), self._count(i, delivered), deal.lanes))
        sides = [side.read(self._of_side(i, span), side_deals[i], reader) for i, side in enumerate(self._sides)]
        left, size = self._left, self.size
        for position in chain.from_iterable(rest[reader.number]):
            yield next(sides[position * left % size + left < size])
