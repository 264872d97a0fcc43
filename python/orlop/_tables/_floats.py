"""Gives a field of JSON Lines or Parquet one type of number, because a collator may take a batch's type from one row.

Many programs write 1.0 as 1 in JSON, and infer the types of each Parquet file from its own rows.
A field is the sequence of keys that leads to a number. Lists add nothing to that sequence.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from functools import reduce
from operator import and_
from types import NoneType
from typing import Any

Field = tuple[str, ...]
Tree = dict[str | None, Any]  # has a Tree for each key below which floats occur, and the key None if floats occur here

MOST_FIELDS = 10_000  # of each depth, so that objects which serve as maps do not displace the columns
TOO_MANY = f"more than {MOST_FIELDS:,} fields have floats, and integers in the further ones remain integers: store maps as lists of pairs"


class Found:
    """The fields that have floats, in the order in which they were met."""

    def __init__(self) -> None:
        self.fields: dict[Field, int] = {}  # the number of each field
        self.is_incomplete = False
        self._by_depth = Counter[int]()

    def _note(self, field: Field) -> None:
        if field in self.fields:
            return
        if self._by_depth[len(field)] == MOST_FIELDS:
            self.is_incomplete = True
        else:
            self._by_depth[len(field)] += 1
            self.fields[field] = len(self.fields)

    def search(self, value: Any, field: Field = ()) -> None:
        if type(value) is float:
            self._note(field)
        elif type(value) is dict:
            for key, inner in value.items():
                if (kind := type(inner)) is float:
                    self._note((*field, key))
                elif kind is dict or kind is list:
                    self.search(inner, (*field, key))
        elif type(value) is list:
            if float in (kinds := set(map(type, value))):
                self._note(field)
            for inner in value if dict in kinds or list in kinds else ():
                self.search(inner, field)

    def search_type(self, kind: Any, field: Field = ()) -> None:
        """`kind` is an Arrow type. Maps are left out, because their values arrive as pairs."""
        from pyarrow import types

        kind = getattr(kind, "storage_type", kind)
        if types.is_floating(kind):
            self._note(field)
        elif types.is_struct(kind):
            for inner in kind:
                self.search_type(inner.type, (*field, inner.name))
        elif hasattr(kind, "value_type") and not types.is_map(kind):
            self.search_type(kind.value_type, field)

    def add_file(self, fields: Iterable[Sequence[str]]) -> str:
        """Returns a hexadecimal number that has a bit for each of the file's fields."""
        for field in (own := list(map(tuple, fields))):
            self._note(field)
        return f"{sum(1 << self.fields[field] for field in own if field in self.fields):x}"


def are_recorded(unit: str, files: Sequence[dict[str, Any]]) -> bool:
    """True for JSON Lines and Parquet. The reader of CSV gives each column one type by itself."""
    return unit == "lines" or (unit == "rows" and not any("delimiter" in file for file in files))


def of_file(record: dict[str, Any], number: int) -> list[Sequence[str]]:
    """`record` is the key "floats" of a frozen data set's header."""
    bits = int(record["files"][number], 16)
    return [field for i, field in enumerate(record["fields"]) if bits >> i & 1]


def of_set(record: dict[str, Any] | None, files: Sequence[dict[str, Any]]) -> frozenset[Field]:
    """All fields of a frozen data set that have floats. The entries of CSV files have the types of their columns."""
    of_csv = ((name,) for file in files if "delimiter" in file for name, kind in zip(file["columns"], file["types"]) if kind == "double")
    return frozenset([*map(tuple, record["fields"] if record else ()), *of_csv])


def of_some_files(record: dict[str, Any]) -> list[Sequence[str]]:
    """The fields that have floats in some files, but not in all. The others need no conversion in Parquet."""
    in_all = reduce(and_, (int(bits, 16) for bits in record["files"]), -1)
    return [field for i, field in enumerate(record["fields"]) if not in_all >> i & 1]


def tree_of(fields: Iterable[Sequence[str]]) -> Tree:
    tree: Tree = {}
    for field in fields:
        node = tree
        for key in field:
            node = node.setdefault(key, {})
        node[None] = True
    return tree


def converted(tree: Tree, value: Any) -> Any:
    """Replaces the integers in the fields of the tree, unless a float would round them. Rows and lists are changed in place."""
    if type(value) is int:
        return float(value) if None in tree and value.bit_length() < 1024 and float(value) == value else value
    if isinstance(value, dict):
        for key in tree if len(tree) < len(value) else value:
            if key in tree and type(value.get(key)) not in (float, NoneType):
                value[key] = converted(tree[key], value[key])
    elif type(value) is list and not {int, dict, list}.isdisjoint(map(type, value)):
        for i, inner in enumerate(value):
            value[i] = converted(tree, inner)
    elif None in tree and str(getattr(value, "dtype", "")) == "torch.int64" and value.double().long().equal(value):
        return value.double()
    return value
