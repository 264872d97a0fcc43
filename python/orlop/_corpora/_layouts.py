"""The order of the blocks in an epoch, and the groups whose samples are shuffled together. These are pure functions.

Saved positions refer to these results, so a change here requires a new method in frozen.py.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache
from typing import Any

import numpy

from .. import _core
from ._orders import Reader

_GROUPS_IN_BUDGET = 3  # one is delivered, one is loaded, and decoding takes the rest
_FEWEST_BLOCKS = 12  # with fewer in a group, streaming mixes more blocks
GOOD_BLOCKS = 32


def permutation(n: int, seed: int | None, *key: int) -> Any:
    """NumPy's generators are not used, because their results may change between releases."""
    if seed is None:
        return numpy.arange(n)
    mixed = _core.xxh64(b"%d " * (len(key) + 1) % (seed, *key))
    return numpy.frombuffer(_core.order(mixed, 0, n), "uint32").astype("int64")


def budget_for(memory: Any, blocks: int) -> int:
    """The least budget that holds everything, or gives the median byte a group of so many blocks."""
    ordered = numpy.sort(memory)
    sums = numpy.cumsum(ordered)
    typical = int(ordered[sums.searchsorted(sums[-1] // 2)])
    return min(int(sums[-1]), _GROUPS_IN_BUDGET * max(blocks * typical, 2 * int(ordered[-1])))


def count_groups(memory: Any, budget: int) -> int:
    """The number of groups in an epoch, or 0 if the blocks are too large and must be streamed."""
    if budget < budget_for(memory, _FEWEST_BLOCKS):
        return 0
    total = int(memory.sum())
    return 1 if total <= budget else -(-total * _GROUPS_IN_BUDGET // budget)


class Layout:
    """The blocks in the order of an epoch. `sizes` counts their samples or their tokens."""

    def __init__(self, sizes: Any, seed: int | None, epoch: int) -> None:
        order = permutation(len(sizes), seed, epoch)
        self._blocks = order[sizes[order] > 0]
        self._starts = numpy.concatenate([[0], numpy.cumsum(sizes[self._blocks])])

    @classmethod
    def of(cls, sizes: Any, epoch: int, reader: Reader) -> Layout:
        cached = lru_cache(2)(lambda epoch, seed=reader.seed: cls(sizes, seed, epoch))
        return reader.cache.setdefault((id(sizes), reader.seed), cached)(epoch)  # type: ignore[no-any-return]

    def _find(self, position: int) -> int:
        return int(self._starts.searchsorted(position, "right")) - 1

    def block_start(self, position: int) -> int:
        return int(self._starts[self._find(position)])

    def blocks(self, span: range) -> Iterator[tuple[int, int, int]]:
        """Each block in the span, with the span's start and stop counted from the start of the block."""
        for i in range(self._find(span[0]), self._find(span[-1]) + 1):
            first = int(self._starts[i])
            yield int(self._blocks[i]), span.start - first, span.stop - first


class Groups:
    """The groups of an epoch. They take about the same memory, and each has blocks from all over the stored order."""

    def __init__(self, sizes: Any, memory: Any, count: int, seed: int | None, epoch: int) -> None:
        present = numpy.flatnonzero(sizes).astype("int32")
        grid = numpy.full((count, -(-len(present) // count)), -1, "int32")
        for column in range(grid.shape[1]):
            neighbours = present[column * count : (column + 1) * count]
            grid[permutation(count, seed, epoch, -2, column)[: len(neighbours)], column] = neighbours
        self._blocks = grid[grid >= 0]
        sums = numpy.cumsum(memory[self._blocks])
        total = int(sums[-1])
        firsts = numpy.unique(sums.searchsorted([total * i // count for i in range(count)], "right"))
        self._firsts = [*firsts.tolist(), len(self._blocks)]
        self._ends = numpy.cumsum(numpy.add.reduceat(sizes[self._blocks], firsts))

    def within(self, span: range) -> Iterator[tuple[list[int], int, int]]:
        """The blocks of each group in the span, with the span's start and stop counted from the start of the group."""
        first, last = self._ends.searchsorted([span[0], span[-1]], "right").tolist()
        for i in range(first, last + 1):
            before = int(self._ends[i - 1]) if i else 0
            blocks = self._blocks[self._firsts[i] : self._firsts[i + 1]].tolist()
            yield blocks, max(span.start - before, 0), span.stop - before
