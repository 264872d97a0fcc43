"""Reads the table of test scripts (tests/steps.txt) and selects the scripts of a run."""

from __future__ import annotations

import dataclasses
import functools
import math
import pathlib
import re
from collections.abc import Iterable

MAIN_BUILD = "build:release"
PERIPHERAL = "peripheral"  # the only group whose scripts a whole run selects by the change
FLAGS = ("background", "cached", "smoke", "long", "short", "repeated", "weekly")
# A change to one of these can affect every script.
SHARED = ("dev", "cmake", "CMakeLists.txt", "CMakePresets.json", "src/base", "src/os", "tests/lib",
          "tests/run", "tests/runner", "tests/steps.txt", "tests/pytest.ini", "tests/s3/requirements.txt")
ROOT = pathlib.Path(__file__).resolve().parents[2]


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
    repeated: bool = False
    weekly: bool = False
    turn: tuple[int, int] = (1, 1)  # `turn=2/3`: the second of every three releases
    seconds: tuple[float, float] | None = None  # the wall time and the CPU time of tests/times.txt

    @property
    def step(self) -> str:
        return re.split("[/:]", self.name)[0]

    @functools.cached_property
    def triggers(self) -> set[str]:
        """The paths whose changes call for the script: those of `for=`, its own files, and their folders."""
        own = [file for file in files(self) if not is_below(file, "tests/lib")]
        return {*self.covers, *own, *("/".join(file.split("/")[:2]) for file in own)}

    def time_limit(self, long: bool) -> float:
        """The seconds after which the script counts as hung."""
        return self.timeout or (70 if self.background else 40 if long or self.long else 15) * 60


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
    elif key == "turn" and (m := re.fullmatch(r"([1-9])/([1-9])", value)) and m[1] <= m[2]:
        script.turn = (int(m[1]), int(m[2]))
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
    if len(fields) != 3 or not re.fullmatch(r"[\w-]+(/[\w-]+)?(:[\w+-]+)?", fields[0]) or not fields[2]:
        raise ValueError("expected 'STEP[/SCRIPT][:WORDS] | OPTIONS | COMMAND'")
    script = Script(fields[0], fields[2], group)
    if script.name in earlier:
        raise ValueError(f"'{script.name}' is already in the table")
    if script.name == MAIN_BUILD:
        script.needs = ()
    for option in fields[1].split():
        _set_option(script, option)
    if (script.weekly or script.turn != (1, 1)) and not script.long:
        raise ValueError("the options 'weekly' and 'turn' require 'long'")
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
    for name in names:
        of_step = [s for s in table if name in (s.name, s.name.partition(":")[0], s.step)]
        if not of_step:
            raise TableError(f"no step or script '{name}'; --all --list names them")
        chosen += in_form(of_step, long) or of_step
    return chosen


def words(script: Script) -> list[str]:
    """The words of the script's command, with lists such as test_{a,b}.py expanded."""
    expanded: list[str] = []
    for word in re.findall(r"[\w./:=,{}-]+", script.command):
        braces = re.fullmatch(r"(.*)\{(.*,.*)\}(.*)", word)
        expanded += [braces[1] + part + braces[3] for part in braces[2].split(",")] if braces else [word]
    return expanded


def files(script: Script) -> list[str]:
    """The files and folders of tests that the script's command names."""
    return re.findall(r"(?<![\w/.-])(?:python/)?tests/[\w./-]+", " ".join(words(script)))


def paths(script: Script) -> list[str]:
    """The paths of the script's `for=` option, and those that its command names."""
    return [path for path in (*script.covers, *files(script)) if path != "*"]


def is_below(path: str, folder: str) -> bool:
    return f"{path}/".startswith(f"{folder}/")


@functools.cache
def _borrowed_folders(folder: str) -> set[str]:
    """The names in this folder's imports and computed paths. They include each folder of tests/ whose helpers it uses."""
    sources = [p.read_text(errors="replace") for p in (ROOT / folder).glob("*") if p.is_file() and p.suffix in ("", ".py")]
    return set(re.findall(r'(?:^from |/ "(?:tests/)?|/\.\./)(\w+)', "\n".join(sources), re.M))


def _uses_helper(script: Script, path: str) -> bool:
    helper = re.fullmatch(r"tests/(\w+)/(?!test_)\w+\.(?:py|c)", path)
    folders = (folder for folder in script.triggers if "tests" in folder)
    return helper is not None and any(helper[1] in _borrowed_folders(folder) for folder in folders)


def specificity(script: Script, path: str) -> int:
    """How closely a changed file calls for the script: the depth of the deepest path that matches. 0: it does not."""
    if path.endswith(".md") and any(is_below(path, folder) for folder in ("src", *SHARED)):
        return int("*" in script.covers)
    matches = [folder.count("/") + 1 for folder in script.triggers if is_below(path, folder)]
    general = "*" in script.covers or any(is_below(path, folder) for folder in SHARED) or (script.smoke and is_below(path, "src"))
    return max(matches, default=int(general or _uses_helper(script, path)))


def with_needs(table: list[Script], chosen: Iterable[Script]) -> list[Script]:
    """The chosen scripts and all that they need, in the order of the table."""
    wanted = {s.name for s in chosen}
    for script in reversed(table):
        if script.name in wanted:
            wanted.update(script.needs)
    return [s for s in table if s.name in wanted]
