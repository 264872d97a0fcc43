"""Reads the table of test scripts (tests/steps.txt) and selects the scripts of a run."""

from __future__ import annotations

import dataclasses
import math
import re
from collections.abc import Iterable

MAIN_BUILD = "build-gcc"
PERIPHERAL = "peripheral"  # the only group whose scripts take turns
FORMER_NAMES = {"cluster-days": "cluster-losses"}
FLAGS = ("background", "cached", "smoke", "long", "short")
# A change to one of these can affect every script.
SHARED = ("dev", "cmake", "CMakeLists.txt", "CMakePresets.json", "src/base", "src/os", "tests/lib",
          "tests/run", "tests/runner", "tests/steps.txt")


class TableError(Exception):
    """The table, or a name given on the command line, is wrong."""


@dataclasses.dataclass(frozen=True)
class Group:
    """A section of the table, and the minutes that its scripts may take on two cores."""

    name: str = ""
    minutes: float = math.inf


@dataclasses.dataclass(eq=False)
class Script:
    """One line of the table. tests/steps.txt describes the options."""

    name: str
    command: str
    group: Group = Group()
    cpu: float = 0
    timeout: float = 0
    needs: tuple[str, ...] = (MAIN_BUILD,)
    locks: tuple[str, ...] = ()
    covers: tuple[str, ...] = ("src",)
    background: bool = False
    cached: bool = False
    smoke: bool = False
    long: bool = False
    short: bool = False
    seconds: tuple[float, float] | None = None  # the wall time and the CPU time of tests/times.txt

    @property
    def step(self) -> str:
        return self.name.partition("/")[0]

    def time_limit(self, long: bool) -> float:
        """The seconds after which the script counts as hung."""
        return self.timeout or (40 if self.background or long else 15) * 60


def _positive(value: str) -> float:
    if not float(value) > 0:
        raise ValueError(f"'{value}' is not a positive number")
    return float(value)


def _set_option(script: Script, option: str) -> None:
    key, _, value = option.partition("=")
    words = tuple(value.split(","))
    if option in FLAGS:
        setattr(script, option, True)
    elif key == "cpu" and value:
        script.cpu = math.inf if value == "all" else _positive(value)
    elif key == "timeout" and value:
        script.timeout = _positive(value)
    elif key == "needs" and value:
        script.needs = () if value == "nothing" else words
    elif key == "lock" and value:
        script.locks = words
    elif key == "for" and value:
        script.covers = words
    else:
        raise ValueError(f"unknown option '{option}'")


def _parse_group(line: str) -> Group:
    if not (m := re.fullmatch(r"\[(\w+): (\S+) minutes\]", line)):
        raise ValueError("expected '[GROUP: N minutes]'")
    return Group(m[1], _positive(m[2]))


def _parse_line(line: str, group: Group, earlier: dict[str, Script]) -> Script:
    fields = [field.strip() for field in line.split("|", 2)]
    if len(fields) != 3 or not re.fullmatch(r"[\w-]+(/[\w-]+)?", fields[0]) or not fields[2]:
        raise ValueError("expected 'STEP[/SCRIPT] | OPTIONS | COMMAND'")
    script = Script(fields[0], fields[2], group)
    if script.name in earlier:
        raise ValueError(f"'{script.name}' is already in the table")
    if script.name == MAIN_BUILD:
        script.needs = ()
    for option in fields[1].split():
        _set_option(script, option)
    for name in script.needs:  # Only earlier lines can be needed, so there are no cycles.
        if name not in earlier:
            raise ValueError(f"'{script.name}' needs '{name}', which is not on an earlier line")
    return script


def parse(text: str, source: str) -> list[Script]:
    scripts: dict[str, Script] = {}
    group = Group()
    for number, line in enumerate(map(str.strip, text.splitlines()), 1):
        try:
            if line.startswith("["):
                group = _parse_group(line)
            elif line and not line.startswith("#"):
                script = _parse_line(line, group, scripts)
                scripts[script.name] = script
        except ValueError as error:
            raise TableError(f"{source}:{number}: {error}") from None
    return list(scripts.values())


def in_form(table: list[Script], long: bool) -> list[Script]:
    """The scripts of the ordinary form of the suite, or of its long form."""
    return [s for s in table if not (s.short if long else s.long)]


def named(table: list[Script], names: Iterable[str], long: bool) -> list[Script]:
    """The scripts of these steps. A script that is named itself runs in either form."""
    chosen = []
    for given in names:
        name = FORMER_NAMES.get(given, given)
        of_step = [s for s in table if name in (s.name, s.step)]
        if not of_step:
            raise TableError(f"no step or script '{given}'; --all --list names them")
        chosen += in_form(of_step, long) or of_step
    return chosen


def paths(script: Script) -> list[str]:
    """The paths of the script's `for=` option, and the files of tests/ that its command names."""
    files = re.findall(r"(?<![\w/.-])(?:python/)?tests/[\w./-]+", script.command)
    return [path for path in (*script.covers, *files) if path != "*"]


def _below(path: str, folders: Iterable[str]) -> bool:
    return any(folder == "*" or f"{path}/".startswith(f"{folder}/") for folder in folders)


def is_affected(script: Script, path: str) -> bool:
    """Whether a change to this file calls for the script."""
    if "*" in script.covers:
        return True
    if _below(path, SHARED) or (script.smoke and _below(path, ["src"])):
        return not path.endswith(".md")
    own_folders = re.findall(r"(?<![\w/])(python/tests|tests/[\w.-]+)", script.command)
    if path.startswith("src/") and path.endswith(".md"):
        return False
    return _below(path, [*script.covers, *own_folders])


def with_needs(table: list[Script], chosen: Iterable[Script]) -> list[Script]:
    """The chosen scripts and all that they need, in the order of the table."""
    wanted = {s.name for s in chosen}
    for script in reversed(table):
        if script.name in wanted:
            wanted.update(script.needs)
    return [s for s in table if s.name in wanted]
