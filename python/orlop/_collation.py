"""The default forms of samples and batches.

PyTorch's collation transposes lists, and fails on nulls and dates. Rows of Parquet and JSON Lines have all three.
"""

from __future__ import annotations

import sys
from typing import Any

import torch
from torch.utils.data import default_collate

from ._source import copy_out


def with_tensors(sample: Any) -> Any:
    """The default `decode` of a corpus: lists of numbers become tensors, which any DataLoader stacks."""
    return _tensors(copy_out(sample))


def _tensors(value: Any) -> Any:
    if type(value) is dict:
        return {key: _tensors(field) for key, field in value.items()}
    first = value
    while type(first) is list and first:
        first = first[0]
    if first is value or not isinstance(first, (int, float)):
        return value
    try:
        return torch.from_numpy(sys.modules["numpy"].array(value))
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


def by_column(values: list[Any]) -> Any:
    """The default `collate` of a corpus. A column is a tensor if its values form one, and otherwise a list of them."""
    first = values[0]
    if all(isinstance(value, dict) for value in values):
        keys = dict.fromkeys(key for row in values for key in row)
        return {key: by_column([row.get(key) for row in values]) for key in keys}
    if type(first) in (list, int, float, bool):
        return _tensors(values)
    shape = getattr(first, "shape", None)
    if any(not isinstance(value, type(first)) or getattr(value, "shape", None) != shape for value in values):
        return values
    try:
        return stack(values)
    except TypeError:  # such as dates and nulls
        return values
