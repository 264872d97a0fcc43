"""Random access to rows, lines and windows. A row is decoded with its block, so recent blocks stay in memory."""

from __future__ import annotations

import os
import threading
from collections import OrderedDict
from typing import TYPE_CHECKING, Any

import numpy

from .._client._printable import log
from .._tables._formats import Windows

if TYPE_CHECKING:
    from ._blocks import Blocks


class Access:
    """Any number of threads may call take(). A forked process keeps the cached blocks."""

    def __init__(self, table: Blocks, budget: int) -> None:
        self._table, self._budget, self._opened = table, budget, table.opener()
        self._ends, self._memory = numpy.cumsum(table.sizes), table.memory(0)
        self._cache: OrderedDict[tuple[int, int], tuple[list[Any], int]] = OrderedDict()  # by block and first row
        self._used, self._has_warned = 0, False
        self._locks: dict[int, threading.Lock] = {}  # by process, because a fork may happen while one is held

    def take(self, indexes: list[int]) -> list[Any]:
        table, samples = self._table, [None] * len(indexes)
        blocks = self._ends.searchsorted(indexes, "right").tolist()
        for at in sorted(range(len(indexes)), key=indexes.__getitem__):
            block = blocks[at]
            row = indexes[at] - int(self._ends[block] - table.sizes[block])
            stored = self._window(block, row) if isinstance(table._format, Windows) else self._row(block, row)
            (samples[at],) = table.decoded(int(table._table[block, 0]), stored, None)
        return samples

    def _window(self, block: int, row: int) -> Any:
        table = self._table
        rows = numpy.array([row]) if (chosen := table.rows_of(block)) is None else chosen[row : row + 1]
        return next(table.stored(table._block(block), [(0, rows)], self._opened))

    def _row(self, block: int, row: int) -> Any:
        """A block that would take more than half of the budget is cached in parts."""
        size, memory = int(self._table.sizes[block]), max(int(self._memory[block]), 1)
        step = max(min(size * self._budget // (2 * memory), size), 1)
        first, row = row - row % step, row % step
        with self._locks.setdefault(os.getpid(), threading.Lock()):
            if (key := (block, first)) not in self._cache:
                self._make_room(cost := memory * step // size)
                self._cache[key] = self._load(block, first, first + step), cost
                self._used += cost
            self._cache.move_to_end(key)
            chunks = self._cache[key][0]
        for chunk in chunks:
            if row < len(chunk):
                return chunk[row : row + 1]
            row -= len(chunk)
        raise AssertionError("the block has as many rows as its index says")

    def _load(self, block: int, start: int, stop: int) -> list[Any]:
        wanted = []
        for chunk in self._table.chunks(block, None, 0):
            if len(rows := chunk.rows[max(start, 0) : max(stop, 0)]):
                wanted.append((chunk.number, rows))
            start, stop = start - len(chunk.rows), stop - len(chunk.rows)
        return list(self._table.stored(self._table._block(block), wanted, self._opened))

    def _make_room(self, cost: int) -> None:
        while self._cache and self._used + cost > self._budget:
            self._used -= self._cache.popitem(last=False)[1][1]
            if not self._has_warned:
                self._has_warned = True
                log.warning(
                    "%s does not fit %d MiB, so random access reads its blocks again and again: pass shuffle_bytes=%d << 20 "
                    "(the memory of each worker), choose fewer columns, or read it with Samples",
                    self._table._frozen.uri, self._budget >> 20, (int(self._memory.sum()) >> 20) + 1,
                )
