"""Reports failures and skips to tests/run, as JUnit XML files in the folder $TEST_REPORTS.

Shell scripts call it as a program:

    results.py skipped REASON
    results.py failure "TYPE: MESSAGE"
"""

from __future__ import annotations

import os
import sys
import uuid
from xml.etree import ElementTree


def _write(kind: str, message: str) -> None:
    if folder := os.environ.get("TEST_REPORTS"):
        suite = ElementTree.Element("testsuite")
        case = ElementTree.SubElement(suite, "testcase", name=os.environ.get("TEST_CASE", ""))
        ElementTree.SubElement(case, kind, message="".join(c if c.isprintable() else " " for c in message[:1000]))
        ElementTree.ElementTree(suite).write(f"{folder}/{uuid.uuid4()}.xml")


def failed(error: BaseException) -> None:
    """The type of the error decides whether a second try is allowed (tests/runner/verdict.py)."""
    _write("failure", f"{type(error).__name__}: {error}")
    earlier = error.__context__
    while earlier:  # a timeout in the clean-up must not earn a wrong result a second try
        if type(earlier).__name__ in ("AssertionError", "WrongResult", "Crashed"):
            _write("failure", f"{type(earlier).__name__}: {earlier}")
        earlier = earlier.__context__


def skipped(reason: str) -> None:
    """A test, or a part of it, cannot run on this machine."""
    print(f"skipped: {reason}", flush=True)
    _write("skipped", reason)


if __name__ == "__main__":
    print(f"{sys.argv[1]}: {sys.argv[2]}", file=sys.stderr)
    _write(sys.argv[1], sys.argv[2])
