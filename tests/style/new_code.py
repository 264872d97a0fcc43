"""Selects the findings of a check that are new since release 0.6.0.

A check runs on both versions of each changed file, and gives each finding a key that does not depend on its place or
line breaks. A finding is new if its key has become more frequent. Moved code is therefore exempt, and copied code is not."""

import collections
import pathlib
import subprocess
import sys
from collections.abc import Callable, Iterable
from typing import NamedTuple

BASE = "d874a0df"
RESULTS = pathlib.Path(__file__).resolve().parents[1] / "lib/results.py"


class Finding(NamedTuple):
    line: int
    key: str
    advice: str


Check = Callable[[str, str], Iterable[Finding]]  # takes a file's name and text


def git(*args: str) -> str:
    return subprocess.run(["git", *args], capture_output=True, text=True, errors="replace", check=True).stdout


def changed_files(base: str) -> dict[str, tuple[str, str]]:
    """The old and the current text of each file that differs from `base`. A missing file has an empty text."""
    fields = git("diff", "-z", "--name-status", "--no-renames", base, "--").split("\0")[:-1]
    status = dict.fromkeys(git("ls-files", "-z", "--others", "--exclude-standard").split("\0")[:-1], "A")
    status |= zip(fields[1::2], fields[::2])
    return {name: ("" if letter == "A" else git("show", f"{base}:{name}"),
                   path.read_text(errors="replace") if (path := pathlib.Path(name)).is_file() else "")
            for name, letter in sorted(status.items()) if "/vendor/" not in name and not name.startswith("tests/fuzz-corpus/")}


def findings(check: Check, base: str = BASE) -> list[str]:
    """The new findings in the work tree, each as "FILE:LINE: ADVICE"."""
    try:
        git("cat-file", "-e", f"{base}^{{commit}}")
    except subprocess.CalledProcessError:
        subprocess.run([sys.executable, "-I", RESULTS, "skipped", f"this clone has no history with {base}"], check=True)
        return []
    removed: collections.Counter[str] = collections.Counter()
    added = []
    for name, (old, current) in changed_files(base).items():
        unmatched = collections.Counter(finding.key for finding in check(name, old))
        for finding in check(name, current):
            if unmatched[finding.key] > 0:
                unmatched[finding.key] -= 1
            else:
                added.append((name, finding))
        removed += unmatched
    new = []
    for name, finding in added:
        removed[finding.key] -= 1
        if removed[finding.key] < 0:
            new.append(f"{name}:{finding.line}: {finding.advice}")
    return new
