"""Compares the rows of a new table with those of the previous data set, for _succession.py. It requires NumPy."""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping
from functools import partial
from itertools import chain
from typing import Any

import numpy

from .._corpora._blocks import Blocks
from .._corpora._manifests import Manifest
from .._corpora._splitting import name_of
from .._sets import _engines, _renames
from .._sets._sample_list import SampleList
from .._sets._templates import Form
from ..errors import Changed, Denied, Invalid, NotFound


def _of_files(frozen: SampleList, table: Blocks, names: Container[str]) -> Any:
    """For each block, whether it belongs to one of these files."""
    return numpy.array([file["name"] in names for file in frozen._files])[table._table[:, 0]]


def _row_keys(frozen: SampleList, names: Container[str]) -> Any:
    """Of the rows of these files. Parquet is read, unless a split has cached its keys."""
    table = Blocks(frozen, None, None, None, False, 0)
    chosen = _of_files(frozen, table, names)
    if frozen._keys:
        return numpy.frombuffer(frozen._keys, "uint32")[chosen.repeat(table.sizes)]
    return table.of_units(numpy.flatnonzero(chosen)).keys(None) if chosen.any() else numpy.empty(0, "uint32")


def of_rows(earlier: SampleList, table: SampleList, old: Container[str], new: Container[str]) -> str:
    """Why rows of the files `old` may have become other rows of the files `new`. Empty if they have not."""
    (before, had), (after, has) = (numpy.unique(_row_keys(*each), return_counts=True) for each in ((earlier, old), (table, new)))
    _, i, k = numpy.intersect1d(before, after, assume_unique=True, return_indices=True)
    same = numpy.minimum(had[i], has[k]).sum()
    gone, come = had.sum() - same, has.sum() - same
    return f"{gone} rows are gone and {come} are new, and an edited row counts as new" if gone and come else ""


def follow(earlier: SampleList, table: SampleList, old: Container[str], new: Container[str], origins: Any) -> int:
    """Gives each row of the files `new` the key of its origin, if the unstored `table` has keys. Returns how many differed."""
    rows = numpy.flatnonzero(origins >= 0)
    wanted = _row_keys(earlier, old)[origins[rows]]
    differing = int((wanted != _row_keys(table, new)[rows]).sum())
    if table._keys:
        blocks = Blocks(table, None, None, None, False, 0)
        numbers = numpy.flatnonzero(_of_files(table, blocks, new).repeat(blocks.sizes))
        numpy.frombuffer(table._keys, "uint32")[numbers[rows]] = wanted
    return differing


def _pinned(frozen: SampleList) -> Iterator[tuple[str, int]]:
    pins = frozen._pins
    assert pins is not None
    return zip(map(str, map(pins.name, pins.present)), pins.checksums)


def _identified(frozen: SampleList, forms: Mapping[str, Form]) -> list[tuple[str, int]]:
    """Each row's identity in a split, with the checksum of its first object."""
    manifest, found = Manifest(forms, frozen), []
    table, identify = Blocks(frozen, None, None, None, manifest.uses_partitions(), 0), manifest.own_identity()
    table = table.with_columns(identify.columns) if identify.columns else table
    progress = _engines.log_progress(f"freeze: looked for moved objects in %d of {len(frozen)} rows")
    for number, row in enumerate(chain.from_iterable(table.whole(range(len(table.sizes)), parses_json=True)), 1):
        if (identity := identify.function(row)) is not None:
            found += [(name_of(identity), checksum) for checksum in manifest.first_checksums(row)]
        progress(number)
    return found


def of_manifests(earlier: SampleList, table: SampleList, forms: Mapping[str, Form]) -> _renames.Moves:
    """Both have pinned objects. The rows are read only if those objects or the way to name them have changed."""
    assert earlier._pins is not None and table._pins is not None
    stored = earlier._pins.header["objects"]
    if stored == table._pins.header["objects"] and not any(_renames.find(partial(_pinned, earlier), partial(_pinned, table))):
        return _renames.Moves({}, "")
    try:
        before = _identified(earlier, stored or forms)
    except (Changed, Denied, Invalid, NotFound):
        return _renames.Moves({}, "rows name other objects, and the earlier table can no longer be read to follow them")
    now = _identified(table, forms)
    return _renames.find(lambda: before, lambda: now)
