"""Finds the tests that no line of tests/steps.txt runs. It reads the sources and runs nothing.

The compiler finds a forgotten case of a unit test, because that is an unused static function."""

from __future__ import annotations

import ast
import os
import pathlib
import re
from collections.abc import Iterator

from runner import table
from runner.single import SUITES
from runner.table import Script

BY_HAND = pathlib.Path("tests/by-hand.txt")


def _selected_cases(path: pathlib.Path, script: Script, cases: list[str]) -> list[str]:
    """The cases of a pytest file that this line runs."""
    words = table.words(script)
    in_suite = str(path.parent) in SUITES and f"{path.parent}/run" in words
    names = {str(path), *([path.name] if in_suite else [])}
    whole_suite = in_suite and not any(".py" in word and not word.startswith("-") for word in words)
    if names.intersection(f.removeprefix("--ignore=") for f in words if f.startswith("--ignore=")):
        return []
    if whole_suite or names.intersection(words) or str(path.parent) in words:
        return cases
    return [case for case in cases if any(f"{name}::{case}" in words for name in names)]


def _in_pytest_file(path: pathlib.Path, scripts: list[Script]) -> Iterator[str]:
    cases = re.findall(r"^(?:def|class) ([Tt]est\w*)", path.read_text(), re.M)
    run = {case for script in scripts for case in _selected_cases(path, script, cases)}
    yield from [f"{path}::{case}" for case in cases if case not in run] if run else [str(path)]


def _listed_cases(tree: ast.Module) -> list[str]:
    """The names that a script passes to cases.run() or run_cases(), directly or in a variable."""
    variables = {ast.unparse(n.targets[0]): n.value for n in tree.body if isinstance(n, ast.Assign)}
    for call in (n for n in ast.walk(tree) if isinstance(n, ast.Call)):
        if isinstance(call.func, ast.Name) and call.func.id == "run_cases":
            return [ast.unparse(case) for case in call.args[1:]]
        if isinstance(call.func, ast.Attribute) and call.func.attr == "run" and ast.unparse(call.func) == "cases.run":
            listed = variables.get(ast.unparse(call.args[0]), call.args[0])
            return [ast.unparse(case) for case in getattr(listed, "elts", [])]
    return []


def _in_script(path: pathlib.Path, steps: list[Script]) -> Iterator[str]:
    """Functions that nothing refers to, and listed cases that each line leaves out."""
    text = path.read_text()
    if "python" not in text.partition("\n")[0]:
        return
    tree = ast.parse(text)
    used = {n.id for n in ast.walk(tree) if isinstance(n, ast.Name)}
    plain = [n.name for n in tree.body if isinstance(n, ast.FunctionDef) and not n.decorator_list]
    discovers = "globals().items()" in text
    missed = [name for name in plain if name not in used and not (discovers and name.startswith("test_"))]
    listed = _listed_cases(tree)
    named = [set(listed).intersection(table.words(step)) for step in steps]
    if all(named):
        missed += [case for case in listed if not any(case in names for names in named)]
    yield from (f"{path}::{case}" for case in missed)


def check(scripts: list[Script]) -> list[str]:
    """A message for each forgotten file or case."""
    by_hand = re.sub("#.*", "", BY_HAND.read_text()).split() if BY_HAND.exists() else []
    files = {script: table.files(script) for script in scripts}
    missed: list[str] = []
    for path in sorted([*pathlib.Path("tests").glob("*/*"), *pathlib.Path("python/tests").glob("*")]):
        if not path.is_file() or any(table.is_below(str(path), entry) for entry in by_hand):
            continue
        if path.match("test_*.py"):
            missed += _in_pytest_file(path, [s for s in scripts if str(path.parent) in s.command])
        elif os.access(path, os.X_OK) and not path.suffix:
            steps = [s for s in scripts if str(path) in files[s]]
            missed += _in_script(path, steps) if steps else [str(path)]
    return [*(f"no step runs {name}; add it to tests/steps.txt or to its script's list of cases" for name in missed),
            *(f"{BY_HAND} names {entry}, which does not exist" for entry in by_hand if not os.path.exists(entry))]
