"""Splits in which a sample's side depends only on its identity, the weights and the seed. These are pure functions.

Each sample gets a point in [0, 1), and each part is an interval. Existing splits refer to these results, so a change here
requires a new method in frozen.py.
"""

from __future__ import annotations

import datetime
import numbers
import uuid
from collections.abc import Iterable, Sequence
from functools import lru_cache
from itertools import accumulate, pairwise
from typing import Any, NamedTuple

import numpy

from .._sets._sample_list import SampleList
from .._tables._identity import key_of
from ..bucket import _raw
from ..errors import Invalid
from ._layouts import permutation
from ._orders import digest_of

_COUNTED_ROWS = 1 << 16  # at a time
_BITS = 20
_PERIOD = 1 << _BITS


def bounds(weights: Sequence[float], scale: int) -> list[int]:
    sums = [0, *accumulate(weights)]
    return [round(scale * part / sums[-1]) for part in sums]


# ---- by a name or a value ----


def _text(value: Any) -> bytes:
    """7, 7.0 and "7" are one identity, because new files can change the type of a column."""
    if isinstance(value, (str, bytes)):
        return _raw(value)
    if isinstance(value, (tuple, list)):
        return b"\0".join(map(_text, value))
    if isinstance(value, numbers.Real) and value % 1 == 0:
        return b"%d" % int(value)  # type: ignore[call-overload]
    if value is None or isinstance(value, (numbers.Number, numpy.bool_, datetime.date, datetime.time, uuid.UUID)):
        return str(value).encode()
    raise Invalid(f"a split requires text, numbers, dates or tuples of them, but `by` gives {value!r:.80}")


def name_of(value: Any) -> str:
    """A text that has the same key as the value."""
    return _text(value).decode("utf-8", "surrogateescape")


def keys_of(values: Iterable[Any]) -> Any:
    return numpy.fromiter(map(key_of, map(_text, values)), "uint32")


def _intervals(weights: Sequence[float], scale: int) -> list[range]:
    return [range(start, stop) for start, stop in pairwise(bounds(weights, scale))]


def _within(interval: range, points: Any) -> Any:
    return (interval.start <= points) & (points < interval.stop)


def _points_of(keys: Any, salt: int) -> Any:
    """The mixing function is that of SplitMix64."""
    mixed = keys.astype("uint64") ^ numpy.uint64(salt)
    for shift, factor in (30, 0xBF58476D1CE4E5B9), (27, 0x94D049BB133111EB):
        mixed = (mixed ^ mixed >> numpy.uint64(shift)) * numpy.uint64(factor)
    return (mixed >> numpy.uint64(32)).view("int64")


def parts_of(keys: Any, weights: Sequence[float], salt: int) -> list[Any]:
    """For each part, the indexes of its keys."""
    points = _points_of(keys, salt)
    return [numpy.flatnonzero(_within(interval, points)) for interval in _intervals(weights, 1 << 32)]


class ByKey(NamedTuple):
    """One part of a split by the keys that a frozen data set stores. Its rows are computed when a block is read."""

    salt: int
    points: range
    frozen: SampleList
    firsts: Any  # for each block, the number of its first row
    sizes: Any  # the rows of each whole block

    def _has(self, start: int, stop: int) -> Any:
        return _within(self.points, _points_of(numpy.frombuffer(self.frozen._keys[start:stop], "uint32"), self.salt))

    def rows(self, block: int, among: Any = None) -> Any:
        has = self._has(self.firsts[block], self.firsts[block] + self.sizes[block])
        return numpy.flatnonzero(has) if among is None else among[has[among]]

    def counts(self) -> Any:
        counts: list[int] = []
        for firsts in numpy.split(self.firsts, numpy.flatnonzero(numpy.diff(self.firsts // _COUNTED_ROWS)) + 1):
            has = self._has(firsts[0], firsts[-1] + self.sizes[len(counts) + len(firsts) - 1])
            counts += numpy.add.reduceat(has, firsts - firsts[0], dtype="int64").tolist()
        return numpy.array(counts, "int64")


def sides_by_key(frozen: SampleList, table: Any, weights: Sequence[float], salt: int) -> list[ByKey]:
    sizes = table[:, 3]
    firsts = numpy.cumsum(sizes) - sizes
    return [ByKey(salt, interval, frozen, firsts, sizes) for interval in _intervals(weights, 1 << 32)]


# ---- by the place in a file ----


@lru_cache(8)
def _points(salt: int) -> Any:
    """A random permutation in which any range of neighbours is spread evenly, so that each file gives each part its share."""
    points, coins = numpy.arange(_PERIOD, dtype="int32").reshape(1, -1), permutation(_PERIOD, salt)[::2].astype("int32")
    for level in range(_BITS):  # Of two consecutive points, a coin sends one to each half.
        low, high = points[:, ::2], points[:, 1::2]
        swap = (high - low) * (coins >> level & 1).reshape(low.shape)
        points = numpy.stack([low + swap, high - swap], axis=1).reshape(2 * len(points), -1)
    return points.ravel()


class ByPlace(NamedTuple):
    """One part of a split by place. Its rows are computed when a block is read, and are counted without being listed."""

    salt: int
    points: range
    run: int  # neighbouring rows that share a point
    firsts: Any  # for each block, the place of its first row
    sizes: Any  # the rows of each whole block

    def rows(self, block: int, among: Any = None) -> Any:
        rows = numpy.arange(self.sizes[block]) if among is None else among
        return rows[_within(self.points, _points(self.salt)[(self.firsts[block] + rows) // self.run % _PERIOD])]

    def counts(self) -> Any:
        has = _within(self.points, _points(self.salt))
        own = numpy.flatnonzero(has)

        def before(places: Any) -> Any:
            periods, at = numpy.divmod(places // self.run, _PERIOD)
            return (periods * len(own) + own.searchsorted(at)) * self.run + has[at] * (places % self.run)

        return before(self.firsts + self.sizes) - before(self.firsts)


def sides_by_place(names: list[str], table: Any, weights: Sequence[float], salt: int, run: int) -> list[ByPlace]:
    """`table` has the blocks of the files `names`. Each file begins at a place that follows from its name."""
    files, sizes = table[:, 0], table[:, 3]
    starts = numpy.cumsum(sizes) - sizes
    offsets = numpy.array([digest_of(name, salt) % _PERIOD * run for name in names])
    firsts = starts - starts[files.searchsorted(files)] + offsets[files]
    return [ByPlace(salt, interval, run, firsts, sizes) for interval in _intervals(weights, _PERIOD)]
