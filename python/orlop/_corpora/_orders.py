"""The order of a corpus, and how one reader reads its part.

An order is endless: epoch e has the positions from e * size to (e + 1) * size. What is at a position depends only on the
corpus and the seed. Nothing here has a state, so a reader can begin anywhere.
"""

from __future__ import annotations

import copy
import json
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import chain, cycle, groupby, islice
from operator import sub
from typing import Any, NamedTuple

from .. import _core
from .._client._limits import Pool
from .._client._printable import log
from .._sets._source import Bad, name_of
from .._tables import _floats
from ..errors import Invalid
from ._shares import Progress, Spans, after_round_robin, cut, in_proportion, length

LANES = 16
_LANE_BYTES = 8 << 20
_THREADS = 2
BLOCKS_AHEAD = 8
_END = 1 << 62


def digest_of(*values: Any) -> int:
    return _core.xxh64(json.dumps(values, default=int).encode()) >> 1


class Reader(NamedTuple):
    number: int  # in the latest deal
    seed: int | None  # None: the samples are not shuffled
    pool: Pool  # reads ahead
    options: dict[str, Any]  # for Source.read()
    cache: dict[Any, Any]  # what the lanes of this reader share
    tensor: Callable[[Any], Any] | None = None  # if set, rows keep their stored types, and lists become tensors
    by_epoch: bool = False  # the readers of a mix finish an epoch of a corpus together before they begin the next
    names_only: bool = False  # yields the names of objects, and the file and number of rows, instead of reading them
    floats: frozenset[_floats.Field] = frozenset()  # the fields that have floats in some corpus of an enclosing mix
    blocks: Pool | None = None  # loads several small blocks at once, for a thread of `pool`


class Unread(NamedTuple):
    """The positions of a corpus that a run has not delivered."""

    digest: int
    seed: int | None
    spans: Spans


class Order(ABC):
    size: int
    digest: int

    @abstractmethod
    def read(self, span: range, deals: list[Progress], reader: Reader) -> Iterator[Any]:
        """The samples that the reader has yet to deliver, if the span was divided by these deals."""

    @abstractmethod
    def unread(self, span: range, deals: list[Progress], reader: Reader) -> list[Unread]:
        """For each corpus, what the deals have left of the span, and everything after the span."""

    @abstractmethod
    def continued(self, unread: list[Unread]) -> Order:
        """This order with each corpus at its position in `unread`. The entries that are used are removed."""

    @abstractmethod
    def corpora(self) -> list[Sequential]:
        """The corpora that this order reads."""

    def check_options(self, etl: str | None, verify: bool) -> None:
        """Raises ValueError unless the order can be read with these arguments of Samples."""
        if etl or not verify:
            raise ValueError("a corpus cannot be read with `etl` or verify=False, unless it consists of manifests")

    @abstractmethod
    def advice(self) -> list[str]:
        """Why this order is far from a full shuffle, and the remedy."""

    @abstractmethod
    def distinct(self, seen: set[int]) -> Order:
        """This order with another shuffle for each corpus whose digest is in `seen`. Its digests are added to `seen`."""

    def take(self, indexes: list[int]) -> list[Any]:
        """The samples at these positions of the unshuffled order; a Bad for each that cannot be read."""
        raise Invalid("a packed or mixed corpus has no random access: index it before pack() and mix(), or use tokenize()")

    def warn(self) -> None:
        for text in dict.fromkeys(self.advice()):
            log.warning("%s", text)

    def float_fields(self) -> frozenset[_floats.Field]:
        """The fields whose numbers are known to arrive as floats."""
        return frozenset()

    def stored_tokens(self) -> Order | None:
        """If the samples are token windows: the same order, with views of the stored type instead of int64 copies."""
        return None

    def as_tuples(self) -> Order | None:
        """If the samples are a table's unchanged rows: the same order, with the tuples of _columns.rows() instead of dicts."""
        return None


def read(
    order: Order,
    seed: int | None,
    epoch: int,
    deals: list[Progress],
    number: int,
    options: dict[str, Any],
    tensor: Callable[[Any], Any] | None = None,
    names_only: bool = False,
) -> Iterator[Any]:
    pool = Pool(_THREADS, thread_name_prefix="orlop-corpus")
    blocks = Pool(BLOCKS_AHEAD, thread_name_prefix="orlop-blocks")
    try:
        span = range(epoch * order.size, (epoch + 1) * order.size)
        yield from order.read(span, deals, Reader(number, seed, pool, options, {}, tensor, names_only=names_only, blocks=blocks))
    finally:
        for each in pool, blocks:
            each.shutdown(wait=False, cancel_futures=True)


def unread(order: Order, seed: int | None, epoch: int, deals: list[Progress]) -> list[Unread]:
    with Pool(1) as pool:
        return order.unread(range(epoch * order.size, (epoch + 1) * order.size), deals, Reader(0, seed, pool, {}, {}))


class Sequential(Order):
    """An order that goes through one block after another. A reader cuts its part into lanes, and interleaves them."""

    budget: int | None = None  # shuffle_bytes; None with method 1
    groups = 0  # of blocks that are shuffled together (_layouts.py); 0 if the blocks are streamed
    method = 1  # of the frozen data set
    _repeat = 0  # how often the same corpus comes earlier in a mix

    @abstractmethod
    def samples(self, epoch: int, span: range, reader: Reader) -> Iterator[Any]:
        """The samples at these positions of one epoch."""

    @abstractmethod
    def block_start(self, epoch: int, position: int, reader: Reader) -> int:
        """The nearest position of the epoch, at or before this one, at which reading is cheap to begin."""

    def most_lanes(self, samples: int) -> int:
        return samples

    def corpora(self) -> list[Sequential]:
        return [self]

    def distinct(self, seen: set[int]) -> Order:
        own = self
        while own.digest in seen and self.method > 2:
            own = copy.copy(own)
            own.digest, own._repeat = digest_of(own.digest, "repeat"), own._repeat + 1
        seen.add(own.digest)
        return own

    def _reseeded(self, reader: Reader) -> Reader:
        return reader._replace(seed=digest_of(reader.seed, self._repeat)) if self._repeat and reader.seed is not None else reader

    def continued(self, unread: list[Unread]) -> Order:
        for i, own in enumerate(unread):
            if own.digest == self.digest:
                return Continued(self, unread.pop(i))
        return self

    def read(self, span: range, deals: list[Progress], reader: Reader) -> Iterator[Any]:
        return self.read_spans([span], deals, reader)

    def unread(self, span: range, deals: list[Progress], reader: Reader) -> list[Unread]:
        return [Unread(self.digest, reader.seed, [*self.unread_spans([span], deals, reader), range(span.stop, _END)])]

    def read_spans(self, spans: Spans, deals: list[Progress], reader: Reader) -> Iterator[Any]:
        reader = self._reseeded(reader)
        for stage, (*earlier, deal) in self._stages(spans, deals, reader):
            rest = self._rest(stage, earlier, reader)
            part, taken = cut(rest, deal.given)[reader.number], deal.delivered[reader.number]
            active: Any = [self._read_lane(lane, reader) for lane in self._lanes(part, deal.lanes, taken, reader)]
            for count in range(len(active), 0, -1):
                active = cycle(islice(active, count))  # drops the lane that has just ended
                yield from map(next, active) if count > 1 else next(active)

    def unread_spans(self, spans: Spans, deals: list[Progress], reader: Reader) -> Spans:
        reader = self._reseeded(reader)
        rest = chain.from_iterable(self._rest(*stage, reader) for stage in self._stages(spans, deals, reader))
        joined: Spans = []
        for span in sorted(rest, key=lambda span: span.start):
            joined.append(range(joined.pop().start, span.stop) if joined and joined[-1].stop == span.start else span)
        return joined

    def _rest(self, rest: Spans, deals: list[Progress], reader: Reader) -> Spans:
        for deal in deals:
            parts = zip(cut(rest, deal.given), deal.delivered)
            lanes = (self._lanes(part, deal.lanes, taken, reader) for part, taken in parts)
            rest = list(chain.from_iterable(chain.from_iterable(lanes)))
        return rest

    def _stages(self, spans: Spans, deals: list[Progress], reader: Reader) -> Iterator[tuple[Spans, list[Progress]]]:
        """The parts that are divided among the readers one after another, each with its share of the deals."""
        if not reader.by_epoch:
            yield spans, deals
            return
        left = list(deals)
        for epoch, pieces in groupby(self._by_epoch(cut(spans, [sum(deals[0].given)])[0]), lambda piece: piece[0]):
            stage, shares = [span for _, span in pieces], []
            n = length(stage)
            for i, deal in enumerate(left):
                given = in_proportion(n, deal.given, digest_of(epoch))
                delivered = [min(pair) for pair in zip(given, deal.delivered)]
                shares.append(Progress(given, delivered, deal.lanes))
                left[i] = Progress([*map(sub, deal.given, given)], [*map(sub, deal.delivered, delivered)], deal.lanes)
                n -= sum(delivered)
            yield stage, shares

    def _by_epoch(self, spans: Spans) -> Iterator[tuple[int, range]]:
        n = self.size
        for span in spans:
            for epoch in range(span[0] // n, span[-1] // n + 1):
                yield epoch, range(max(span.start, epoch * n), min(span.stop, (epoch + 1) * n))

    def _lanes(self, part: Spans, count: int, taken: int, reader: Reader) -> list[Spans]:
        """Lanes of about equal length that begin with a block, so that no block is read twice."""
        total = length(part)
        count = min(count, self.budget // _LANE_BYTES) if self.budget else count
        count = 1 if reader.seed is None or self.groups else max(min(count, self.most_lanes(total)), 1)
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
            self.samples(epoch, range(span.start - epoch * n, span.stop - epoch * n), reader)
            for epoch, span in self._by_epoch(lane)
        )


class Continued(Order):
    """What an earlier run has left of a corpus, in the order of that run's seed."""

    def __init__(self, inner: Sequential, unread: Unread) -> None:
        self._inner, self._unread, self.size = inner, unread, inner.size
        self.digest = digest_of(inner.digest, unread.seed, [(span.start, span.stop) for span in unread.spans])

    def corpora(self) -> list[Sequential]:
        return [self._inner]

    def float_fields(self) -> frozenset[_floats.Field]:
        return self._inner.float_fields()

    def advice(self) -> list[str]:
        return self._inner.advice()

    def continued(self, unread: list[Unread]) -> Order:
        return self._inner.continued(unread)

    def distinct(self, seen: set[int]) -> Order:
        seen.add(self._inner.digest)
        return self

    def read(self, span: range, deals: list[Progress], reader: Reader) -> Iterator[Any]:
        _, spans, _ = cut(self._unread.spans, [span.start, len(span)])
        return self._inner.read_spans(spans, deals, reader._replace(seed=self._unread.seed))

    def unread(self, span: range, deals: list[Progress], reader: Reader) -> list[Unread]:
        _, spans, later = cut(self._unread.spans, [span.start, len(span)])
        rest = self._inner.unread_spans(spans, deals, reader._replace(seed=self._unread.seed))
        return [self._unread._replace(spans=rest + later)]


class Wrapper(Order):
    """Another order's samples, each in another form."""

    def __init__(self, inner: Order) -> None:
        self._inner, self.size, self.digest = inner, inner.size, inner.digest

    def around(self, inner: Order) -> Wrapper:
        wrapper = copy.copy(self)
        Wrapper.__init__(wrapper, inner)
        return wrapper

    def corpora(self) -> list[Sequential]:
        return self._inner.corpora()

    def float_fields(self) -> frozenset[_floats.Field]:
        return self._inner.float_fields()

    def check_options(self, etl: str | None, verify: bool) -> None:
        self._inner.check_options(etl, verify)

    def advice(self) -> list[str]:
        return self._inner.advice()

    def continued(self, unread: list[Unread]) -> Order:
        return self.around(self._inner.continued(unread))

    def distinct(self, seen: set[int]) -> Order:
        return self.around(self._inner.distinct(seen))

    def unread(self, span: range, deals: list[Progress], reader: Reader) -> list[Unread]:
        return self._inner.unread(span, deals, reader)


class Mapped(Wrapper):
    def __init__(self, inner: Order, function: Callable[[Any], Any]) -> None:
        super().__init__(inner)
        self._function = function

    def float_fields(self) -> frozenset[_floats.Field]:
        return frozenset()

    def _apply(self, sample: Any) -> Any:
        try:
            return sample if type(sample) is Bad else self._function(sample)
        except MemoryError:
            raise
        except Exception as e:
            return Bad(name_of(sample), e)

    def read(self, span: range, deals: list[Progress], reader: Reader) -> Iterator[Any]:
        samples = self._inner.read(span, deals, reader._replace(tensor=None, floats=frozenset()))
        return samples if reader.names_only else map(self._apply, samples)

    def take(self, indexes: list[int]) -> list[Any]:
        return list(map(self._apply, self._inner.take(indexes)))


def _read_side(side: Order, span: range, deals: list[Progress], reader: Reader) -> Iterator[Any]:
    """Gives a field one type of number in all corpora of a mix. The results of a user's function stay as they are."""
    samples = side.read(span, deals, reader)
    if reader.names_only or isinstance(side, (Mixed, Mapped)) or not (fields := reader.floats - side.float_fields()):
        return samples
    return map(partial(_floats.converted, _floats.tree_of(fields)), samples)


class Mixed(Order):
    """Two sides, evenly interleaved. More than two corpora form a balanced tree."""

    _by_epoch = False
    paused: Sequence[Unread] = ()  # the corpora of earlier mixes that this one leaves out

    def __init__(self, parts: list[Order], sizes: list[int]) -> None:
        half = (len(parts) + 1) // 2
        sides = (parts[:half], sizes[:half]), (parts[half:], sizes[half:])
        self._sides = [Mixed(p, n) if len(p) > 1 else p[0] for p, n in sides if p]
        self._left, self.size = sum(sizes[:half]), sum(sizes)
        self.digest = digest_of("mix", [part.digest for part in parts], sizes)
        self._by_epoch = any(corpus.budget is not None for corpus in self.corpora())

    def corpora(self) -> list[Sequential]:
        return [corpus for side in self._sides for corpus in side.corpora()]

    def float_fields(self) -> frozenset[_floats.Field]:
        return frozenset().union(*(side.float_fields() for side in self._sides))

    def check_options(self, etl: str | None, verify: bool) -> None:
        for side in self._sides:
            side.check_options(etl, verify)

    def advice(self) -> list[str]:
        return [text for side in self._sides for text in side.advice()]

    def warn(self) -> None:
        super().warn()
        if len({corpus.digest for corpus in self.corpora()}) < len(self.corpora()):
            log.warning(
                "this mix has the same corpus twice in the same order, so its samples come twice in a batch: "
                "name it once with the sum of its weights"
            )
        if not self._by_epoch and self._crosses_epochs():
            log.warning(
                "this mix keeps the order of earlier releases, in which samples can repeat while others are unseen: "
                "for a new run, pass shuffle_bytes=256 << 20 to load()"
            )

    def _crosses_epochs(self) -> bool:
        shares = zip(self._sides, (self._left, self.size - self._left))
        return any(side.size % n or (isinstance(side, Mixed) and side._crosses_epochs()) for side, n in shares)

    def continued(self, unread: list[Unread]) -> Mixed:
        mixed = copy.copy(self)
        mixed._sides, mixed._by_epoch, mixed.paused = [side.continued(unread) for side in self._sides], True, ()
        mixed.digest = digest_of(self.digest, [side.digest for side in mixed._sides])
        return mixed

    def distinct(self, seen: set[int]) -> Mixed:
        sides = [side.distinct(seen) for side in self._sides]
        if all(new.digest == old.digest for new, old in zip(sides, self._sides)):
            return self
        mixed = copy.copy(self)
        mixed._sides, mixed.digest = sides, digest_of(self.digest, [side.digest for side in sides])
        return mixed

    def _of_side(self, side: int, span: range) -> range:
        """The positions in a side's own order that belong to a span of the mix."""
        start, stop = span.start * self._left // self.size, span.stop * self._left // self.size
        return range(span.start - start, span.stop - stop) if side else range(start, stop)

    def _count(self, side: int, parts: list[Spans]) -> list[int]:
        return [sum(len(self._of_side(side, span)) for span in part) for part in parts]

    def _divide(self, span: range, deals: list[Progress], reader: Reader) -> tuple[list[Spans], list[Any]]:
        """What each reader has left of the mix, and the span, the deals and the reader of each side."""
        reader = reader._replace(by_epoch=reader.by_epoch or self._by_epoch)
        rest = [[span]]
        side_deals: list[list[Progress]] = [[] for _ in self._sides]
        for deal in deals:
            given = cut(list(chain.from_iterable(rest)), deal.given)[:-1]
            halves = [cut(part, [taken]) for part, taken in zip(given, deal.delivered)]
            delivered, rest = [half[0] for half in halves], [half[1] for half in halves]
            for i, own in enumerate(side_deals):
                own.append(Progress(self._count(i, given), self._count(i, delivered), deal.lanes))
        return rest, [(self._of_side(i, span), own, reader) for i, own in enumerate(side_deals)]

    def unread(self, span: range, deals: list[Progress], reader: Reader) -> list[Unread]:
        sides = zip(self._sides, self._divide(span, deals, reader)[1])
        return [*(corpus for side, share in sides for corpus in side.unread(*share)), *self.paused]

    def read(self, span: range, deals: list[Progress], reader: Reader) -> Iterator[Any]:
        rest, shares = self._divide(span, deals, reader._replace(floats=reader.floats | self.float_fields()))
        sides = [_read_side(side, *share) for side, share in zip(self._sides, shares)]
        left, size = self._left, self.size
        for position in chain.from_iterable(rest[reader.number]):
            yield next(sides[position * left % size + left < size])
