"""Reads a script's log: may its failure be retried, and are its skips expected?"""

from __future__ import annotations

import pathlib
import re
import subprocess

EXPECTED_SKIPS = pathlib.Path(__file__).parents[1] / "skips.txt"
# A sanitizer report, a crash or a count of wrong results, anywhere in a log.
WRONG = re.compile(
    r"Sanitizer|runtime error: |^FAIL: killed by signal|the daemon ended with -?\d"
    r"|(?<![\w.])[1-9]\d* (objects )?"
    r"(violations?|lost|torn|wrong|missing|old|came back|left|differ|with a violation)\b", re.M)
# A line that states one failure: from Python, pytest, cmocka or a script's own report.
FAILURE = re.compile(
    r"^(E +)?([\w.]*(Error|Exception|Late|Expired|Timeout|Failed|Disconnected)(:|$)|assert )"
    r"|^\[  ERROR   \]|^ERROR: |^load: |\bFAIL(ED)?\b")
# Such a line that only repeats a failure whose cause is on another line.
REPEATED = re.compile(
    r"CalledProcessError|^FAILED \S+::|^blackbox: FAILED|\[  FAILED  \]|FAILED TEST|tests FAILED"
    r"|error: Failure!$")
TRANSIENT = re.compile(
    r"timed out|Timeout(Error|Expired|:)|not within \d|did not start \(status None|clock_mono_ns"
    r"|Connection ?(Refused|Reset|Aborted|Closed|Error)|Broken ?Pipe|RemoteDisconnected"
    r"|Address already in use|--- (test_wait_until|eventually)\(", re.I)
# A failed cmocka test jumps past its clean-up. A real leak is reported again by the second try.
LEAK_OF_FAILURE = re.compile(
    r"(?<=FAILED TEST\(S\))[\s=\d]*ERROR: LeakSanitizer.*?^SUMMARY: [^\n]*leaked[^\n]*", re.M | re.S)
UNAVAILABLE = re.compile(r"(?<!== )\b503\b|ServiceUnavailable|SlowDown")


def is_transient(log: str, unavailable_too: bool) -> bool:
    """Whether each failure in the log is a timeout or a failed connection."""
    log = LEAK_OF_FAILURE.sub("", log)
    if WRONG.search(log):
        return False
    lines = log.strip().splitlines()
    failures = [line for line in lines if FAILURE.search(line) and not REPEATED.search(line)]
    return bool(lines) and all(
        TRANSIENT.search(line) or (unavailable_too and UNAVAILABLE.search(line))
        for line in failures or lines[-1:])


def is_expected(reason: str) -> bool:
    for line in EXPECTED_SKIPS.read_text().splitlines():
        if line.strip() and not line.startswith("#"):
            text, condition = (field.strip() for field in line.split("|", 1))
            if text in reason and subprocess.run(["bash", "-c", condition]).returncode == 0:
                return True
    return False


def skips(log: str, whole_script: bool) -> list[str]:
    """The reasons for which the script, or parts of it, did not run."""
    reasons = re.findall(r"^skipped: (.*)", log, re.M)
    if whole_script and not reasons:
        reasons = [log.strip().rpartition("\n")[2] or "no reason was given"]
    return list(dict.fromkeys(reasons))
