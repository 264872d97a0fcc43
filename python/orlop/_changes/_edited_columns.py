"""Finds the rows that were edited, and the columns in which they were, for splits. It requires NumPy."""

from __future__ import annotations

from array import array
from collections.abc import Container
from itertools import chain
from typing import Any

import numpy

from .. import _core
from .._corpora._blocks import Blocks
from .._corpora._splitting import _text
from .._sets import _engines
from .._sets._sample_list import SampleList
from .._tables import _aliases, _folders
from .._tables._identity import data_of
from ..errors import Invalid

_MOST_VALUES = 10_000_000
_MOST_BYTES = 1 << 30


def _columns(frozen: SampleList) -> set[str]:
    if not all("columns" in file for file in frozen._files):
        raise Invalid(f"{frozen.uri} has too many columns to compare")
    folders = _folders.partitions([file["name"] for file in frozen._files])[0]
    return {column for file in frozen._files for column in _aliases.shown(file)}.union(folders)


def _spelling(value: Any) -> bytes:
    """Unlike a row's identity, `by` distinguishes "Bob " from "Bob"."""
    return _text(value) if value is None or isinstance(value, (str, int, float)) else data_of(value)


def _hashes(frozen: SampleList, names: Container[str], columns: list[str]) -> Any:
    """A matrix with the hash of each value in these files."""
    table, found = Blocks(frozen, columns, None, None, False, 0), array("Q")
    blocks = numpy.flatnonzero(numpy.array([file["name"] in names for file in frozen._files])[table._table[:, 0]])
    rows = table.sizes[blocks].sum()
    if rows * len(columns) > _MOST_VALUES or table._stored_bytes()[blocks].sum() > _MOST_BYTES:
        raise Invalid(f"the changed files of {frozen.uri} are too large to compare")
    progress = _engines.log_progress(f"freeze: compared %d of {rows} rows of {frozen.uri}")
    for number, row in enumerate(chain.from_iterable(table.whole(blocks.tolist())), 1):
        found.extend(_core.xxh64(_spelling(row[column])) for column in columns)
        progress(number)
    # With a factor for each column, the sum of a row is a hash of that row.
    return numpy.frombuffer(found, "uint64").reshape(-1, len(columns)) * numpy.arange(1, 2 * len(columns), 2, dtype="uint64")


def _surplus(own: Any, other: Any) -> Any:
    """The indexes of the values that remain when each value of `other` cancels one equal value."""
    order = own.argsort()
    own, other = own[order], numpy.sort(other)
    return order[numpy.arange(len(own)) - own.searchsorted(own) >= other.searchsorted(own, "right") - other.searchsorted(own)]


def _is_unique(values: Any) -> bool:
    return len(numpy.unique(values)) == len(values)


def _singles(values: Any) -> Any:
    """For each value, whether it occurs once."""
    _, inverse, counts = numpy.unique(values, return_inverse=True, return_counts=True)
    return counts[inverse] == 1


def _origins(before: Any, after: Any) -> Any:
    """For each row of `after`, the number of the row of `before` that it is or was edited from, or -1.

    A unique column may only number the rows. So no edit is followed if two columns, or a row's other values, disagree."""
    sums, origins = (before.sum(1), after.sum(1)), numpy.full(len(after), -1)
    order = sums[0].argsort()
    nearest = order[sums[0].searchsorted(sums[1], sorter=order) % len(order)]
    is_kept = sums[0][nearest] == sums[1]
    origins[is_kept] = nearest[is_kept]
    gone, come = numpy.flatnonzero(~numpy.isin(*sums)), numpy.flatnonzero(~is_kept)

    def pairs(old: Any, new: Any) -> Any:
        i, k = gone[_singles(old)[gone]], come[_singles(new)[come]]
        _, left, right = numpy.intersect1d(old[i], new[k], return_indices=True)
        return numpy.stack([i[left], k[right]], axis=1)

    unique = [(old, new) for old, new in zip(before.T, after.T) if _is_unique(old) and _is_unique(new)]
    if unique:
        edits = numpy.concatenate([pairs(old, new) for old, new in unique])
        renumbered = [pairs(sums[0] - old, sums[1] - new) for old, new in unique]
        if all(map(_is_unique, numpy.unique(numpy.concatenate([edits, *renumbered]), axis=0).T)):
            origins[edits[:, 1]] = edits[:, 0]
    return origins


def _edited(before: Any, after: Any) -> Any:
    """For each column, whether a row that is gone may have become a new row with another value there."""
    gone, come = (own[_surplus(own.sum(1), other.sum(1))] for own, other in ((before, after), (after, before)))
    edited, gone_sums, come_sums = numpy.zeros(before.shape[1], bool), gone.sum(1), come.sum(1)
    for column, (old, new) in enumerate(zip(gone.T, come.T)):
        edited[column] |= len(_surplus(old, new)) > 0 and len(_surplus(new, old)) > 0
        # Renumbering keeps the set of values. A row is then recognized by all its other columns, or by a unique column.
        edited[column] |= numpy.isin(gone_sums - old, come_sums - new).any()
        if _is_unique(before[:, column]) and _is_unique(after[:, column]):
            _, i, k = numpy.intersect1d(old, new, return_indices=True)
            edited |= (gone[i] != come[k]).any(0)
    return edited


class Compared:
    """The values of the files `old` and of the files `new`."""

    def __init__(self, earlier: SampleList, table: SampleList, old: Container[str], new: Container[str]) -> None:
        had, has = ({column for column in _columns(each) if not column.startswith("__index_level_")} for each in (earlier, table))
        self._columns, self._unshared = sorted(had & has), had ^ has
        self._before, self._after = _hashes(earlier, old, self._columns), _hashes(table, new, self._columns)

    def edited_columns(self) -> set[str]:
        """An added or removed column counts as edited."""
        return {column for column, is_edited in zip(self._columns, _edited(self._before, self._after)) if is_edited} | self._unshared

    def origins(self) -> Any:
        """The result of _origins(), in which rows are numbered within these files."""
        return _origins(self._before, self._after) if len(self._before) else numpy.full(len(self._after), -1)
