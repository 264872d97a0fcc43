"""The recorded time of each script (tests/times.txt), and the weight and cost that follow from it."""

from __future__ import annotations

import math
import pathlib
import resource
import subprocess

from runner.table import Script, TableError

HEADER = """\
# The seconds that each script takes on the reference machine: two cores of a 2 GHz Xeon.
# `./dev test --record STEP...` writes this file, and scales the times of another machine.
#
# SCRIPT                             WALL    CPU
"""
CORES = 2  # of the reference machine
CALIBRATION_SECONDS = 1.9  # the time of the compilation in machine_speed() there, with GCC 16
# Scripts that mostly wait have bursts too, so no more than five of them share a core.
MIN_WEIGHT = 0.2
UNRECORDED = (60.0, 36.0)


def _read(path: pathlib.Path) -> dict[str, tuple[float, float]]:
    recorded: dict[str, tuple[float, float]] = {}
    for number, line in enumerate(path.read_text().splitlines() if path.exists() else [], 1):
        if line.strip() and not line.startswith("#"):
            try:
                name, wall, cpu = line.split()
                recorded[name] = (float(int(wall)), float(int(cpu)))
                if min(recorded[name]) < 1:
                    raise ValueError
            except ValueError:
                raise TableError(f"{path}:{number}: expected 'SCRIPT WALL CPU', in whole seconds from 1") from None
    return recorded


def load(path: pathlib.Path, scripts: list[Script]) -> list[str]:
    """Gives the scripts their recorded times. Returns the recorded names that no script has."""
    recorded = _read(path)
    for script in scripts:
        script.seconds = recorded.pop(script.name, None)
    return list(recorded)


def seconds(script: Script) -> tuple[float, float]:
    """The wall time and the CPU time to plan with."""
    return script.seconds or UNRECORDED


def weight(script: Script) -> float:
    """The cores that the script keeps busy."""
    if script.background:  # Its wall time says only how busy the machine was.
        return script.cpu or 1
    wall, cpu = seconds(script)
    return max(cpu / wall, script.cpu, MIN_WEIGHT)


def minutes(script: Script) -> float:
    """What the script adds to a run on the reference machine.

    That is its CPU time, spread over the cores. Other scripts use the cores while it waits, unless it runs alone."""
    wall, cpu = seconds(script)
    alone = script.cpu == math.inf and not script.cached  # background scripts run beside the main build
    return (wall if alone else cpu / CORES) / 60


def scheduled_minutes(script: Script) -> float:
    """Like minutes(), for a run in which most scripts wait: the cores that the runner reserves count as used."""
    reserved = 0 if script.background else seconds(script)[0] * min(weight(script), CORES) / CORES / 60
    return max(reserved, minutes(script))


def machine_speed() -> float:
    """How many times faster than the reference machine this one compiles a fixed program."""
    source = "".join(f"int f{i}(int *p, int n) {{ int s = 0; while (n--) s += p[n] % {i + 2}; return s; }}\n"
                     for i in range(100))

    def compile_once() -> float:
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run(["gcc", "-O2", "-S", "-xc", "-", "-o", "/dev/null"], input=source, text=True, check=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime

    return CALIBRATION_SECONDS / min(compile_once() for _ in range(3))


def record(path: pathlib.Path, measured: dict[str, tuple[float, float]], speed: float) -> None:
    """Stores wall and CPU times. The time that a script waits is the same on every machine, so it is not scaled."""
    recorded = _read(path)
    for name, (wall, cpu) in measured.items():
        recorded[name] = (wall + min(wall, cpu) * (speed - 1), cpu * speed)
    rows = [f"{name:34} {max(wall, 1):6.0f} {max(cpu, 1):6.0f}\n" for name, (wall, cpu) in sorted(recorded.items())]
    path.write_text(HEADER + "".join(rows))
