"""The default forms of samples and batches.

PyTorch's collation transposes lists, and fails on nulls and dates. Rows of Parquet and JSON Lines have all three.
"""

from __future__ import annotations

import sys
from contextlib import suppress
from functools import reduce
from itertools import chain
from typing import Any

import torch
from torch.utils.data import default_collate, get_worker_info

from .._sets._source import Row, copy_out
from .._tables._aliases import Aliased, like

_TEXT = {str, bytes}
_PLAIN = {*_TEXT, int, float, bool, type(None)}


def with_tensors(sample: Any) -> Any:
    """The default `decode` of a corpus: lists of numbers become tensors, which any DataLoader stacks."""
    return _tensors(sample if type(sample) is Row else copy_out(sample))


def _are_final(kinds: set[type]) -> bool:
    """Whether _tensors() leaves the values of these types as they are."""
    return kinds.isdisjoint((list, dict, Row, Aliased, sys.modules["numpy"].uint64))


def are_plain_rows(samples: list[Any]) -> bool:
    """If so, with_tensors() would only copy them."""
    return set(map(type, samples)) <= {dict, Row, Aliased} and set(map(type, chain.from_iterable(map(dict.values, samples)))) <= _PLAIN


def _exact_array(values: list[Any]) -> Any:
    """NumPy rounds large integers if the list also has floats, or if only some of them fit int64."""
    numpy = sys.modules["numpy"]
    array = numpy.array(values)
    if array.dtype.kind == "f" and (large := abs(array) >= 2**53).any():
        objects = numpy.array(values, object)
        if all(type(value) is int and value >= 0 for value in objects.flat):
            return objects.astype("uint64")
        if any(type(value) is int for value in objects[large]):
            raise ValueError("no type holds all of these numbers")
    return array.view("uint64") if array.dtype.char == "Q" else array


def _in_one_storage(values: list[Any]) -> list[Any]:
    """A worker passes each storage as a file descriptor, so the tensors of a column share one."""
    if get_worker_info() is None:
        return values
    values = list(values)
    places: dict[Any, list[tuple[Any, Any]]] = {}

    def find(parent: Any, keys: Any) -> None:
        for key in keys:
            value = parent[key]
            if type(value) is dict:
                parent[key] = dict(value)
                find(parent[key], value)
                continue
            if type(value) is sys.modules["numpy"].ndarray and value.dtype.kind in "biuf":
                value = parent[key] = torch.as_tensor(value)  # as the DataLoader would
            if type(value) is torch.Tensor and value.is_cpu and value.layout == torch.strided:
                places.setdefault(value.dtype, []).append((parent, key))

    find(values, range(len(values)))
    for group in places.values():
        flat = [parent[key].reshape(-1) for parent, key in group]
        for (parent, key), view in zip(group, torch.cat(flat).split(list(map(len, flat)))):
            parent[key] = view.view(parent[key].shape)
    return values


def _tensors(value: Any) -> Any:
    if type(value) is Aliased:
        return like(value, _tensors(dict(value)))
    if type(value) is dict or type(value) is Row:
        return {key: field if type(field) in _PLAIN else _tensors(field) for key, field in value.items()}
    if type(value) is sys.modules["numpy"].uint64:  # PyTorch cannot collate these scalars.
        return torch.from_numpy(sys.modules["numpy"].array(value))
    first = value
    while type(first) is list and first:
        first = first[0]
    if first is value or not isinstance(first, (int, float)):
        return value
    try:
        return torch.from_numpy(_exact_array(value))
    except (TypeError, ValueError):  # it has nulls, text, or lists of different lengths
        return value


def stack(samples: list[Any]) -> Any:
    """The result of default_collate(), without making a tensor of each array of tokens first."""
    numpy, first = sys.modules.get("numpy"), samples[0]
    if numpy and all(type(s) is numpy.ndarray and s.dtype.char == "l" and s.shape == first.shape for s in samples):
        return torch.from_numpy(numpy.array(samples))
    return default_collate(samples)


def stack_as_int64(windows: list[Any]) -> Any:
    return torch.from_numpy(sys.modules["numpy"].array(windows, "int64"))


def of_tuples(rows: list[tuple[Any, ...]]) -> Any:
    """The result of with_tensors() and by_column(), for rows that have their values followed by their names."""
    *columns, names = zip(*rows)
    if len(set(map(len, rows))) > 1 or names.count(names[0]) < len(names):
        return by_column([with_tensors(dict(zip(row[-1], row))) for row in rows])
    batch = {}
    for name, column in zip(names[0], columns):
        kinds = set(map(type, column))
        batch[name] = _column(list(column), kinds) if _are_final(kinds) else by_column(list(map(_tensors, column)))
    return batch


def by_column(values: list[Any]) -> Any:
    """The default `collate` of a corpus. A column is a tensor if its values form one, and otherwise a list of them."""
    return _column(values, set(map(type, values)))


def _exactly(values: list[Any]) -> Any:
    """Numbers or tensors of several types as one tensor, or as a list if no type holds all of their values."""
    return _tensors([value.tolist() if hasattr(value, "tolist") else value for value in values])


def _promoted(tensors: list[Any], dtypes: set[Any]) -> Any:
    """PyTorch's own promotion rounds large integers. In a worker, it converts all tensors to the type of the first."""
    try:
        dtype = reduce(torch.promote_types, dtypes)
    except RuntimeError:  # for uint64
        return _exactly(tensors)
    promoted = [tensor.to(dtype) for tensor in tensors]
    is_exact = all(old.is_floating_point() or new.to(old.dtype).equal(old) for old, new in zip(tensors, promoted))
    return stack(promoted) if is_exact else _exactly(tensors)


def _column(values: list[Any], kinds: set[type]) -> Any:
    first, numpy = values[0], sys.modules["numpy"]
    if kinds <= _TEXT:
        return values
    if len(kinds) == 1 and (type(first) in (int, float) or isinstance(first, numpy.floating)):
        with suppress(OverflowError):
            return torch.from_numpy(numpy.fromiter(values, type(first), len(values)))
    if all(issubclass(kind, dict) for kind in kinds):
        keys = dict.fromkeys(chain.from_iterable(values))
        return like(first, {key: by_column([row.get(key) for row in values]) for key in keys})
    if all(issubclass(kind, (numpy.floating, float)) for kind in kinds) or (len(kinds) == 1 and isinstance(first, numpy.number)):
        return torch.from_numpy(numpy.array(values))
    if len(kinds) > 1 and all(isinstance(v, (int, float, numpy.number)) or (torch.is_tensor(v) and v.ndim == 0) for v in values):
        return _exactly(values)  # The files differ in their types.
    if type(first) in (list, int, float, bool):
        column = _tensors(values)
        return _in_one_storage(values) if column is values else column
    shape = getattr(first, "shape", None)
    if any(not isinstance(value, type(first)) or getattr(value, "shape", None) != shape for value in values):
        scalars = [value.item() if isinstance(value, numpy.number) else value for value in values]
        return _in_one_storage(scalars)
    if torch.is_tensor(first) and len(dtypes := {value.dtype for value in values}) > 1:
        return _promoted(values, dtypes)
    try:
        return stack(values)
    except TypeError:  # such as dates and nulls
        return values
