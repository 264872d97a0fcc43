"""Turns Arrow columns into rows, a few at a time, since Python objects take many times the memory."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import accumulate, chain, repeat
from typing import Any

import numpy
from pyarrow import types

from ..errors import Invalid

Tensor = Callable[[Any], Any]  # makes a tensor of a NumPy array

_SLICES = 64
_SLICE_BYTES = 8 << 10  # smaller slices cost more time than they save memory
_SLICE_ROWS = 64
_EXACT = {"halffloat": numpy.float16, "float": numpy.float32, "uint64": numpy.uint64}


def _is_list(kind: Any) -> bool:
    return bool(types.is_list(kind) or types.is_large_list(kind) or types.is_fixed_size_list(kind))


def _dtype(kind: Any) -> Any:
    """Of a number, or of the numbers in nested lists. Integers are int64, which PyTorch's losses require."""
    if _is_list(kind):
        return _dtype(kind.value_type)
    return _EXACT.get(str(kind), "int64" if types.is_integer(kind) else "float64" if types.is_floating(kind) else None)


def _nested(value: Any, dtype: Any, tensor: Tensor) -> Any:
    try:
        is_dense = value and numpy.array(value).dtype != object
    except ValueError:  # Its lists have different lengths.
        return value
    return tensor(numpy.array(value, dtype)) if is_dense else value


def _typed(array: Any, tensor: Tensor) -> list[Any]:
    kind = array.type
    if types.is_struct(kind) and kind.num_fields:
        names, fields = [field.name for field in kind], [_typed(field, tensor) for field in array.flatten()]
        return [dict(zip(names, row)) if valid else None for valid, *row in zip(array.is_valid().to_pylist(), *fields)]
    if _is_list(kind) and (dtype := _dtype(kind)):
        flat = array.flatten()
        if array.null_count or flat.null_count or _is_list(flat.type):
            return [_nested(value, dtype, tensor) for value in array.to_pylist()]
        numbers, ends = flat.to_numpy(), list(accumulate(array.value_lengths().to_pylist()))
        return [tensor(numbers[a:b].astype(dtype)) if a < b else [] for a, b in zip([0, *ends], ends)]
    if exact := _EXACT.get(str(kind)):
        return [value if value is None else exact(value) for value in array.to_pylist()]
    return list(array.to_pylist())


def _slices(uri: str, table: Any, tensor: Tensor | None) -> Iterator[Iterator[tuple[Any, ...]]]:
    n = len(table)
    step = max(n // _SLICES, min(n * _SLICE_BYTES // max(table.nbytes, 1), _SLICE_ROWS), 1)
    for batch in table.to_batches():
        columns = batch.columns
        for at in range(0, len(batch), step):
            parts = (column.slice(at, step) for column in columns)
            try:
                values = [_typed(part, tensor) if tensor else part.to_pylist() for part in parts]
            except (OverflowError, ValueError) as e:
                raise Invalid(f"{uri} has a value that cannot be read: {e}") from None
            yield zip(*values)


def rows(uri: str, table: Any, blank: dict[str, Any], tensor: Tensor | None) -> Iterator[dict[str, Any]]:
    """`blank` has the values of the columns that the table lacks. With `tensor`, numbers keep their stored types."""
    names = table.column_names
    pairs = map(zip, repeat(names), chain.from_iterable(_slices(uri, table, tensor)))
    if blank and list(blank) != names:
        return map(dict, map(chain, repeat(blank.items()), pairs))
    return map(dict, pairs)
