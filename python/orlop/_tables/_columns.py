"""Turns Arrow columns into rows, a few at a time, since Python objects take many times the memory."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from functools import partial
from itertools import accumulate, chain, repeat
from operator import methodcaller
from typing import Any

import numpy
from pyarrow import types

from ..errors import Invalid

Tensor = Callable[[Any], Any]  # makes a tensor of a NumPy array

_SLICES = 64
_SLICE_BYTES = 8 << 10  # smaller slices cost more time than they save memory
_SLICE_ROWS = 64
_IN_TURN = 16  # Slices are so many times larger if one table is read after another.
_LIST_VIEWS = "list_view", "large_list_view"  # by name, because older versions of pyarrow lack these types
_SIMPLE = {"bool", "int8", "int16", "int32", "int64", "uint8", "uint16", "uint32", "double", "string", "large_string", "binary"}
_EXACT = {"halffloat": numpy.float16, "float": numpy.float32, "uint64": numpy.uint64}


def _is_list(kind: Any) -> bool:
    return bool(types.is_list(kind) or types.is_large_list(kind) or types.is_fixed_size_list(kind) or str(kind).startswith(_LIST_VIEWS))


def _is_tensor(kind: Any) -> bool:
    return getattr(kind, "extension_name", None) == "arrow.fixed_shape_tensor"


def _is_wrapped_list(kind: Any) -> bool:
    """Such as Array2D of Hugging Face datasets, which is a plain list until the program imports that package."""
    return hasattr(kind, "storage_type") and _is_list(kind.storage_type)


def _is_json(kind: Any) -> bool:
    return getattr(kind, "extension_name", None) == "arrow.json"


def _has(kind: Any, is_wanted: Callable[[Any], bool]) -> bool:
    return is_wanted(kind) or any(_has(kind.field(i).type, is_wanted) for i in range(kind.num_fields))


def _in_shape(kind: Any, numbers: Any) -> Any:
    """Arrow stores a tensor's numbers flat, and possibly with its dimensions in another order."""
    return numbers.reshape(kind.shape).transpose(kind.permutation or range(len(kind.shape)))


def _restorer(kind: Any, is_flat: bool, parses_json: bool) -> Callable[[Any], Any] | None:
    """A function that turns each tensor within a Python value into nested lists, and parses its JSON. None if there is neither."""
    if not _has(kind, lambda inner: (_is_tensor(inner) and not is_flat) or (_is_json(inner) and parses_json)):
        return None
    parts = kind.field(0).type if types.is_map(kind) else kind
    inner = [_restorer(parts.field(i).type, is_flat, parses_json) or (lambda value: value) for i in range(parts.num_fields)]
    is_json, is_tensor, is_struct, is_map = _is_json(kind), _is_tensor(kind), types.is_struct(kind), types.is_map(kind)

    def restore(value: Any) -> Any:
        if value is None:
            return None
        if is_json:
            return json.loads(value)
        if is_tensor:
            return _in_shape(kind, numpy.array(value, object)).tolist()
        if is_struct:
            return {name: convert(field) for convert, (name, field) in zip(inner, value.items())}
        return [(key, inner[1](item)) for key, item in value] if is_map else list(map(inner[0], value))

    return restore


def _plain(array: Any, is_flat: bool = False, parses_json: bool = True) -> list[Any]:
    values: list[Any] = array.to_pylist()
    return list(map(restore, values)) if (restore := _restorer(array.type, is_flat, parses_json)) else values


def _dtype(kind: Any) -> Any:
    """Of a number, or of the numbers in nested lists. Integers are int64, which PyTorch's losses require."""
    if _is_wrapped_list(kind):
        return _dtype(kind.storage_type)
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
    if _is_tensor(kind):
        if not (dtype := _dtype(kind)) or array.null_count or (flat := array.storage.flatten()).null_count:
            return [_nested(value, dtype, tensor) if dtype else value for value in _plain(array)]
        return [tensor(_in_shape(kind, row).astype(dtype, "C")) for row in flat.to_numpy().reshape(len(array), kind.storage_type.list_size)]
    if _is_wrapped_list(kind):
        return _typed(array.storage, tensor)
    if types.is_struct(kind) and kind.num_fields:
        names, fields = [field.name for field in kind], [_typed(field, tensor) for field in array.flatten()]
        return [dict(zip(names, row)) if valid else None for valid, *row in zip(array.is_valid().to_pylist(), *fields)]
    if _is_list(kind) and (dtype := _dtype(kind)):
        flat = array.flatten()
        if array.null_count or flat.null_count or _is_list(flat.type) or _is_wrapped_list(flat.type):
            return [_nested(value, dtype, tensor) for value in _plain(array)]
        numbers, ends = flat.to_numpy(), list(accumulate(array.value_lengths().to_pylist()))
        return [tensor(numbers[a:b].astype(dtype)) if a < b else [] for a, b in zip([0, *ends], ends)]
    if exact := _EXACT.get(str(kind)):
        return [value if value is None else exact(value) for value in array.to_pylist()] if array.null_count else list(array.to_numpy())
    return _plain(array)


def _converter(kind: Any, tensor: Tensor | None, is_flat: bool, parses_json: bool) -> Callable[[Any], list[Any]]:
    if tensor and str(kind) not in _SIMPLE:
        return partial(_typed, tensor=tensor)
    return partial(_plain, is_flat=is_flat, parses_json=parses_json) if _restorer(kind, is_flat, parses_json) else methodcaller("to_pylist")


def _slices(uri: str, table: Any, converters: list[Callable[[Any], list[Any]]], scale: int) -> Iterator[list[list[Any]]]:
    """The values of each column, for a few rows at a time."""
    n = len(table)
    step = max(n // _SLICES, min(scale * n * _SLICE_BYTES // max(table.nbytes, 1), scale * _SLICE_ROWS), 1)
    for batch in table.to_batches():
        columns = list(zip(converters, batch.columns))
        for at in range(0, len(batch), step):
            try:
                values = [convert(column.slice(at, step)) for convert, column in columns]
            except (OverflowError, RecursionError, ValueError) as e:
                raise Invalid(f"{uri} has a value that cannot be read: {e}") from None
            yield values


def rows(
    uri: str, table: Any, blank: dict[str, Any], tensor: Tensor | None, is_flat: bool, parses_json: bool, as_tuples: bool, in_turn: bool
) -> Iterator[Any]:
    """`blank` has the values of the columns that the table lacks. With `tensor`, numbers keep their stored types.

    With `is_flat`, Arrow's tensors are flat lists, to which splits refer. They also refer to the stored text of the type JSON.
    A row is a dict. With `as_tuples` it is a tuple of the values, followed by the tuple of their names."""
    stored, constants = table.column_names, {name: repeat(value) for name, value in blank.items()}
    names = tuple({**blank, **dict.fromkeys(stored)})
    scale, converters = _IN_TURN if in_turn else 1, [_converter(kind, tensor, is_flat, parses_json) for kind in table.schema.types]
    slices = ({**constants, **dict(zip(stored, values))}.values() for values in _slices(uri, table, converters, scale))
    tuples = chain.from_iterable(zip(*columns, repeat(names, len(table))) for columns in slices)
    return tuples if as_tuples else map(dict, map(zip, repeat(names), tuples))
