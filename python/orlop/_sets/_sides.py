"""What split() says if samples may have changed sides. freeze() has stored the reasons (_succession.py)."""

from __future__ import annotations

import json
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from .._client._printable import log
from .._tables._identity import columns_of
from ..errors import Invalid
from ._sample_list import SampleList

REDRAWS = "draws all sides again, so earlier models were trained on samples of the new held-out part and must not be evaluated on it"
_KEYED_BYTES = 4 << 30  # the most that split() reads unasked


def is_split_by_values(table: SampleList) -> bool:
    """Whether the rows have stored keys, or are few enough for split() to read them. Others are split by their place."""
    return bool(table._keys) or (all("columns" in file for file in table._files) and sum(table._memory) <= _KEYED_BYTES)


def by_column(table: SampleList) -> str:
    """The advice to split by a column that this table has: the one that freeze() has found, or else its ID or its first column."""
    known = columns_of(file for file in table._files if "columns" in file)
    stored = (column for file in table._files for column in file.get("columns", ()))
    column = next((each for each in (table._moved.get("by"), "id", *stored) if each in known), "id")
    return f"a column that edits leave alone, as in by={json.dumps(column, ensure_ascii=False)}"


def refuse_moved(frozen: SampleList, redrawing: str = "", basis: str = "identity") -> None:
    """`redrawing` is an argument with which the split of rows or windows succeeds."""
    if not (why := frozen._moved.get(basis)):
        return
    if not frozen._has_blocks:
        advice = "To keep the sides, freeze again with `previous` set to a data set from before the rename"
    else:
        argument = frozen._moved.get("remedy")
        keeping = f"pass {argument}" if argument else "undo that change, and freeze with `previous` set to a data set from before it"
        advice = f"To keep the sides of the samples that were never edited, {keeping}. For a new model only, pass {redrawing}: that {REDRAWS}"
    raise Invalid(f"split() would give samples of {frozen.uri} other sides than in an earlier data set, because {why}. {advice}")


def warn(frozen: SampleList, why: str | None, advice: str = "") -> None:
    if why:
        log.warning(
            "split(): samples of %s may have changed sides: %s. An earlier model may have been trained on those that are "
            "now held out%s", frozen.uri, why, advice and f". {advice}",
        )


def edits(frozen: SampleList) -> str | None:
    """Why rows may have other values than before. Release 0.4.0 recorded only that a file had changed."""
    return frozen._moved.get("edits", frozen._moved.get("place"))


def unfollowed_edits(frozen: SampleList) -> str | None:
    """Like edits(), but without the rows that have kept their keys."""
    return frozen._moved.get("rows", edits(frozen))


def check_edits(frozen: SampleList) -> None:
    """For a split by all columns. It raises if rows were edited or a rewritten file was not compared, and warns of other doubts."""
    if why := frozen._moved.get("refused"):
        raise Invalid(
            f"split() would give rows of {frozen.uri} other sides than in an earlier data set, because {why}. To keep the sides of "
            f"the unedited rows, and accept that edited rows can move between the parts, pass by={columns_of(frozen._files)!r}. "
            f"For a new model only, pass {by_column(frozen)}: that {REDRAWS}"
        )
    advice = f"For a new model, split by {by_column(frozen)}. Changing to it {REDRAWS}"
    warn(frozen, unfollowed_edits(frozen), "" if frozen.unit == "text" else advice)


def edited_columns(frozen: SampleList) -> set[str] | None:
    """The columns that may have been edited since any earlier data set, or None if that is unknown."""
    if "columns" in frozen._moved:
        return set(json.loads(frozen._moved["columns"]))
    return None if edits(frozen) else set()


def warn_of_columns(frozen: SampleList, by: str | list[str] | Callable[[Any], Any]) -> None:
    if (edited := edited_columns(frozen)) is None:
        warn(frozen, edits(frozen), "This concerns only edits of the values that `by` uses, which freeze() could not compare")
        return
    if not callable(by):
        used = {column.strip() for column in ([by] if isinstance(by, str) else by)}
        edited = {column for column in edited if column.strip() in used}
    if edited:
        uses = "may use" if callable(by) else "uses"
        why = f"`by` {uses} the columns {sorted(edited)}, in which values were edited or replaced since an earlier data set"
        warn(frozen, why, "To keep the sides, restore those values, and freeze with `previous` set to a data set from before the change")


def warn_of_by(frozen: SampleList, by: object) -> None:
    """Where the default split is refused, `by` is probably new. No data set records how it was split."""
    if not (why := frozen._moved.get("identity")):
        return
    if frozen._moved.get("remedy") == f"by={sorted(by) if isinstance(by, list) else None}":
        log.warning("split(): rows of %s keep their sides, except those that were edited in the columns %s", frozen.uri, by)
    else:
        log.warning(
            "split(): %s has lost its default split, because %s. Unless earlier data sets were split with the same `by`, "
            "this call %s", frozen.uri, why, REDRAWS,
        )


def warn_of_renames(frozen: SampleList, by: Callable[[Any], Any]) -> None:
    """A function gets each sample's current name, so a rename can change its result."""
    history = frozen._history()
    for name in frozen if history else ():
        own = str(name[1] if isinstance(name, tuple) else name)
        for old in history.get(own, ()):
            with suppress(Exception):  # The function may know only the current names.
                if by((name[0], old) if isinstance(name, tuple) else old) == by(name):
                    continue
            warn(frozen, f"{old!r} has become {own!r}, for which `by` gives another result")
            return
    warn(frozen, frozen._moved.get("objects"))
