"""Selects the findings of a check that are new since release 0.6.0.

A check runs on both versions of each changed file, and gives each finding a key that does not depend on its place or
line breaks. A finding is new if its key has become more frequent. Moved code is therefore exempt, and copied code is not."""

import argparse
import collections
import os
import pathlib
import subprocess
import sys
from collections.abc import Callable, Container, Iterable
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


def is_commit(name: str) -> bool:
    return subprocess.run(["git", "cat-file", "-e", f"{name}^{{commit}}"], capture_output=True, check=False).returncode == 0


def changed_files(base: str) -> dict[str, tuple[str, str]]:
    """The old and the current text of each file that differs from `base`. A missing file has an empty text."""
    fields = git("diff", "-z", "--name-status", "--no-renames", base, "--").split("\0")[:-1]
    status = dict.fromkeys(git("ls-files", "-z", "--others", "--exclude-standard").split("\0")[:-1], "A")
    status |= zip(fields[1::2], fields[::2])
    return {name: ("" if letter == "A" else git("show", f"{base}:{name}"),
                   path.read_text(errors="replace") if (path := pathlib.Path(name)).is_file() else "")
            for name, letter in sorted(status.items()) if "/vendor/" not in name and not name.startswith("tests/fuzz-corpus/")}


def command_line(description: str | None, default: str = BASE) -> str:
    """Returns the commit to compare with, and changes to the top of the work tree, where git's file names start."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit", nargs="?", default=default, help="check what is new since this commit (default: %(default)s)")
    base: str = parser.parse_args().commit
    if base != default and not is_commit(base):
        parser.error(f'"{base}" is not a commit')
    os.chdir(git("rev-parse", "--show-toplevel").strip())
    return base


def findings(check: Check, base: str, exempt: Container[str] = ()) -> list[str]:
    """The new findings in the work tree, each as "FILE:LINE: ADVICE". Code may move out of an `exempt` file too."""
    if not is_commit(base):
        subprocess.run([sys.executable, "-I", RESULTS, "skipped", f"this clone has no history with {base}"], check=True)
        return []
    removed: collections.Counter[str] = collections.Counter()
    added: dict[str, list[tuple[str, Finding]]] = collections.defaultdict(list)
    for name, (old, current) in changed_files(base).items():
        unmatched = collections.Counter(finding.key for finding in check(name, old))
        try:
            after = list(check(name, current))
        except SyntaxError as error:
            sys.exit(f"{name}:{error.lineno}: {error.msg}")
        for finding in after:
            if unmatched[finding.key] > 0:
                unmatched[finding.key] -= 1
            elif name not in exempt:
                added[finding.key].append((name, finding))
        removed += unmatched
    new = set()
    for key, places in added.items():
        # Nothing tells which of several places with one key has moved, so the advice names the others.
        others = sorted({f"{name}:{finding.line}" for name, finding in places[:removed[key]]})
        hint = f" (if this line has only moved, the new one is at {' or '.join(others)})" if others else ""
        new |= {(name, finding.line, finding.advice + hint) for name, finding in places[removed[key]:]}
    return [f"{name}:{line}: {advice}" for name, line, advice in sorted(new)]
