"""Remembers which scripts have passed, and on which files, so that `--left-out` can be stopped and continued.

A pass holds until the script's command changes, or a file changes whose own script it is (budget.own_scripts).
A failure holds until the script passes."""

from __future__ import annotations

import hashlib
import json
import pathlib
from typing import TypedDict

from runner import budget, changes
from runner.table import Script, TableError

FILE = pathlib.Path("build/test-passes.json")


class Tree(TypedDict):
    commit: str
    uncommitted: dict[str, str]  # the digest of each file that differs from the commit


class Pass(TypedDict):
    release: str  # the commit of the previous release
    command: str
    tree: Tree | None  # None: the script has failed


def _digest(file: str) -> str:
    path = pathlib.Path(file)
    return hashlib.sha256(path.read_bytes()).hexdigest() if path.is_file() else ""


def current_tree() -> Tree:
    return {"commit": changes.head(), "uncommitted": {file: _digest(file) for file in changes.since("HEAD")}}


def _changed_files(tree: Tree) -> list[str]:
    then = tree["uncommitted"]
    return [*(file for file in changes.since(tree["commit"]) if file not in then),
            *(file for file, digest in then.items() if _digest(file) != digest)]


def _read() -> dict[str, Pass]:
    try:
        return dict(json.loads(FILE.read_text())) if FILE.exists() else {}
    except (ValueError, TypeError):
        raise TableError(f"{FILE} is damaged; remove it to start again") from None


def note(script: Script, release: str, tree: Tree, outcome: str) -> None:
    """`tree` is the one at the start of the run. A script that did not pass loses its earlier pass."""
    known = _read()
    if outcome != "skip":
        known[script.name] = {"release": release, "command": script.command, "tree": tree if outcome == "ok" else None}
    elif script.name in known and known[script.name]["tree"]:
        del known[script.name]
    FILE.with_suffix(".new").write_text(json.dumps(known))
    FILE.with_suffix(".new").replace(FILE)


def failed(scripts: list[Script], release: str) -> set[Script]:
    """The scripts that have failed, and have not passed since."""
    names = {name for name, last in _read().items() if last["release"] == release and not last["tree"]}
    return {s for s in scripts if s.name in names}


def valid(scripts: list[Script], release: str) -> set[Script]:
    """The scripts whose pass still holds."""
    known, found = _read(), set()
    to_repeat: dict[str, set[Script]] = {}  # by the tree of the pass, which most scripts share
    for script in scripts:
        passed = known.get(script.name)
        if not passed or (passed["release"], passed["command"]) != (release, script.command) or not (tree := passed["tree"]):
            continue
        if (key := json.dumps(tree)) not in to_repeat:
            to_repeat[key] = ({s for file in _changed_files(tree) for s in budget.own_scripts(scripts, file)}
                              if changes.has_commit(tree["commit"]) else set(scripts))
        if script not in to_repeat[key]:
            found.add(script)
    return found
