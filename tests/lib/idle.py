"""Waits until the background work of a cluster or a node is idle, from what `orlop doctor --tasks` shows.

Use it before a test counts files or objects, or asserts that something has not happened. It does not wait for work
that is put off on purpose, such as a scrub or the purge of tombstones."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

from lib.node import PATIENCE, until
from lib.wire import Wire

# The periodic tasks, and the number of steps in which each looks at all of its work once.
PERIODIC = {"store": 1, "store-slow": 1, "store-watch": 3, "schedule": 1}
# These run when something is queued for them.
QUEUED = {"copy-repair", "slice-repair", "slice-release", "upload-parts", "state-copies"}


def _tasks(wire: Wire) -> dict[tuple[str, str, str], Any]:
    """The tasks of the nodes that are up. It fails while one of those nodes does not respond."""
    nodes = json.loads(wire.expect(wire.request("GET", "/v1/orlop/machines"))[2])["nodes"]
    return {(node["id"], task["name"], task["subject"]): task
            for node in nodes if node["up"] for task in node["machine"]["tasks"] if task["subject"] != "scrub"}


def jobs(wire: Wire, despite: str) -> list[str]:
    """The kinds of the running jobs."""
    status, _, body = wire.expect(wire.request("GET", "/v1/cluster?what=qryxstats", '{"show_active": true}'), 200, 404)
    by_target = json.loads(body) if status == 200 else {}
    return [job["kind"] for running in by_target.values() for job in running or () if not job["is_idle"] and job["kind"] != despite]


def _wait_for_none(what: str, find: Callable[[], object]) -> None:
    def is_empty() -> bool:
        if found := find():
            raise LookupError(found)  # until() shows it if the wait fails
        return True
    until(what, is_empty, 2 * PATIENCE, every=0.25)


def _wait_for_steps(wire: Wire) -> None:
    """A step that is running now may have missed the test's last change, so it does not count."""
    goals = {key: task["runs"] + (task["running_ns"] is not None) + PERIODIC[task["name"]]
             for key, task in until("the nodes' tasks", lambda: _tasks(wire)).items() if task["name"] in PERIODIC}
    _wait_for_none("the background tasks", lambda: [
        key for key, task in _tasks(wire).items()
        if task["runs"] < goals.get(key, 0) or (task["name"] in QUEUED and task["running_ns"] is not None)])


def wait(wire: Wire, despite: str = "") -> None:
    """A job leaves work for the tasks, such as files to delete, and a task can start a job."""
    def one_quiet_round() -> list[str]:
        if running := jobs(wire, despite):
            return running
        _wait_for_steps(wire)
        return jobs(wire, despite)
    _wait_for_none("the jobs", one_quiet_round)
