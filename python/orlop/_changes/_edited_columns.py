"""Finds the columns in which rows may have been edited, for a split with `by`. It requires NumPy."""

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


def _edited(before: Any, after: Any) -> Any:
    """For each column, whether a row that is gone may have become a new row with another value there."""
    gone, come = (own[_surplus(own.sum(1), other.sum(1))] for own, other in ((before, after), (after, before)))
    edited, gone_sums, come_sums = numpy.zeros(before.shape[1], bool), gone.sum(1), come.sum(1)
    for column, (old, new) in enumerate(zip(gone.T, come.T)):
        edited[column] |= len(_surplus(old, new)) > 0 and len(_surplus(new, old)) > 0
        # Renumbering keeps the set of values. A row is then recognized by all its other columns, or by a unique column.
        edited[column] |= numpy.isin(gone_sums - old, come_sums - new).any()
        if all(len(numpy.unique(each[:, column])) == len(each) for each in (before, after)):
            _, i, k = numpy.intersect1d(old, new, return_indices=True)
            edited |= (gone[i] != come[k]).any(0)
    return edited


def find(earlier: SampleList, table: SampleList, old: Container[str], new: Container[str]) -> set[str]:
    """Compares the files `old` with the files `new`. An added or removed column counts as edited."""
    had, has = ({column for column in _columns(each) if not column.startswith("__index_level_")} for each in (earlier, table))
    columns = sorted(had & has)
    edited = _edited(_hashes(earlier, old, columns), _hashes(table, new, columns))
    return {column for column, is_edited in zip(columns, edited) if is_edited} | (had ^ has)
