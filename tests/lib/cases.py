"""Runs the cases of a script, and reports each result. A failed or skipped case does not stop the others."""

from __future__ import annotations

import collections
import os
import sys
import time
import traceback
from collections.abc import Callable, Collection, Iterable

from lib import results

Case = Callable[..., object]


def _run_one(case: Case, args: tuple[object, ...]) -> str:
    began, outcome, note = time.monotonic(), "ok", None
    os.environ["TEST_CASE"] = case.__name__
    try:
        note = case(*args)
    except SystemExit as e:
        if e.code != 77:
            results.failed(e)
            raise
        outcome = "skip"
    except Exception as e:
        results.failed(e)
        traceback.print_exc()
        outcome = "FAIL"
    finally:
        os.environ.pop("TEST_CASE", None)
    print(f"{outcome:5} {case.__name__} ({time.monotonic() - began:.0f} s){f': {note}' if note else ''}", flush=True)
    return outcome


def require(names: Iterable[str], cases: Iterable[Case], matches: Callable[[str, str], bool] = str.__eq__) -> None:
    """Exits unless each name selects a case. `matches` gets a case's name without "test_", and the given name."""
    known = [case.__name__.removeprefix("test_") for case in cases]
    for name in names:
        if not any(matches(case, name) for case in known):
            sys.exit(f"no case {name}; choose from {', '.join(known)}")


def run(cases: Iterable[Case], names: Collection[str], *args: object) -> None:
    """Calls the named cases, or all, with `args`, and exits unless they pass. The cases must be
    independent, because the runner's second try repeats only those that did not pass."""
    known = {case.__name__: case for case in cases}
    if unknown := set(names) - set(known):
        sys.exit(f"no case {unknown.pop()}; choose from {', '.join(known)}")
    again = os.environ.get("TEST_AGAIN", "").split(",")
    chosen = again if set(again) <= set(known) else names or known
    count = collections.Counter(_run_one(known[name], args) for name in chosen)
    print(f"{count['ok']} passed, {count['FAIL']} failed, {count['skip']} skipped")
    if count["FAIL"] or not count["ok"]:
        sys.exit(1 if count["FAIL"] else 77)
