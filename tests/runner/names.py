"""A step is named after the test that it runs, so that a name leads to its file, and a file to its steps.

`tests/clouds/test_slow_cloud.py` is `clouds/slow_cloud`. To tell the steps of one file apart, words of their commands
follow a colon: `cluster/histories:hot`. The table spells the names out, so a new line never renames another."""

from __future__ import annotations

import re

from runner import table
from runner.table import Script

WRAPPERS = ("tests/lib", "tests/sanitized", "tests/hub/python", "python/tests/environment")


def of_command(script: Script) -> str:
    """The name before the colon. It comes from the only pytest file, the first test program, or the command of ./dev.
    It is empty if the command runs nothing of this tree."""
    files = table.files(script)
    programs = [file for file in files if not any(table.is_below(file, wrapper) for wrapper in WRAPPERS)] or files
    if not programs:
        other = re.match(r"(?:\./dev |build/\S*/)(\w+)", script.command)
        return other[1] if other else ""
    modules = [word for word in table.words(script) if re.fullmatch(r"([\w/]+/)?test_\w+\.py(::\w+)?", word)]
    path = modules[0] if len(modules) == 1 else programs[0]
    if "/" not in path:  # A suite's `run` takes the files of its own folder.
        path = f"{programs[0].rpartition('/')[0]}/{path}"
    return re.sub(r"\btests/|\btest_|\.py\b.*", "", path)


def check(scripts: list[Script]) -> list[str]:
    """A message for each step whose name does not follow from its command."""
    faults = []
    for script in scripts:
        wanted, (given, _, variant) = of_command(script), script.name.partition(":")
        foreign = set(re.findall(r"[^\W_]+", variant)) - set(re.findall(r"[^\W_]+", script.command.lower()))
        if wanted and given != wanted:
            faults.append(f"{script.name} must be named {wanted} or {wanted}:WORD, after its command")
        elif wanted and foreign:
            faults.append(f"{script.name}: the command does not have the word '{min(foreign)}'")
    return faults
