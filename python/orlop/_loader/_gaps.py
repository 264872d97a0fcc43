"""The position of a pass that leaves out the steps which have only bad samples. These are pure functions.

advance() counts the steps that were delivered, so the workers report the others. A worker that leaves out a step gets ahead of
the other workers, and the position is then a count for each of them. The shared position (_position.py) has two keys for this:

    gaps       a Count as a dict; it is valid while its epoch and `done` are those of the position
    omitted    the `done` before each step that was left out; None if advance() cannot know all of these steps
"""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, replace
from typing import Any

from .._corpora._shares import Turns
from ._cursors import Cursor

State = dict[str, Any]

_MOST_OMITTED = 10_000  # that advance() has not passed; an evaluation never calls it
_PRUNED_EVERY = 256


@dataclass
class Count:
    """Lists have an entry for each worker, in the order of their first turns."""

    epoch: int
    done: int
    start: int  # `done` when the workers divided the rest of the epoch
    layout: list[int]  # rank, world, batch size, workers, and the length of a turn
    steps: list[int]
    passed: list[int]  # the steps that were counted or left out
    worker: int = 0  # whose turn it is
    in_turn: int = 0  # the steps of this turn that were counted

    @property
    def turns(self) -> Turns:
        return Turns(*self.layout[3:])

    @property
    def _step_size(self) -> int:
        return self.layout[1] * self.layout[2]

    def is_needed(self) -> bool:
        """Whether `done` alone does not say what this rank has left."""
        level = [self.turns.items(worker, sum(self.passed)) for worker in range(self.turns.workers)]
        return self.passed != self.steps and (self.passed != level or self.layout[1] > 1 and any(self.passed))

    def next_of(self, worker: int) -> int:
        return self.start + self.turns.step(worker, self.passed[worker]) * self._step_size

    def _pass_omitted(self, omitted: set[int]) -> None:
        for worker, steps in enumerate(self.steps):
            while self.passed[worker] < steps and self.next_of(worker) in omitted:
                self.passed[worker] += 1

    def advance(self, steps: int, omitted: set[int], samples: int) -> int:
        """Follows the turns of the DataLoader. Returns the steps that lie beyond the epoch."""
        self._pass_omitted(omitted)
        while steps > 0 and self.passed != self.steps:
            if self.passed[self.worker] < self.steps[self.worker]:
                self.passed[self.worker] += 1
                self.in_turn, steps = self.in_turn + 1, steps - 1
                self._pass_omitted(omitted)
            if self.in_turn == self.turns.length or self.passed[self.worker] == self.steps[self.worker]:
                # A worker's last batch can be short, and programs count it as a whole one.
                steps -= min(steps, -self.in_turn % self.turns.length)
                self.worker, self.in_turn = (self.worker + 1) % self.turns.workers, 0
        self.done = samples if self.passed == self.steps else self.start + sum(self.passed) * self._step_size
        return steps


def _count(state: State) -> Count | None:
    count = Count(**state["gaps"]) if state.get("gaps") else None
    return count if count and (count.epoch, count.done) == (state["epoch"], state["done"]) else None


def saved(state: State) -> str:
    """The key "gaps" of a state_dict(). It is a string, because torch.distributed.checkpoint requires a fixed shape."""
    return json.dumps(asdict(count) if (count := _count(state)) and count.is_needed() else None)


def begin(state: State, blank: Cursor, is_followed: bool) -> None:
    """Prepares the count for a new pass. `is_followed` says whether advance() can follow its omitted steps."""
    share, turns = blank.share, blank.turns
    layout = [share.rank, share.world, share.batch, *turns]
    if (count := _count(state)) and count.is_needed():
        if count.layout != layout or not is_followed:
            raise ValueError(
                "bad samples were left out before this position, so it resumes only on the rank that saved it, and with the same "
                "number of ranks, batch size, num_workers, pad and exactly_once: restore those, or call set_epoch() with another epoch"
            )
        count.in_turn = 0
    elif is_followed:
        steps = [turns.items(worker, share.steps(state["done"])) for worker in range(turns.workers)]
        count = Count(state["epoch"], state["done"], state["done"], layout, steps, [0] * turns.workers)
    else:
        count = None
    state.update(gaps=count and asdict(count), omitted=[])


def cursor_at(start: State, blank: Cursor) -> Cursor:
    """Like Cursor.at(). The DataLoader asks its worker 0 first, which therefore continues the worker whose turn it was."""
    if (count := _count(start)) is None:
        return blank.at(start)
    cursor = blank.at({**start, "done": count.start}, -count.worker % count.turns.workers)
    return replace(cursor, taken=count.passed[cursor.place_in_turn])


def repeat(state: State) -> None:
    """A wrapper continues with the next epoch, so the workers no longer end where the count expects them to."""
    if count := _count(state):
        state.update(gaps=None, omitted=None if state["omitted"] != [] or count.is_needed() else [])


def omit(state: State, cursor: Cursor) -> None:
    """Records that the worker leaves out its next step."""
    if cursor.epoch < state["epoch"]:  # a worker of an abandoned pass
        return
    if (count := _count(state)) is None or state["omitted"] is None or len(state["omitted"]) >= _MOST_OMITTED:
        state["omitted"] = None
        return
    if len(state["omitted"]) % _PRUNED_EVERY == _PRUNED_EVERY - 1:
        first = min(map(count.next_of, range(count.turns.workers)))
        state["omitted"] = [done for done in state["omitted"] if done >= first]
    share = cursor.share
    state["omitted"].append(cursor.done + cursor.turns.step(cursor.place_in_turn, cursor.taken) * share.world * share.batch)
    if state["counted"]:  # The epoch may end with bad samples, after the last advance().
        advance(state, 0, share.n)


def advance(state: State, steps: int, samples: int) -> int:
    """Counts the steps, if this pass leaves out bad ones. Returns the steps that it has not counted."""
    if (count := _count(state)) is None:
        return steps
    steps = count.advance(steps, set(state.get("omitted") or ()), samples)
    state.update(gaps=asdict(count), done=count.done)
    return steps


def problem(state: State) -> str | None:
    if state["counted"] and state.get("omitted", []) is None:
        return (
            "Samples cannot resume exactly, because advance() cannot follow the bad samples that this loop leaves out: "
            "read with shuffle=True and without pad=False and exactly_once=True, or save the state of torchdata's StatefulDataLoader instead"
        )
    return None
