"""Follows samples to their new names, so that they keep their sides in a split. These are pure functions.

A sample is a name with one or more checksums. It was moved if it has data that only one other name had before.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from typing import NamedTuple

Listing = Callable[[], Iterable[tuple[str, int]]]  # a sample's name for each of its checksums
History = dict[str, list[str]]  # the earlier names of each moved sample, beginning with its first


class Moves(NamedTuple):
    sources: dict[str, str]  # the previous name for each new name
    doubt: str  # why other samples may have moved too


def _only_in(own: Listing, other: Listing) -> set[tuple[str, int]]:
    hashes = set(map(hash, other()))  # They take less memory than the names.
    return {pair for pair in own() if hash(pair) not in hashes}


def find(before: Listing, now: Listing) -> Moves:
    """A single copy counts as a move, because its original may be deleted in a later data set."""
    if not (arrived := _only_in(now, before)):
        return Moves({}, "")
    departed, takers = _only_in(before, now), Counter(checksum for _, checksum in arrived)
    new, gone = {name for name, _ in arrived}, {name for name, _ in departed}
    changed = defaultdict[str, list[int]](list)
    for name, checksum in now():
        gone.discard(name)
        if name in new:
            changed[name].append(checksum)

    wanted = {checksum for checksums in changed.values() for checksum in checksums}
    owners: dict[int, str | None] = {}  # None if several names had the data
    for name, checksum in before():
        new.discard(name)
        if checksum in wanted:
            owners[checksum] = name if takers[checksum] < 2 and owners.get(checksum, name) == name else None

    sources, doubt, released = {}, "", {checksum for _, checksum in departed}
    for name, checksums in changed.items():
        is_copy = all(checksum in owners for checksum in checksums)
        found = {owner for c in checksums if (owner := owners.get(c)) is not None and (is_copy or owner == name or c in released)}
        if len(found) > 1:
            doubt = f"{name!r} has data of both {min(found)!r} and {max(found)!r}"
        elif found and name not in found:
            sources[name] = found.pop()
        elif not found and released.issuperset(checksums):
            doubt = f"{name!r} has data that was moved, but that several samples share"

    # A name whose data has moved away holds a new sample, and the sample that a move has overwritten is gone.
    moved = set(sources.values())
    gone, new = (gone | (sources.keys() - new)) - moved, (new | (moved & changed.keys())) - sources.keys()
    if gone and new:
        doubt = (
            f"{len(gone)} samples such as {min(gone)!r} are gone and {len(new)} such as {min(new)!r} are new, "
            "and a sample that was both moved and edited counts as new"
        )
    return Moves(sources, doubt)


def extended(history: History, moves: Moves) -> History:
    """Names that are gone keep their entries, because a deleted sample can be restored."""
    return history | {name: list(dict.fromkeys([*history.get(old, ()), old])) for name, old in moves.sources.items()}


def first_name(history: History, name: str) -> str:
    return history[name][0] if name in history else name
