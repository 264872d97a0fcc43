"""What a run prints: a line for each script as it finishes, and a summary."""

from __future__ import annotations

import os

from runner.schedule import Attempt, Result
from runner.table import Script


def indented(lines: list[str]) -> list[str]:
    return [f"      | {line[:300]}" for line in lines]


def causes(attempt: Attempt) -> list[str]:
    reported = [" ".join(f"{name} {message}".split()) for name, kind, message in attempt.cases if kind != "skipped"]
    return indented((reported or attempt.lines())[-12:])


def line_of(result: Result) -> str:
    if result.blocked_by:
        note = f"needs {result.blocked_by}, which did not pass"
    elif skips := result.attempts[-1].unexpected_skips:
        note = f"a skip that tests/skips.txt does not expect: {'; '.join(skips)}"
    elif result.outcome == "FAIL":
        note = f"status {result.attempts[-1].status}; log: {result.attempts[-1].log}"
    else:
        note = "".join(result.attempts[-1].lines()[-1:])[:100] if result.outcome == "ok" else "; ".join(result.attempts[-1].skips)
    times = f"{result.wall:4.0f} s {result.cpu:4.0f} s CPU"
    return f"{result.outcome:5} {result.script.name:30} {times}   {note}".rstrip()


def retries(result: Result) -> list[str]:
    return ["\n".join([f"retry {result.script.name}: {first.excuse}; then {result.outcome}; first log: {first.log}",
                       *causes(first)]) for first in result.attempts[:-1]]


def progress(result: Result) -> str:
    lines = [line_of(result)]
    if result.outcome == "FAIL":
        last = result.attempts[-1]  # the causes come first, in case the output is cut
        lines += [*causes(last), "      the end of its log:", *indented(last.lines()[-int(os.environ.get("TAIL", "60")):])]
    return "\n".join(lines + retries(result))


def omissions(scripts: list[Script], reason: str, arguments: str) -> list[str]:
    """The command that runs the scripts which the change calls for, and which this run lacks."""
    if not scripts:
        return []
    return [f"not run: the scripts for the changed files that {reason} ({len(scripts)}). Run them with:\n  ./dev test {arguments}"]


def remaining(since: str, scripts: list[Script], passed: int, minutes: float) -> str:
    """How far the check of a release is."""
    state = (f"{passed} scripts have passed, and {len(scripts)} remain; about {minutes:.0f} minutes with their builds"
             if scripts else f"all {passed} scripts have passed")
    return f"left out of CI since {since[:8]}: {state}"


def summary(results: list[Result], omitted: list[str], seconds: float) -> str:
    """Repeats all that needs attention, because a long output may be cut to its end."""
    by_outcome = {o: [r for r in results if r.outcome == o] for o in ("ok", "FAIL", "skip")}
    retried = [line for result in results for line in retries(result)]
    parts = [f"skip  a part of {r.script.name}: {reason}"
             for r in by_outcome["ok"] for reason in r.attempts[-1].skips]
    lines = ["", *omitted, *map(line_of, by_outcome["skip"]), *parts, *retried]
    for result in by_outcome["FAIL"]:
        lines += [line_of(result), *causes(result.attempts[-1])]
    costly = sorted(results, key=lambda r: -r.cpu)[:5]
    lines += [
        "most CPU time: " + ", ".join(f"{r.script.name} {r.cpu:.0f} s" for r in costly),
        f"took {seconds:.0f} s and {sum(r.cpu for r in results):.0f} s of CPU time; "
        f"retries: {len(retried)}",
        "{} passed, {} failed, {} skipped".format(*map(len, by_outcome.values())),
    ]
    return "\n".join(lines)
