"""What identifies a row in a split: its values, however a file spells them. It does not require NumPy.

Frozen data sets store these keys, so a change here requires a new method in frozen.py.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from .. import _core
from . import _aliases

# 7, 7.0 and "7" are equal. The order of a row's columns does not count, nor do its nulls. python/core/identity.c has the rules.
data_of = _core.data_of


def key_of(data: bytes) -> int:
    return _core.xxh64(data) & 0xFFFFFFFF


def columns_of(files: Iterable[dict[str, Any]]) -> list[str]:
    """Without the row numbers that pandas adds to Parquet after rows were removed, and the columns of trailing delimiters."""
    return sorted({column for file in files for column in _aliases.shown(file).values() if not column.startswith("__index_level_")})


def keys_of_texts(table: Any) -> Iterator[int]:
    """The key of each row of an Arrow table that has only strings."""
    for batch in table.to_batches():
        columns = []
        for name, texts in sorted(dict(zip(batch.schema.names, batch.columns)).items()):
            _, offsets, data = texts.buffers()
            columns.append((name, offsets.slice(4 * texts.offset), data or b""))
        yield from map(key_of, _core.data_of_texts(tuple(columns), len(batch)))
