"""Finds the rows that were edited, and the columns in which they were, for splits. It requires NumPy."""

from __future__ import annotations

from array import array
from collections.abc import Container
from functools import cached_property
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
_LONG_BYTES = 20  # Two rows hardly share such a value by chance, unlike a label, a date or a time.
_MOST_SHARING = 10  # A long value in more rows than these is boilerplate, such as a system prompt.
_NEARLY_ALL = 0.98


def _columns(frozen: SampleList) -> set[str]:
    if not all("columns" in file for file in frozen._files):
        raise Invalid(f"{frozen.uri} has too many columns to compare")
    folders = _folders.partitions([file["name"] for file in frozen._files])[0]
    return {column for file in frozen._files for column in _aliases.shown(file)}.union(folders)


def _spelling(value: Any) -> bytes:
    """Unlike a row's identity, `by` distinguishes "Bob " from "Bob"."""
    return _text(value) if value is None or isinstance(value, (str, int, float)) else data_of(value)


def _hash(value: Any) -> int:
    """The lowest bit of the hash says whether the value is long."""
    text = _spelling(value)
    return _core.xxh64(text) & ~1 | (len(text) >= _LONG_BYTES and isinstance(value, (str, bytes, list, dict)))


def _is_long(hashes: Any) -> Any:
    return hashes & 1 == 1


def _hashes(frozen: SampleList, names: Container[str], columns: list[str]) -> Any:
    """A matrix with the hash of each value in these files."""
    table, found = Blocks(frozen, columns, None, None, False, 0), array("Q")
    blocks = numpy.flatnonzero(numpy.array([file["name"] in names for file in frozen._files])[table._table[:, 0]])
    rows = table.sizes[blocks].sum()
    if rows * len(columns) > _MOST_VALUES or table._stored_bytes()[blocks].sum() > _MOST_BYTES:
        raise Invalid(f"the changed files of {frozen.uri} are too large to compare")
    progress = _engines.log_progress(f"freeze: compared %d of {rows} rows of {frozen.uri}")
    for number, row in enumerate(chain.from_iterable(table.whole(blocks.tolist())), 1):
        found.extend(_hash(row[column]) for column in columns)
        progress(number)
    # With a factor for each column, the sum of a row is a hash of that row. Odd factors keep the lowest bit.
    return numpy.frombuffer(found, "uint64").reshape(-1, len(columns)) * numpy.arange(1, 2 * len(columns), 2, dtype="uint64")


def _surplus(own: Any, other: Any) -> Any:
    """The indexes of the values that remain when each value of `other` cancels one equal value."""
    order = own.argsort()
    own, other = own[order], numpy.sort(other)
    return order[numpy.arange(len(own)) - own.searchsorted(own) >= other.searchsorted(own, "right") - other.searchsorted(own)]


def _is_unique(values: Any) -> bool:
    return len(numpy.unique(values)) == len(values)


def _occurrences(values: Any) -> Any:
    """For each value, how often it occurs."""
    _, inverse, counts = numpy.unique(values, return_inverse=True, return_counts=True)
    return counts[inverse]


def _distinct(rows: Any) -> tuple[Any, Any, Any]:
    """The rows without duplicates, in the order of their sums; the number of each; and for each row, its index among them."""
    _, numbers, indexes = numpy.unique(rows.sum(1), return_index=True, return_inverse=True)
    return rows[numbers], numbers, indexes


def _variety(*versions: Any) -> Any:
    """For each column, the share of its values that differ, in the version where that is lowest."""
    return numpy.min([[len(numpy.unique(column)) / max(len(column), 1) for column in rows.T] for rows in versions], axis=0)


def _origins(before: Any, after: Any) -> Any:
    """For each row of `after`, the number of the row of `before` that it is or was edited from, or -1.

    An edited row is recognized by a value that occurs once in each version, where duplicate rows count as one. A deleted and an
    added row can share a short value by chance, so such a value counts only in the columns that tell the rows apart best.
    A column may only number the rows. So no edit is followed if two columns, or a row's other values, disagree."""
    (before, numbers, _), (after, _, indexes) = _distinct(before), _distinct(after)
    sums, origins = (before.sum(1), after.sum(1)), numpy.full(len(after), -1)
    _, kept, still = numpy.intersect1d(*sums, assume_unique=True, return_indices=True)
    origins[still] = numbers[kept]
    gone, come = numpy.flatnonzero(~numpy.isin(*sums)), numpy.flatnonzero(origins < 0)

    def pairs(old: Any, new: Any, also_short: bool = True) -> Any:
        i, k = gone[_occurrences(old)[gone] == 1], come[_occurrences(new)[come] == 1]
        shared, left, right = numpy.intersect1d(old[i], new[k], return_indices=True)
        return numpy.stack([i[left], k[right]], axis=1)[_is_long(shared) | also_short]

    variety = _variety(before, after)
    identifies = (variety > 0.5) & (variety >= _NEARLY_ALL * variety.max())
    edits = numpy.concatenate([pairs(*column) for column in zip(before.T, after.T, identifies)])
    renumbered = [pairs(sums[0] - old, sums[1] - new) for old, new in zip(before.T[identifies], after.T[identifies])]
    if all(map(_is_unique, numpy.unique(numpy.concatenate([edits, *renumbered]), axis=0).T)):
        origins[edits[:, 1]] = numbers[edits[:, 0]]
    return origins[indexes]


def _shared(before: Any, after: Any, origins: Any) -> Any:
    """For each column, the number of long values that an unmatched old row shares with an unmatched new row."""
    old_sums, matched = before.sum(1), origins >= 0
    gone, come = before[_surplus(old_sums, old_sums[origins[matched]])], after[~matched]
    counts = []
    for column, *versions in zip(range(before.shape[1]), _distinct(before)[0].T, _distinct(after)[0].T):
        common = numpy.concatenate([values[_occurrences(values) > _MOST_SHARING] for values in versions])
        counts.append(_is_long(numpy.setdiff1d(numpy.intersect1d(gone[:, column], come[:, column]), common)).sum())
    return numpy.array(counts)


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

    @cached_property
    def origins(self) -> Any:
        """The result of _origins(), in which rows are numbered within these files."""
        return _origins(self._before, self._after) if self._before.size and self._after.size else numpy.full(len(self._after), -1)

    def shared_column(self) -> str | None:
        """The column by which rows seem to be edited, although they could not be followed."""
        counts = _shared(self._before, self._after, self.origins)
        return self._columns[counts.argmax()] if counts.any() else None

    def stable_column(self) -> str:
        """The column that tells the rows apart best, among those that the followed edits have left alone."""
        matched = self.origins >= 0
        is_kept = (self._before[self.origins[matched]] == self._after[matched]).all(0)
        return self._columns[(_variety(self._before, self._after) + is_kept).argmax()]
