"""What a run prints: a line for each script as it finishes, and a summary."""

from __future__ import annotations

import os
import re

from runner.schedule import Attempt, Result

CAUSE = re.compile(r"\*\*\*|^\[  ERROR|^\[   LINE|^ERROR(?! \d{4}-)|^FAIL|error: |Error: |Sanitizer:|violation(?<! 0 violation)")
ASSERTION = re.compile(r"^  File .*\n(?:    .*\n)+AssertionError$", re.M)  # without a message


def indented(lines: list[str]) -> list[str]:
    return [f"      | {line[:300]}" for line in lines]


def tail(attempt: Attempt, count: int) -> list[str]:
    return indented(attempt.text().splitlines()[-count:])


def causes(text: str) -> list[str]:
    """The lines that say what failed, wherever they are in a log."""
    lines = [line for line in text.splitlines() if CAUSE.search(line)]
    lines += [line for frame in ASSERTION.findall(text) for line in frame.splitlines()]
    return indented(lines[-12:])


def line_of(result: Result) -> str:
    if result.blocked_by:
        note = f"needs {result.blocked_by}, which did not pass"
    elif skips := result.attempts[-1].unexpected_skips:
        note = f"a skip that tests/skips.txt does not expect: {'; '.join(skips)}"
    elif result.outcome == "FAIL":
        note = f"status {result.attempts[-1].status}; log: {result.attempts[-1].log}"
    else:
        note = result.attempts[-1].text().strip().rpartition("\n")[2]
        note = note[:100] if result.outcome == "ok" else note
    times = f"{result.wall:4.0f} s {result.cpu:4.0f} s CPU"
    return f"{result.outcome:5} {result.script.name:30} {times}   {note}".rstrip()


def retries(result: Result) -> list[str]:
    """Describes the first try of a script that had two."""
    if len(result.attempts) < 2:
        return []
    first = result.attempts[0]
    return [f"retry {result.script.name}: status {first.status} after {first.wall:.0f} s, "
            f"then {result.outcome}; first log: {first.log}",
            *(causes(first.text()) or tail(first, 12))]


def progress(result: Result) -> str:
    lines = [line_of(result)]
    if result.outcome == "FAIL":
        last = result.attempts[-1]  # the causes come first, in case the output is cut
        lines += [*causes(last.text()), "      the end of its log:", *tail(last, int(os.environ.get("TAIL", "60")))]
    return "\n".join(lines + retries(result))


def summary(results: list[Result], seconds: float) -> str:
    """Repeats all that needs attention, because a long output may be cut to its end."""
    by_outcome = {o: [r for r in results if r.outcome == o] for o in ("ok", "FAIL", "skip")}
    retried = [line for result in results for line in retries(result)]
    parts = [f"skip  a part of {r.script.name}: {reason}"
             for r in by_outcome["ok"] for reason in r.attempts[-1].skips()]
    lines = ["", *map(line_of, by_outcome["skip"]), *parts, *retried]
    for result in by_outcome["FAIL"]:
        lines += [line_of(result), *(causes(result.attempts[-1].text()) or tail(result.attempts[-1], 12))]
    costly = sorted(results, key=lambda r: -r.cpu)[:5]
    lines += [
        "most CPU time: " + ", ".join(f"{r.script.name} {r.cpu:.0f} s" for r in costly),
        f"took {seconds:.0f} s and {sum(r.cpu for r in results):.0f} s of CPU time; "
        f"retries: {sum(line.startswith('retry') for line in retried)}",
        "{} passed, {} failed, {} skipped".format(*map(len, by_outcome.values())),
    ]
    return "\n".join(lines)
