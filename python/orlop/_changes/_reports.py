"""The output of the commands show, check and diff. Lists are printed as they are produced, also in JSON."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import chain, islice

from .._client._names import shared_start
from .._client._printable import visible
from .._client._rooted import Rooted
from .._sets import _inventory
from .._sets._frozen_file import TABLE_UNITS
from .._sets._sample_list import SampleList
from .._sets._templates import split_uri
from ..errors import Invalid
from ._differences import Comparison

FINDINGS = 4  # the exit code if objects are unreadable, a copy needs its original, or the data sets differ
_SHOWN_COUNTS = 10


def _text(value: object) -> str:
    if isinstance(value, dict):
        rest = f", and {len(value) - _SHOWN_COUNTS:,} more" if len(value) > _SHOWN_COUNTS else ""
        return ", ".join(f"{key}: {_text(each)}" for key, each in islice(value.items(), _SHOWN_COUNTS)) + rest
    if isinstance(value, list):
        return ", ".join(map(_text, value))
    return f"{value:,}" if type(value) is int else "none" if value is None else str(value)


def _print_lines(lines: Iterable[str]) -> None:
    for line in lines:
        print(visible(line))


def _print_json(key: str, items: Iterable[object], rest: Callable[[], Mapping[str, object]]) -> None:
    """One object with the list `key`. `rest` gives its other members afterwards. An error leaves the document incomplete."""
    print(f'{{"{key}": [', end="")
    for i, item in enumerate(items):
        print(",\n" if i else "\n", json.dumps(item), end="")
    print(f"], {json.dumps(rest())[1:]}")


def _missing(frozen: SampleList) -> Iterator[str]:
    if (pins := frozen._pins) is None:
        if frozen.unit in TABLE_UNITS:
            raise Invalid(f"{frozen.uri} has no list of the objects that its rows name: freeze it again with --objects")
        raise Invalid(f"{frozen.uri} is no manifest, so nothing was missing when it was frozen: to find what is missing now, run python -m orlop check")
    return (_inventory.uri_of(frozen, pins.name(i)) for i in chain.from_iterable(frozen._pages(pins.missing)))


def show(frozen: SampleList, listed: str | None, as_json: bool) -> int:
    """`listed` is "objects", "missing", or None for the summary."""
    if listed:
        names = _missing(frozen) if listed == "missing" else _inventory.needed(frozen)
        if as_json:
            _print_json(listed, names, lambda: {"name": frozen.uri})
        else:
            _print_lines(names)
    elif as_json:
        print(json.dumps(_inventory.summary(frozen)))
    else:
        _print_lines(f"{key.replace('_', ' '):<17}{_text(value)}" for key, value in _inventory.summary(frozen).items())
    return 0


def _folder(name: str) -> str:
    return name[: name.rfind("/") + 1]


def check(frozen: SampleList, as_json: bool) -> int:
    counts = {"current": 0, "earlier_version": 0, "unreadable": 0}
    missing = len(frozen._pins.missing) if frozen._pins else 0
    buckets, original = Counter[str](), "" if isinstance(frozen.bucket, Rooted) else frozen._frozen_in.uri

    copy_of, folders = _inventory.original_of(frozen), dict[str, str]()  # the folder that has all objects of each bucket

    def needs_original() -> bool:
        return frozen.bucket.uri != original and original in buckets

    def totals() -> dict[str, object]:
        places = {"buckets": buckets, "folders": list(folders.values()), "copy_of": copy_of}
        return {"name": frozen.uri, **counts, "missing_when_frozen": missing, **places, "needs_original": needs_original() or bool(copy_of)}

    def findings() -> Iterator[_inventory.Finding]:
        for finding in _inventory.check(frozen):
            counts[finding.state] += 1
            buckets[bucket := split_uri(finding.name)[0]] += 1
            folders[bucket] = _folder(shared_start([folders.get(bucket, finding.name), finding.name]))
            if finding.state != "current":
                yield finding

    if as_json:
        items = (finding._asdict() for finding in findings())
        _print_json("findings", items, totals)
    else:
        _print_lines(f"{state.replace('_', ' '):<17}{reason if name in reason else f'{name} {reason}'.rstrip()}" for name, state, reason in findings())
        total = "{current:,} unchanged, {earlier_version:,} read from an earlier version, {unreadable:,} unreadable".format_map(counts)
        _print_lines([f"{frozen.uri}: {total}" + (f", {missing:,} already missing when it was frozen" if missing else "")])
        if list(buckets) != [frozen._home.uri]:
            _print_lines([f"Checked in {_text(buckets)}."])
        elif not (folder := folders[frozen._home.uri]).startswith(own := _folder(frozen.uri)):
            _print_lines([f"This checked the data in {folder}, where it was frozen, and no copy of it in {own}."])
        if copy_of:
            _print_lines([
                f"This is a copy of {copy_of}, and still needs the original's objects. "
                "To make a copy that stands alone, use: python -m orlop copy"
            ])
        elif frozen.bucket.uri == original != frozen._home.uri:
            _print_lines([f"This checked the original data. If {frozen._home.uri} should have a copy, pass --bucket {frozen._home.uri}."])
        if needs_original():
            _print_lines([f"The copy in {frozen.bucket.uri} still needs {original}, because its rows name objects by URI. Keep that bucket, or use: python -m orlop copy"])
        if frozen.unit in ("rows", "lines") and not frozen._pins:
            print("It was frozen without --objects, so any objects that its rows name were not checked.")
    return FINDINGS if counts["unreadable"] or needs_original() or copy_of else 0


def diff(old: SampleList, new: SampleList, is_summary: bool, as_json: bool) -> int:
    comparison, counts = Comparison(old, new), dict[str, Counter[str]]()

    def changes() -> Iterator[dict[str, str]]:
        for change in comparison.changes():
            if change.kind not in counts:
                counts[change.kind] = Counter(added=0, removed=0, changed=0)
            counts[change.kind][change.change] += 1
            if not is_summary:
                yield change._asdict()

    def totals() -> dict[str, object]:
        found = {"counts": counts, "properties": comparison.properties, "not_compared": comparison.not_compared}
        return {"old": old.uri, "new": new.uri, "same": not any(found.values()), **found}

    if as_json:
        _print_json("changes", changes(), totals)
    else:
        _print_lines(map("{change:<8} {kind:<7} {name}".format_map, changes()))
        _print_lines(f"{key.replace('_', ' ')}: {_text(pair['old'])} -> {_text(pair['new'])}" for key, pair in comparison.properties.items())
        _print_lines(f"{kind}s: " + ", ".join(f"{n:,} {change}" for change, n in own.items() if n) for kind, own in counts.items())
        if totals()["same"]:
            print("The data sets have the same samples.")
    return 0 if totals()["same"] else FINDINGS
