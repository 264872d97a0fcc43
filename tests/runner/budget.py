"""Keeps a whole run within the budgets of tests/steps.txt. It uses recorded times, and never the clock.

A whole run has all scripts of the fixed groups, all cheap peripheral scripts, and the other peripheral scripts for the
changed files, as far as they fit.
The check of a release (`--left-out`) has the other scripts for those files."""

from __future__ import annotations

import math
from collections.abc import Iterable

from runner import table, times
from runner.table import PERIPHERAL, Script

WHOLE_RUN_MINUTES = 70
OVERHEAD_MINUTES = 5  # for installing packages, and for idle cores
SHORT_RUN_MINUTES = 10  # for `./dev test` after `./dev demo`
LEFT_OUT_MINUTES = 150
CHEAP_SECONDS = 15  # A peripheral script that takes less CPU time is part of every whole run.
FILLED_SHARE = 1 / 4  # of the peripheral minutes; only the newest change's own scripts may take more
OWN_SCRIPTS_MAX = 35  # A file that calls for more scripts equally has none of its own.
EVERYTHING = [[table.SHARED[0]]]  # a change that calls for every script


def _minutes(scripts: Iterable[Script]) -> float:
    return sum(map(times.minutes, scripts))


def _peripheral(scripts: list[Script]) -> list[Script]:
    return [s for s in scripts if s.group.name == PERIPHERAL]


def _cost(peripheral: list[Script], chosen: list[Script]) -> float:
    """The minutes of the chosen scripts, and of the peripheral scripts that they need."""
    return _minutes(table.with_needs(peripheral, chosen))


def selectable(scripts: list[Script]) -> list[Script]:
    """The scripts that only a change brings into a whole run: the peripheral ones that are not cheap, with what they need."""
    peripheral = _peripheral(scripts)
    return [s for s in peripheral if round(_cost(peripheral, [s]) * 60 * times.CORES) >= CHEAP_SECONDS]


def _depths(scripts: list[Script], file: str) -> dict[Script, int]:
    return {s: depth for s in scripts if (depth := table.specificity(s, file))}


def own_scripts(scripts: list[Script], file: str) -> list[Script]:
    """The scripts that match the file most closely, unless they are too many."""
    depths = _depths(scripts, file)
    deepest = max(depths.values(), default=0)
    closest = [s for s, depth in depths.items() if depth == deepest]
    return closest if len(closest) <= OWN_SCRIPTS_MAX else []


def _affected(scripts: list[Script], commits: list[list[str]]) -> dict[Script, float]:
    """The selectable scripts for the files of these commits, the most urgent first, each with the share of the minutes
    that a run may reach with it.

    A file's own scripts precede all other scripts, so that one new commit in a shared folder does not displace
    them. Then newer commits come first, then scripts with few rivals for a file, and then cheap scripts."""
    age = {file: number for number, files in reversed(list(enumerate(commits))) for file in files}
    ranks: dict[Script, list[tuple[bool, int, int]]] = {}
    for file, number in age.items():
        depths, own = _depths(scripts, file), own_scripts(scripts, file)
        rivals = {depth: sum(other >= depth for other in depths.values()) for depth in set(depths.values())}
        for script, depth in depths.items():
            ranks.setdefault(script, []).append((script not in own, number, rivals[depth]))
    needed = {name for s in scripts for name in s.needs}  # A build runs only for a test.
    best = {s: min(ranks[s]) for s in selectable(scripts) if s in ranks and s.name not in needed}
    newest = min((number for is_other, number, _ in best.values() if not is_other), default=None)
    return {s: 1 if best[s][:2] == (False, newest) else FILLED_SHARE
            for s in sorted(best, key=lambda s: (best[s], times.minutes(s)))}


def whole_run(scripts: list[Script], commits: list[list[str]]) -> tuple[list[Script], list[Script]]:
    """The scripts of a whole run, and the scripts for the changed files that do not fit into it.
    `commits` has the files of each commit, the newest first."""
    peripheral = selectable(scripts)
    chosen: list[Script] = []
    too_many: list[Script] = []
    for script, share in _affected(scripts, commits).items():
        fits = _cost(peripheral, [*chosen, script]) <= share * script.group.minutes
        (chosen if fits else too_many).append(script)
    return [s for s in scripts if s in chosen or not (s in peripheral or s.repeated)], too_many


def left_out(everything: list[Script], commits: list[list[str]], release: int) -> list[Script]:
    """The scripts for the changed files that a whole run lacks, and that are not left to the weekly run."""
    files, needed = {file for files in commits for file in files}, {name for s in everything for name in s.needs}
    too_many = whole_run(table.in_form(everything, long=False), commits)[1]

    def is_due(script: Script) -> bool:
        number, of = script.turn
        return (script.long and not script.weekly and script.name not in needed and release % of == number - 1
                and any(table.specificity(script, file) for file in files))

    return [s for s in everything if s in too_many or is_due(s)]


def left_out_minutes(everything: list[Script], chosen: list[Script]) -> float:
    """With the builds that they need. No run is shorter than its longest script."""
    run = table.with_needs(everything, chosen)
    return max([sum(map(times.scheduled_minutes, run)), *(times.seconds(s)[0] / 60 for s in run if not s.background)])


def check(everything: list[Script]) -> tuple[list[str], list[str]]:
    """A line for each group, and the ways in which the table breaks its budgets."""
    scripts = table.in_form(everything, long=False)
    peripheral = _peripheral(scripts)
    faults = [f"{s.name} has no time in tests/times.txt; run ./dev test --record {s.name}"
              for s in everything if not s.seconds]
    faults += [f"{s.name} is in no group" for s in scripts if not s.group.name]
    always = table.with_needs(scripts, [s for s in scripts if s not in peripheral or s.smoke])
    faults += [f"{s.name} is peripheral, but is needed by every run" for s in always if s in peripheral]
    faults += [f"{s.name} takes more than the peripheral budget; split it"
               for s in peripheral if _cost(peripheral, [s]) > s.group.minutes]
    parts = [(group.name, _minutes(s for s in scripts if s.group == group and not s.repeated), group.minutes)
             for group in dict.fromkeys(s.group for s in scripts) if group.name != PERIPHERAL]
    parts.append(("the short run", _minutes(s for s in scripts if s.smoke and not s.cached), SHORT_RUN_MINUTES))
    for name, commits in ("the fixed part", []), ("a whole run", EVERYTHING):
        run = table.with_needs(scripts, whole_run(scripts, commits)[0])
        parts.append((name, _minutes(run) + OVERHEAD_MINUTES, WHOLE_RUN_MINUTES))
    releases = range(math.lcm(*(s.turn[1] for s in everything)))
    parts.append(("--left-out", max(left_out_minutes(everything, left_out(everything, EVERYTHING, n)) for n in releases),
                  LEFT_OUT_MINUTES))
    lines = [f"{name:14} {used:5.1f} of {limit:g} minutes" for name, used, limit in parts]
    faults += [f"{name}: {used:.1f} minutes exceed the budget of {limit:g}; pay for a new test with a saving"
               for name, used, limit in parts if used > limit]
    if peripheral:
        costly = _minutes(selectable(scripts))
        lines.append(f"{PERIPHERAL:14} {_minutes(peripheral) - costly:5.1f} minutes in every run, "
                     f"and at most {peripheral[0].group.minutes:g} of {costly:.1f} more")
    return lines, faults
