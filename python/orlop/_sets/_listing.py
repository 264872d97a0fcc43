"""The objects that a folder, a prefix or a pattern means as a data set."""

from __future__ import annotations

import re
from collections.abc import Iterator

from .. import shards
from .._tables import _folders
from ..bucket import Bucket, Entry
from ..errors import NotFound
from . import _mixtures
from ._frozen_file import BLOCK_UNITS, is_frozen


def _unsupported(pattern: str) -> str:
    """The end of a message, if `pattern` has a shell's wildcard that is taken literally here."""
    found = re.search(r"\?|\[.+?\]|\{[^{}]*,[^{}]*\}", pattern)
    return f"; {found[0]} is not a wildcard: freeze() supports only *, **/ and ranges such as {{0..9}}" if found else ""


def listing(bucket: Bucket, prefix: str) -> Iterator[Entry]:
    """The objects that "ais://bucket/prefix" means as a data set.

    That is the folder `prefix` if there is one, else all names that begin with `prefix`. Folder markers and frozen data
    sets are not samples. Raises NotFound if nothing is left."""
    if prefix and not prefix.endswith("/") and bucket._has_prefix(prefix + "/"):
        prefix += "/"
    empty = True
    for e in bucket.list(prefix):
        if not e.name.endswith("/") and not is_frozen(bucket, e.name):
            empty = False
            yield e
    if empty and ("*" in prefix or shards.expand(prefix) != [prefix]):
        raise NotFound(
            f"{bucket.uri}/{prefix} has no samples: a pattern is accepted only by freeze(); "
            "freeze the shards or objects, and read the frozen data set"
        )
    if empty:
        raise NotFound(f"{bucket.uri}/{prefix} has no samples: no object's name begins with it{_unsupported(prefix)}")


def _matching(bucket: Bucket, pattern: str) -> Iterator[Entry]:
    """`*` matches within one folder, and `**/` matches any number of folders. A final `*` matches everything, as in a listing."""
    expression = re.compile(re.escape(pattern).replace(r"\*\*/", "(?:.*/)?").replace(r"\*", "[^/]*"))
    matches, empty = expression.match if pattern.endswith("*") else expression.fullmatch, True
    for e in bucket.list(pattern.partition("*")[0]):
        if matches(e.name) and not e.name.endswith("/") and not is_frozen(bucket, e.name):
            empty = False
            yield e
    if empty:
        hint = "; * stays within one folder, and **/ matches any folders" if "*" in pattern and "**/" not in pattern else ""
        raise NotFound(f"no object matches {bucket.uri}/{pattern}{_unsupported(pattern) or hint}")


def _objects(bucket: Bucket, where: str) -> tuple[str, Iterator[Entry]]:
    patterns = shards.expand(where)
    if not where.endswith("*") and (("*" not in where and patterns == [where]) or bucket._has_prefix(where)):
        return where, listing(bucket, where)
    prefix = re.split(r"[*{]", where)[0]
    if len(patterns) == 1:
        return prefix, _matching(bucket, patterns[0])
    return prefix, iter(sorted({e.name: e for pattern in patterns for e in _matching(bucket, pattern)}.values()))


def objects(bucket: Bucket, where: str, all_files: bool) -> tuple[str, Iterator[Entry]]:
    """The objects to freeze, and a prefix of all their names. A prefix that exists is not taken for a pattern."""
    prefix, entries = _objects(bucket, where)

    def checked() -> Iterator[Entry]:
        levels = _mixtures.Levels()
        for entry in entries:
            levels.add(entry.name)
            yield entry
        _mixtures.check_splits(bucket.uri, where, levels, lambda pattern: (e.name for e in _objects(bucket, pattern)[1]))

    return prefix, entries if all_files else checked()


def files(bucket: Bucket, where: str, unit: str, earlier: set[str], is_delimited: bool, all_files: bool) -> list[str]:
    """The shards, tables or token arrays to freeze."""

    def select(prefix: str, warns: bool = False) -> list[str]:
        names = shards.expand(prefix)
        if prefix.endswith("*") or ("*" in prefix and not bucket._has_prefix(names[0])):
            names = sorted({e.name for pattern in names for e in _matching(bucket, pattern)})
        elif names != [prefix]:
            return names
        else:
            names = [e.name for e in listing(bucket, prefix)]
        if unit in BLOCK_UNITS and prefix in names:
            return [prefix]
        return _folders.data_files(bucket.uri, prefix, names, unit, earlier, is_delimited, warns)

    names = select(where, warns=True)
    if not all_files:
        _mixtures.check_splits(bucket.uri, where, _mixtures.Levels(names), select)
        _mixtures.check_copies(bucket.uri, where, names, select)
    return names
