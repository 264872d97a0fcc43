"""Keeps a whole run within the budgets of tests/steps.txt. It uses recorded times, and never the clock.

The peripheral scripts are divided into turns, each one script or at most a third of their budget. A run has the
seed's turn, so consecutive seeds reach every script whatever changes. Scripts whose folders have
changed get the rest of the budget, and the following turns get what they leave."""

from __future__ import annotations

import math
from collections.abc import Iterable

from runner import table, times
from runner.table import PERIPHERAL, Script

WHOLE_RUN_MINUTES = 70
OVERHEAD_MINUTES = 5  # for installing packages, and for idle cores
SHORT_RUN_MINUTES = 10  # for `./dev test` after `./dev demo`


def _minutes(scripts: Iterable[Script]) -> float:
    return sum(map(times.minutes, scripts))


def _peripheral(scripts: list[Script]) -> list[Script]:
    return [s for s in scripts if s.group.name == PERIPHERAL]


def _cost(peripheral: list[Script], chosen: list[Script]) -> float:
    """The minutes of the chosen scripts, and of the peripheral scripts that they need."""
    return _minutes(table.with_needs(peripheral, chosen))


def turns(peripheral: list[Script]) -> list[list[Script]]:
    """Packs the scripts into few turns, the most expensive first."""
    packed: list[list[Script]] = []
    needed = {name for s in peripheral for name in s.needs}
    for script in sorted((s for s in peripheral if s.name not in needed), key=lambda s: -_cost(peripheral, [s])):
        fitting = (turn for turn in packed if _cost(peripheral, [*turn, script]) <= script.group.minutes / 3)
        if turn := next(fitting, None):
            turn.append(script)
        else:
            packed.append([script])
    return packed


def _affected(candidates: list[Script], changed: list[str]) -> list[Script]:
    """The scripts for the changed files. The most specific come first: those with the fewest rivals that match
    one of the files at least as closely."""
    rivals: dict[Script, float] = dict.fromkeys(candidates, math.inf)
    for file in changed:
        depths = {s: depth for s in candidates if (depth := table.specificity(s, file))}
        as_close = {depth: sum(other >= depth for other in depths.values()) for depth in set(depths.values())}
        for script, depth in depths.items():
            rivals[script] = min(rivals[script], as_close[depth])
    return sorted((s for s in candidates if rivals[s] < math.inf), key=rivals.__getitem__)


def take_turns(scripts: list[Script], changed: list[str], seed: int) -> list[Script]:
    """All scripts of the other groups, and the peripheral scripts that fit into their budget."""
    peripheral = _peripheral(scripts)
    if not peripheral:
        return scripts
    packed = turns(peripheral)
    first = seed % len(packed)
    chosen = list(packed[first])
    others = [s for turn in packed[first + 1:] + packed[:first] for s in turn]
    for script in [*_affected(others, changed), *others]:
        if script not in chosen and _cost(peripheral, [*chosen, script]) <= script.group.minutes:
            chosen.append(script)
    return [s for s in scripts if s in chosen or s not in peripheral]


def check(scripts: list[Script]) -> tuple[list[str], list[str]]:
    """A line for each group, and the ways in which the table breaks its budgets."""
    peripheral = _peripheral(scripts)
    faults = [f"{s.name} has no time in tests/times.txt; run ./dev test --record {s.name}"
              for s in scripts if not s.seconds]
    faults += [f"{s.name} is in no group" for s in scripts if not s.group.name]
    always = table.with_needs(scripts, [s for s in scripts if s not in peripheral or s.smoke])
    faults += [f"{s.name} is peripheral, but is needed by every run" for s in always if s in peripheral]
    faults += [f"{s.name} takes more than half of the peripheral budget; split it"
               for s in peripheral if _cost(peripheral, [s]) > s.group.minutes / 2]
    parts = [(group.name, _minutes(s for s in scripts if s.group == group), group.minutes)
             for group in dict.fromkeys(s.group for s in scripts) if group.name != PERIPHERAL]
    parts.append(("the short run", _minutes(s for s in scripts if s.smoke and not s.cached), SHORT_RUN_MINUTES))
    groups = {s.group for s in scripts if s.group.name}
    parts.append(("a whole run", sum(group.minutes for group in groups) + OVERHEAD_MINUTES, WHOLE_RUN_MINUTES))
    lines = [f"{name:14} {used:5.1f} of {limit:g} minutes" for name, used, limit in parts]
    faults += [f"{name}: {used:.1f} minutes exceed the budget of {limit:g}; pay for a new test with a saving"
               for name, used, limit in parts if used > limit]
    if peripheral:
        lines.append(f"{PERIPHERAL:14} {_minutes(peripheral):5.1f} minutes in {len(turns(peripheral))} turns; "
                     f"a run has {peripheral[0].group.minutes:g} minutes of them")
    return lines, faults
