"""Columns of CSV whose names have spaces around them, or that only a trailing delimiter has added.

A file's `columns` are the names as they are written, which programs for release 0.4.0 use and to which splits refer. Its
`aliases` map those that differ to the name in a row, or to None if rows leave the column out.
"""

from __future__ import annotations

from typing import Any

Aliases = dict[str, str | None]


def find(columns: list[str], width: int) -> Aliases:
    """The columns from `width` on have neither a name nor a value. Names that differ only in spaces stay as they are."""
    names = [column.strip(" \t") or f"f{i}" for i, column in enumerate(columns[:width])]
    renamed = {old: new for old, new in zip(columns, names) if old != new} if len(set(names)) == len(names) else {}
    return {**renamed, **dict.fromkeys(columns[width:])}


def shown(file: dict[str, Any]) -> dict[str, str]:
    """The written name for each name that a row has by default."""
    aliases = file.get("aliases", {})
    return {name: column for column in file.get("columns", ()) if (name := aliases.get(column, column)) is not None}


def accepted(file: dict[str, Any]) -> dict[str, str]:
    """The written name for each name that an argument may have."""
    return {**{column: column for column in file.get("columns", ())}, **shown(file)}


class Aliased(dict[str, Any]):
    """A row or batch in which the written names can be looked up too. They are not among its keys."""

    aliases: Aliases = {}

    def __missing__(self, key: str) -> Any:
        name = self.aliases[key]
        return None if name is None else self[name]

    def __contains__(self, key: Any) -> bool:
        return super().__contains__(key) or key in self.aliases

    def __delitem__(self, key: str) -> None:
        self.pop(key)

    def get(self, key: str, default: Any = None) -> Any:
        return self[key] if key in self else default

    def pop(self, key: str, *default: Any) -> Any:
        name = key if super().__contains__(key) else self.aliases.get(key, key)
        return None if name is None else super().pop(name, *default)

    def copy(self) -> dict[str, Any]:
        return like(self, self)


def with_aliases(aliases: Aliases, values: dict[str, Any], kind: type[Aliased] = Aliased) -> Aliased:
    row = kind(values)
    row.aliases = aliases
    return row


def like(row: object, values: dict[str, Any]) -> dict[str, Any]:
    """`values`, with the aliases of `row` if it has any."""
    return with_aliases(row.aliases, values) if isinstance(row, Aliased) else values
