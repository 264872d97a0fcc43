"""Finds the changes since the previous data set by which samples would change sides in a split.

The new data set stores the reasons under the keys of docs/format/frozen-set.md, and split() reports them (_sides.py).
"""

from __future__ import annotations

import json
from collections.abc import Callable, Container, Iterator, Mapping
from contextlib import suppress
from functools import cache, partial
from itertools import pairwise
from posixpath import dirname
from typing import Any

from .. import shards
from .._client._printable import log
from .._client._streams import Version
from .._sets import _renames, _sides
from .._sets._sample_list import SampleList
from .._sets._sides import is_split_by_values
from .._sets._templates import Form
from .._tables import _csv, _formats
from .._tables._formats import File
from .._tables._identity import columns_of
from ..bucket import Bucket
from ..errors import Changed, Denied, Invalid, NotFound

_COMPARED_KEYS = 100_000
_NOT_COMPARABLE = Changed, Denied, ImportError, Invalid, NotFound, UnicodeError

Compare = Callable[[frozenset[str], frozenset[str]], Any]  # reads the old and the new files


def _named(frozen: SampleList) -> Iterator[tuple[str, int]]:
    """The checksum of each object or member, with the name by which split() knows its sample."""
    data, at = frozen._map, frozen._names_at
    names = (frozen._prefix + data[at + a : at + b].decode("utf-8", "surrogateescape") for a, b in pairwise(frozen._starts))
    return zip((shards.split(name, frozen._dot)[0] for name in names) if frozen.unit == "samples" else names, frozen.checksums)


def _has_only_grown(bucket: Bucket, before: File, now: File | None) -> bool:
    if now is None:
        return False
    if now["size"] == before["size"]:
        return bool(now["fingerprint"] == before["fingerprint"])
    with suppress(Changed, NotFound):
        if now["size"] > before["size"] and "footer" not in now:
            return bool(_formats.fingerprint(Version(bucket, now["name"]), before["size"]) == before["fingerprint"])
    return False


def _keys(table: SampleList, names: Container[str], modulus: int) -> set[int]:
    """A sample of the keys of these files."""
    found, at, width = set[int](), 0, len(_formats.Block._fields)
    for file, rows in zip(table._blocks[::width], table._blocks[3::width]):
        if table._files[file]["name"] in names:
            found.update(key for key in table._keys[at : at + rows] if key % modulus == 0)
        at += rows
    return found


def _are_edited(earlier: SampleList, table: SampleList, rewritten: set[str], old: Container[str], new: Container[str]) -> bool:
    """Whether most rows of the rewritten files, and a tenth of all, were replaced by others.

    Edited rows look like new ones, so fewer give only a warning. Rows can move among all changed files."""
    modulus = max(len(earlier._keys), len(table._keys)) // _COMPARED_KEYS + 1
    before, after = _keys(earlier, rewritten, modulus), _keys(table, rewritten, modulus)
    gone, come = before - _keys(table, new, modulus), after - _keys(earlier, old, modulus)
    return min(len(gone), len(come)) > max(len(before) / 2, len(earlier._keys) / modulus / 10)


def of_size(earlier: SampleList, table: SampleList) -> dict[str, str]:
    if is_split_by_values(earlier) == is_split_by_values(table):
        return {}
    return {"identity": "only one of them is small enough to be split by the values of its rows"}


def of_files(earlier: SampleList, table: SampleList) -> dict[str, str]:
    bucket, files = table.bucket, table._files
    now = {file["name"]: file for file in files}
    kept = {file["name"] for file in earlier._files if _has_only_grown(bucket, file, now.get(file["name"]))}
    old, new = ({file["name"]: file for file in each if file["name"] not in kept} for each in (earlier._files, files))
    if not (old and new):
        return {}
    if rewritten := old.keys() & new.keys():
        why = f"{min(rewritten)!r} was rewritten"
    else:
        why = f"{min(old)!r} is gone, and its samples may now be in a new file such as {min(new)!r}"
    if earlier.unit == "tokens":
        return {"identity": why, "place": why}
    if (before := columns_of(old.values())) != (after := columns_of(new.values())):
        return {"identity": f"{why}, and the columns {before} have become {after}", "place": why}
    if earlier._keys and table._keys and _are_edited(earlier, table, rewritten, old, new):
        return {"identity": f"{why}, and most rows of the rewritten files have other values", "place": why}
    return {"place": why}


def of_arrays(earlier: SampleList, files: list[File]) -> dict[str, str]:
    """Windows span the arrays of tokenize(), so they stay only if the earlier arrays come first."""
    before, now = ([(file["size"], file["fingerprint"]) for file in each] for each in (earlier._files, files))
    why = "tokenize() has changed or removed earlier tokens"
    return {} if before == now[: len(before)] else {"identity": why, "place": why}


def _differing(own: SampleList, other: SampleList, by_timestamps: bool = True) -> frozenset[str]:
    """The files that `other` lacks, or reads in another way. A fingerprint would miss one corrected label."""

    def described(frozen: SampleList, file: File) -> str:
        return repr((_formats.signature(frozen.bucket, file) or file, frozen._told, by_timestamps and _formats.has_microseconds(file)))

    same = {described(other, file) for file in other._files}
    return frozenset(file["name"] for file in own._files if described(own, file) not in same)


def _of_rows(earlier: SampleList, table: SampleList) -> str | None:
    """Why rows may have been edited. It is empty if none was, and None if no file was replaced."""
    old, new = _differing(earlier, table), _differing(table, earlier)
    if not (old and new):
        return None
    # If only the unit of timestamps is new, an empty reason is not stored, because that would invalidate saved positions.
    is_replaced = _differing(earlier, table, False) and _differing(table, earlier, False)
    if is_split_by_values(earlier) and is_split_by_values(table):
        with suppress(Changed, Denied, ImportError, Invalid, NotFound):
            from . import _edits  # which requires NumPy

            return _edits.of_rows(earlier, table, old, new) or ("" if is_replaced else None)
    elif not is_replaced:
        return None
    return f"{min(old)!r} has changed, its earlier rows could not be compared, and an edited row counts as new"


def _are_retyped(earlier: SampleList, table: SampleList) -> bool:
    """A new CSV file can change the type of a column in all files, as from 1.5 to "1.50"."""
    if not all("delimiter" in each._files[0] for each in (earlier, table)):
        return False
    before, after = (_csv.Records(None, each._files)._types for each in (earlier, table))
    return any(after.get(column, kind) != kind for column, kind in before.items())


def _compared(earlier: SampleList, table: SampleList, old: frozenset[str], new: frozenset[str]) -> Any:
    from ._edited_columns import Compared  # which requires NumPy

    return Compared(earlier, table, old, new)


def _follow_edits(earlier: SampleList, table: SampleList, compare: Compare) -> tuple[int | None, Any]:
    """Gives edited rows their earlier keys if `table` stores keys.

    Returns the number of these rows, or None if it is unknown, and the comparison if there was one."""
    if not (is_split_by_values(earlier) and is_split_by_values(table) and columns_of(earlier._files) == columns_of(table._files)):
        return 0, None
    try:
        from . import _edits  # which requires NumPy

        old, new = _differing(earlier, table), _differing(table, earlier)
        return _edits.follow(earlier, table, old, new, compare(old, new).origins), compare(old, new)
    except ImportError:  # Not even the keys were compared, so the files may only have grown.
        return None if of_files(earlier, table) else 0, None
    except _NOT_COMPARABLE:
        return None, None


def _rewritten(earlier: SampleList, table: SampleList) -> str | None:
    """An earlier file that has a new version, under any name. A file that was dropped while others arrived is not one."""
    old, new = _differing(earlier, table), _differing(table, earlier)
    if old & new:
        return min(old & new)
    if earlier._keys and table._keys:
        modulus = max(len(earlier._keys), len(table._keys)) // _COMPARED_KEYS + 1
        before = _keys(earlier, old, modulus)
        return min(old) if len(before & _keys(table, new, modulus)) > len(before) / 10 else None
    # Spark replaces all files of a folder, and gives them new names.
    replaced = set(map(dirname, new)) - {dirname(file["name"]) for file in earlier._files if file["name"] not in old}
    return min((name for name in old if dirname(name) in replaced), default=None)


def _of_default_split(earlier: SampleList, table: SampleList, edits: str | None, compare: Compare) -> dict[str, str]:
    """Follows the edited rows, and returns the reasons that then concern a split by all columns."""
    followed, compared = _follow_edits(earlier, table, compare) if edits else (0, None)
    if followed is None and len(columns_of(table._files)) > 1 and (name := _rewritten(earlier, table)):
        return {
            "refused": f"{name!r} was replaced since {earlier.uri}, and freeze() could not compare its versions to follow edited rows. "
            "That requires NumPy, at most 10 million values, and the earlier file: turn on versioning before you overwrite a table"
        }
    if compared and (column := compared.shared_column()) is not None:
        why = f"rows that are gone since {earlier.uri} share long values of the column {column!r} with new rows, so they were probably edited"
        return {"refused": f"{why}, but no value that occurs once identifies them", "by": column}
    if compared and followed and not table._keys:
        why = f"{followed} rows were edited since {earlier.uri}, and a table without stored keys, such as Parquet, cannot follow them"
        return {"refused": why, "by": compared.stable_column()}
    # The warning recommends this column. A table's first column can be a label, which would put whole classes on one side.
    advice = {"by": compared.stable_column()} if compared and "id" not in columns_of(table._files) else {}
    if not (followed or "rows" in earlier._moved):
        return advice
    if not table._keys and earlier._keys:
        return {"refused": f"edited rows have kept their sides in {earlier.uri} by stored keys, which this table lacks"}
    rest = _of_rows(earlier, table) if followed else edits
    return {"rows": f"since {earlier.uri}, {rest}" if rest else _sides.unfollowed_edits(earlier) or ""} | advice


def _of_columns(earlier: SampleList, table: SampleList, edits: str | None, is_rewritten: bool, compare: Compare) -> set[str] | None:
    """The columns that may have been edited since any earlier data set, or None if that is unknown."""
    if (inherited := _sides.edited_columns(earlier)) is None:
        return None
    if _are_retyped(earlier, table):
        old, new = (frozenset(file["name"] for file in each._files) for each in (earlier, table))
    elif edits or is_rewritten:
        old, new = _differing(earlier, table), _differing(table, earlier)
    else:
        return inherited
    with suppress(*_NOT_COMPARABLE):
        return inherited | set(compare(old, new).edited_columns())
    return None if edits else inherited


def _remedy(earlier: SampleList, table: SampleList) -> dict[str, str]:
    """The argument of split() that gives the earlier sides, if columns were added or the table has outgrown its split."""
    before, after = columns_of(earlier._files), columns_of(table._files)
    has_grown = set(before) < set(after) or (before == after and not is_split_by_values(table))
    are_distinct = len({column.strip() for column in before}) == len(before) > 0
    return {"remedy": f"by={before!r}"} if has_grown and are_distinct and is_split_by_values(earlier) else {}


def since(earlier: SampleList, new: SampleList, forms: Mapping[str, Form]) -> tuple[dict[str, str], _renames.History]:
    """The reasons and the earlier names that `new` stores. They are inherited, because any earlier data set may have a model.

    Edited rows get their earlier keys in the unstored `new`."""
    moves, found, edits, columns, sides = _renames.Moves({}, ""), {}, None, None, {}
    if not new._has_blocks:
        moves = _renames.find(partial(_named, earlier), partial(_named, new))
    elif new._tokenizer is not None:
        found = of_arrays(earlier, new._files)
    elif new.unit == "tokens":
        found = {**of_size(earlier, new), **of_files(earlier, new)}
    else:
        edits, compare = _of_rows(earlier, new), cache(partial(_compared, earlier, new))
        sides = _of_default_split(earlier, new, edits, compare)
        found = {**of_size(earlier, new), **of_files(earlier, new)}
        columns = _of_columns(earlier, new, edits, "place" in found, compare)
        found |= _remedy(earlier, new) if "identity" in found and "identity" not in earlier._moved else {}
    if earlier._pins and new._pins:
        from . import _edits  # which requires NumPy

        moves = _edits.of_manifests(earlier, new, forms)
    elif new._pins:
        moves = _renames.Moves({}, edits or _sides.edits(earlier) or "")
    found |= earlier._moved | sides
    if edits is not None:
        found["edits"] = f"since {earlier.uri}, {edits}" if edits else _sides.edits(earlier) or ""
    if moves.doubt:
        found["objects"] = f"since {earlier.uri}, {moves.doubt}"
    if columns is None:
        found.pop("columns", None)
    elif columns or edits:
        found["columns"] = json.dumps(sorted(columns))
    return found, _renames.extended(earlier._history(), moves)


def warn_of_method(earlier: SampleList | None, frozen: SampleList) -> None:
    if earlier is None or frozen._method > 2 or earlier._identity == frozen._identity:
        return
    if len(earlier) != len(frozen) or not frozen._has_blocks or of_files(earlier, frozen):
        log.warning(
            "%s keeps the method of an earlier release, whose split() moves samples between the parts when the data changes: "
            "for a new model, freeze under a new name without `previous`, or split with by=. Either %s", frozen.uri, _sides.REDRAWS
        )
