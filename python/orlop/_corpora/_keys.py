"""The pass that reads a table for a split by its columns. Each file's keys are cached, so new data costs only its own files."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from operator import itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy

from .._sets import _engines
from .._tables._identity import columns_of, data_of
from ._orders import digest_of
from ._splitting import keys_of

if TYPE_CHECKING:
    from ._blocks import Blocks


class By(NamedTuple):
    function: Callable[[Any], Any]  # of a row
    columns: list[str] | None = None  # that it uses, if they are known
    description: str | None = None  # equal for equal functions; without it, nothing is cached
    parses_json: bool = False  # A manifest names its objects from the rows as they are read.


def _cached(name: int, rows: int, values: Iterable[Any]) -> Any:
    if not name:
        return keys_of(values)
    path = _engines.cache_folder() / f"{name:016x}.keys"
    with suppress(OSError):
        if len(keys := numpy.fromfile(path, "uint32")) == rows:
            return keys
    keys = keys_of(values)
    # After a failure, the next call reads the file again. The folder takes an incomplete file with it.
    with suppress(OSError), tempfile.TemporaryDirectory(dir=path.parent) as folder:
        with open(f"{folder}/keys", "wb") as file:
            file.write(keys.data)
            file.flush()
            os.fsync(file.fileno())
        os.replace(file.name, path)
    return keys


def of_rows(table: Blocks, by: Any) -> Any:
    """The key of each selected row. `by` is a column, a list of columns, a function of the row, a By, or None for all columns."""
    if by is None:
        by = By(data_of, columns_of(table._frozen._files), "all columns")  # The columns of other files are null.
    elif isinstance(by, list):
        by = By(data_of, by, f"data of {sorted(by)!r}")
    elif not isinstance(by, By):
        by = By(by) if callable(by) else By(itemgetter(by), [by], repr([by]))
    table = table.with_columns(by.columns) if by.columns else table
    progress, done = _engines.log_progress(f"split: read %d rows of {table._frozen.uri}"), 0

    def values(blocks: range) -> Iterator[Any]:
        nonlocal done
        for chunk in table.whole(blocks, by.parses_json):
            yield from map(by.function, rows := list(chunk))
            progress(done := done + len(rows))

    files, sizes, found = table._table[:, 0].copy(), table._table[:, 3], []
    for file in numpy.unique(files[table.sizes > 0]).tolist():
        first, stop = files.searchsorted([file, file + 1]).tolist()
        signature = table.file_signature(file) if by.description else 0
        keys = _cached(signature and digest_of(signature, by.description), sizes[first:stop].sum(), values(range(first, stop)))
        for block, own in enumerate(numpy.split(keys, numpy.cumsum(sizes[first : stop - 1])), first):
            if table.sizes[block]:
                found.append(own if (rows := table.rows_of(block)) is None else own[rows])
    return numpy.concatenate(found)
