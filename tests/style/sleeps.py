#!/usr/bin/env python3
"""New code in src/flow and src/jobs must not sleep without obeying its thread's stop token (docs/inside/architecture.md#waits)."""

import re
import sys
from collections.abc import Iterator

import comments
import new_code
from new_code import Finding

BASE = "7f305760"  # The sleeps of release 0.8.0 are short and bounded, and stay.
ADVICE = "a plain sleep ignores the stop token: use stop_sleep_ns() or os/backoff.h"
SLEEP = re.compile(r"\b(?:clock_sleep_ns|clock_nanosleep|nanosleep|usleep|sleep)\([^;]*;")


def check(name: str, source: str) -> Iterator[Finding]:
    if re.fullmatch(r"src/(flow|jobs)/.*\.[ch]", name) and not re.search(r"_(test|fuzz)\.[ch]$|/test_\w*\.[ch]$", name):
        code = comments.blanked(source)
        for call in SLEEP.finditer(code):
            yield Finding(code.count("\n", 0, call.start()) + 1, "".join(call[0].partition(")")[0].split()), ADVICE)


def main() -> int:
    found = new_code.findings(check, new_code.command_line(__doc__, BASE))
    print(*(f"sleeps: {finding}" for finding in found), f"sleeps: {len(found)} findings", sep="\n")
    return int(bool(found))


if __name__ == "__main__":
    sys.exit(main())
