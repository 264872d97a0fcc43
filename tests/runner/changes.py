"""What has changed, according to git. No date is read, so a commit always gives the same answer."""

from __future__ import annotations

import pathlib
import re
import subprocess

from runner.table import TableError

PREVIOUS = pathlib.Path("tests/released/previous")
VERSION = pathlib.Path("CMakeLists.txt")
NAMES = ("--name-only", "--no-renames", "-z")


def _git(*words: str) -> str:
    done = subprocess.run(["git", *words], capture_output=True, text=True, errors="replace")
    if done.returncode != 0:
        raise TableError(f"cannot list the changes: {done.stderr.strip()}")
    return done.stdout


def _files(output: str) -> list[str]:
    return [name for part in output.split("\0") if (name := part.lstrip("\n"))]


def head() -> str:
    return _git("rev-parse", "HEAD").strip()


def has_commit(commit: str) -> bool:
    try:
        _git("cat-file", "-e", f"{commit}^{{commit}}")
    except (FileNotFoundError, TableError):
        return False
    return True


def previous_release() -> str:
    """Its commit, or nothing if this tree lacks that history."""
    commit = PREVIOUS.read_text().strip() if PREVIOUS.exists() else ""
    return commit if commit and has_commit(commit) else ""


def release_number() -> int:
    """The sum of the version's parts, so that consecutive minor releases have consecutive numbers."""
    version = re.search(r"^project\(orlop VERSION ([\d.]+)", VERSION.read_text(), re.M) if VERSION.exists() else None
    return sum(map(int, version[1].split("."))) if version else 0


def since(commit: str) -> list[str]:
    """The files that differ from this commit, including uncommitted and untracked files."""
    return _files(_git("diff", *NAMES, commit, "--") + _git("ls-files", "--others", "--exclude-standard", "-z"))


def by_commit(start: str) -> list[list[str]]:
    """The uncommitted files, and then the files of each commit after `start`, the newest first."""
    log = _git("log", "--first-parent", "--diff-merges=first-parent", "--format=%x01", *NAMES, f"{start}..HEAD", "--")
    return [since("HEAD"), *map(_files, log.split("\x01")[1:])]
