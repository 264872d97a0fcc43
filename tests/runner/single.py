"""Turns `./dev test PATH` and `./dev test PATH::CASE` into the scripts that run it."""

from __future__ import annotations

import dataclasses
import difflib
import os
import pathlib
import re
import shlex

from runner import table
from runner.table import Script, TableError

# The folders whose `run` prepares an environment and then runs all of their pytest files.
SUITES = ("tests/s3", "tests/blackbox", "tests/console", "tests/portable", "python/tests")
PYTEST_FILE = re.compile(r"\S*\btest_[^\s/]*\.py\S*")


def is_path(word: str) -> bool:
    """Whether an argument names a file or a folder. No name of a step has a dot, or begins like a path."""
    return bool(re.match(r"(tests|src|python/tests)(/|$)|/|.*(\.|::)", word))


def _check_case(path: pathlib.Path, case: str) -> None:
    """Refuses an unknown case before anything is built. A script may import its cases or name them by strings,
    so its own check has the last word."""
    text = path.read_text()
    if path.suffix == ".c":
        known = re.findall(r"\bvoid (\w+)\(void \*\*", text)
    elif PYTEST_FILE.fullmatch(path.name):
        known = re.findall(r"\b(?:def|class) ([Tt]est\w*)", text)
    elif not re.search(r"argv\[1:\]|__name__ in sys\.argv|nargs=\"\*\"|run_cases|unittest\.main|\"\$@\"", text):
        raise TableError(f"{path} has no separate cases; run it without ::{case}")
    else:
        text += "".join(module.read_text() for module in path.parent.glob("*.py")
                        if re.search(rf"^ *(from|import) {module.stem}\b", text, re.M))
        known = [a or b for a, b in re.findall(r"\b(?:def|class) (?:test_)?(\w+)|\"([\w/-]+)\"", text)]
    if re.split(r"[\[:.]", case)[0] not in known:
        close = difflib.get_close_matches(case, [name for name in known if f"{name}(" in text], 1)
        raise TableError(f"{path} has no case '{case}'" + (f"; did you mean '{close[0]}'?" if close else ""))


def _pytest_command(path: pathlib.Path, case: str, steps: list[Script]) -> str:
    test = shlex.quote(f"{path.resolve()}{case and '::'}{case}")
    if steps and (first := PYTEST_FILE.search(command := steps[0].command)):  # The step may set up an environment.
        return command[:first.start()] + test
    return f"{path.parent}/run {test}" if str(path.parent) in SUITES else f"tests/lib/pytest {test}"


def scripts_for(word: str, scripts: list[Script], long: bool) -> list[Script]:
    """A folder or a whole script gives its lines of the table. Anything else gives a new line."""
    given, separator, case = word.partition("::")
    path = pathlib.Path(os.path.relpath(given or "."))
    if not path.exists():
        raise TableError(f"no file or folder '{given}'; give its path from the top of the tree, such as tests/cli/backup")
    if table.is_below(str(path), "tests/lib"):
        raise TableError("tests/lib has only the code that tests share")
    if separator and (path.is_dir() or not case):
        raise TableError(f"'{word}' is not of the form FILE::CASE")
    steps = [s for s in scripts if any(table.is_below(file, str(path)) for file in table.files(s))]
    steps = [s for s in steps if "tests/sanitized" not in s.command] or steps
    steps = table.in_form(steps, long) or steps
    if case:
        _check_case(path, case)
    if path.parts[:1] == ("src",) and (path.is_dir() or path.name.endswith("_test.c")):
        pattern = "^" + re.sub(r"\.c/$", "$", f"{path}/".removeprefix("src/"))
        command = f"UNIT_CASE={shlex.quote(case)} tests/unit release -R {shlex.quote(pattern)}"
    elif PYTEST_FILE.fullmatch(path.name):
        command = _pytest_command(path, case, steps)
    elif steps and not case:
        return steps
    elif path.is_file() and os.access(path, os.X_OK):
        seed = ' --seed "$SEED"' if steps and "--seed" in steps[0].command else ""
        command = shlex.join([f"./{path}", *filter(None, [case])]) + seed
    else:
        raise TableError(f"{path} is not a test: name a script, a test_*.py or *_test.c file, or their folder")
    like = steps[0] if steps else Script("", "")
    return [dataclasses.replace(like, name=f"{path}{separator}{case}", command=command, seconds=None)]
