"""Runs scripts side by side, as far as their needs, locks and CPU weights allow."""

from __future__ import annotations

import dataclasses
import math
import os
import pathlib
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Collection

from runner import times, verdict
from runner.table import Script

WATCH = pathlib.Path(__file__).with_name("watch.py")
SKIPPED, TIMED_OUT = 77, 124
# The share of the cores that foreground scripts leave to background scripts, while there are any.
# It is about the background's share of all CPU time, so that both kinds finish together.
BACKGROUND_SHARE = 0.3


@dataclasses.dataclass
class Attempt:
    """One execution of a script. The times are in seconds."""

    log: pathlib.Path
    status: int
    wall: float
    cpu: float
    cases: list[tuple[str, str, str]]  # see verdict.read()

    def __post_init__(self) -> None:
        self.failures = [message for _, kind, message in self.cases if kind != "skipped"]
        self.skips = sorted({message for _, kind, message in self.cases if kind == "skipped"})
        if self.status == SKIPPED and not self.skips:
            self.skips = self.lines()[-1:] or ["no reason was given"]
        judged = os.environ.get("CI") == "true" and self.status in (0, SKIPPED)
        self.unexpected_skips = [s for s in self.skips if judged and not verdict.is_expected(s)]
        # A skip is a failed set-up: a loop device was busy, for example.
        self.excuse = "it skipped" if self.unexpected_skips and not self.failures else verdict.excuse(self.failures)

    def lines(self) -> list[str]:
        return self.log.read_text(errors="replace").strip().splitlines()


@dataclasses.dataclass
class Result:
    script: Script
    attempts: list[Attempt] = dataclasses.field(default_factory=list)
    blocked_by: str = ""  # the script that it needs and that did not pass

    @property
    def outcome(self) -> str:
        if self.attempts and (self.attempts[-1].unexpected_skips or self.attempts[-1].failures):
            return "FAIL"
        status = self.attempts[-1].status if self.attempts else SKIPPED
        return {0: "ok", SKIPPED: "skip"}.get(status, "FAIL")

    @property
    def lacks_a_part(self) -> bool:
        """Whether a case was skipped for a reason that CI would not accept."""
        return not all(map(verdict.is_expected, self.attempts[-1].skips))

    @property
    def wall(self) -> float:
        return sum(a.wall for a in self.attempts)

    @property
    def cpu(self) -> float:
        return sum(a.cpu for a in self.attempts)


def next_to_start(ready: list[Script], running: Collection[Script], cores: float) -> Script | None:
    """The first ready script that fits beside the running ones.

    Foreground and background scripts each have a budget of cores. A script that lacks only CPU
    holds back the later ones of its kind, because light scripts would otherwise starve it. One of
    them may start if the held script will fit beside it once the heaviest running script has ended."""
    locked = {lock for script in running for lock in script.locks}
    reserved = BACKGROUND_SHARE * sum(times.weight(s) for s in running if s.background)
    held: dict[bool, float] = {}  # the weight of the first script of each kind that lacks CPU
    for script in ready:
        if locked.intersection(script.locks):
            continue
        beside = [times.weight(s) for s in running if s.background == script.background]
        budget = cores if script.background else cores - reserved
        if not beside:
            return script
        later = max(held.get(script.background, 0) - max(beside), 0)
        if sum(beside) + later + times.weight(script) <= budget + 1e-6:
            return script
        held.setdefault(script.background, times.weight(script))
    return None


def longest_first(scripts: list[Script]) -> list[Script]:
    """Orders the scripts by their time plus that of the longest chain of scripts that need them.

    Scripts that run alone are last, unless others need them, so that the cores drain only once."""
    chain: dict[str, float] = {}
    for script in reversed(scripts):  # A script needs only earlier ones.
        later = max((chain[s.name] for s in scripts if script.name in s.needs), default=0)
        own = 0 if script.cpu == math.inf else times.seconds(script)[0]
        chain[script.name] = own + later
    return sorted(scripts, key=lambda s: -chain[s.name])


class Run:
    """One run of the suite. `finished` is called as soon as a script has its final result."""

    def __init__(self, scripts: list[Script], cores: int, long: bool, logs: pathlib.Path,
                 finished: Callable[[Result], None]):
        self.waiting, self.cores, self.long, self.logs = longest_first(scripts), cores, long, logs
        self.finished = finished
        self.results: dict[str, Result] = {}
        self.running: dict[int, tuple[Result, subprocess.Popen[bytes], float]] = {}

    def log_of(self, script: Script, suffix: str = ".log") -> pathlib.Path:
        return self.logs / (script.name.replace("/", ".") + suffix)

    def start(self, result: Result) -> None:
        script = result.script
        command = [sys.executable, "-IS", str(WATCH), str(script.time_limit(self.long)),
                   *(["nice", "-n", "10"] if script.background else []), "bash", "-c", script.command]
        reports = self.log_of(script, ".reports").resolve()
        shutil.rmtree(reports, ignore_errors=True)
        reports.mkdir()
        env = {**os.environ, "TEST_REPORTS": str(reports),
               "PYTEST_ADDOPTS": os.environ.get("PYTEST_ADDOPTS", "") + " --junitxml=$TEST_REPORTS/pytest.xml",
               "TEST_AGAIN": ",".join({name for a in result.attempts for name, _, _ in a.cases})}
        # A process group keeps Ctrl-C away from the script. A new session would too, but the
        # kernel's autogroups make `nice` ineffective between sessions.
        with self.log_of(script).open("wb") as log:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                       env=env, process_group=0)
        self.running[process.pid] = (result, process, time.monotonic())

    def finish(self, result: Result) -> None:
        self.results[result.script.name] = result
        self.finished(result)

    def start_what_fits(self) -> None:
        ready = []
        for script in list(self.waiting):
            needed = [self.results[name] for name in script.needs if name in self.results]
            if blocker := next((r for r in needed if r.outcome != "ok"), None):
                self.waiting.remove(script)
                self.finish(Result(script, blocked_by=blocker.script.name))
            elif len(needed) == len(script.needs):
                ready.append(script)
        while chosen := next_to_start(ready, self.running_scripts(), self.cores):
            ready.remove(chosen)
            self.waiting.remove(chosen)
            self.log_of(chosen, ".first.log").unlink(missing_ok=True)
            self.start(Result(chosen))

    def running_scripts(self) -> list[Script]:
        return [result.script for result, _, _ in self.running.values()]

    def wait_for_one(self) -> None:
        pid, status, usage = os.wait4(-1, 0)
        if pid not in self.running:  # inherited from the shell that executed the runner
            return
        result, process, began = self.running.pop(pid)
        process.returncode = os.waitstatus_to_exitcode(status)
        attempt = Attempt(self.log_of(result.script), process.returncode, time.monotonic() - began,
                          usage.ru_utime + usage.ru_stime, list(verdict.read(self.log_of(result.script, ".reports"))))
        result.attempts.append(attempt)
        if result.outcome == "FAIL" and attempt.excuse and len(result.attempts) == 1 and attempt.status < TIMED_OUT:
            attempt.log = attempt.log.replace(self.log_of(result.script, ".first.log"))
            self.start(result)
        else:
            self.finish(result)

    def execute(self) -> None:
        while self.waiting or self.running:
            self.start_what_fits()
            if self.running:
                self.wait_for_one()

    def stop(self) -> None:
        """Stops the running scripts and waits until they have cleaned up."""
        for _, process, _ in self.running.values():
            process.terminate()
        for _, process, _ in self.running.values():
            process.wait()
