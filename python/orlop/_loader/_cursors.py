"""The position of one worker, and how the positions that a rank's workers have saved are resumed. These are pure functions.

A wrapper may filter or buffer samples, so workers need not be equally far. With the same ranks and batch size, each worker
therefore continues by itself. Otherwise their positions must add up to one position of the job.
"""

from __future__ import annotations

import json
from dataclasses import dataclass, replace
from typing import Any

from .._corpora._shares import Deal, Share, Turns, with_deal

State = dict[str, Any]


@dataclass
class Cursor:
    share: Share
    turns: Turns
    worker: int
    lanes: int  # 0 unless the data set is a corpus
    seed: int = 0
    epoch: int = 0
    done: int = 0  # when the pass began
    deals: Any = ()
    first_worker: int = 0  # delivers the first step of the pass
    taken: int = 0  # the items that this worker has delivered

    def at(self, start: State, first_worker: int = 0) -> Cursor:
        """This worker's cursor for a pass that begins at a position of the job."""
        deal = Deal(start["done"], self.share.world, self.share.batch, *self.turns, self.lanes)
        deals = with_deal(start["deals"], deal) if self.lanes else []
        position = {key: start[key] for key in ("seed", "epoch", "done")}
        return replace(self, **position, deals=deals, first_worker=first_worker, taken=0)

    def next_epoch(self) -> Cursor:
        """For a wrapper that repeats the data set. The DataLoader's turns go on."""
        start = {"seed": self.seed, "epoch": self.epoch + 1, "done": 0, "deals": []}
        return self.at(start, self._worker_of(self.share.steps(self.done)))

    @property
    def place_in_turn(self) -> int:
        return (self.worker - self.first_worker) % self.turns.workers

    def _worker_of(self, step: int) -> int:
        return (self.first_worker + self.turns.worker(step)) % self.turns.workers

    def items(self) -> int:
        return self.turns.items(self.place_in_turn, self.share.steps(self.done))

    def steps_with(self, items: int) -> int:
        """The steps of the rank up to and including this worker's first `items` items."""
        return self.turns.step(self.place_in_turn, items - 1) + 1 if items else 0

    def places(self, item: int) -> range:
        return self.share.places(self.done, self.turns.step(self.place_in_turn, item))

    def _layout(self) -> list[int]:
        return [*map(int, self.share[2:]), *self.turns, self.lanes]

    def save(self) -> State:
        """`done` is the position of the job if this worker has delivered the latest item."""
        steps = self.steps_with(self.taken)
        own = {
            "pass": [self.epoch, self.done, self.first_worker, *self._layout()],
            "rank": self.share.rank,
            "taken": self.taken,
            "left": self.items() - self.taken,
            "steps": steps,
        }
        return {
            "seed": self.seed,
            "epoch": self.epoch,
            "done": self.share.after(self.done, steps),
            "next_worker": self._worker_of(steps),
            "deals": json.dumps(self.deals),
            "cursor": json.dumps(own),
        }

    def resume(self, mine: State, everyone: list[State]) -> Cursor:
        """`everyone` has what all workers of a rank have saved. The states of earlier releases have no cursor."""
        ahead = furthest(everyone)
        # A worker that has delivered nothing since the number of ranks changed still has its earlier state.
        for saved in (mine, ahead) if self._fits(ahead) else ():
            own = json.loads(saved.get("cursor", "null"))
            if self._fits(saved) and not _is_superseded(own, json.loads(ahead["cursor"])):
                cursor = self.at({**position_of(saved), "done": own["pass"][1]}, own["pass"][2])
                return replace(cursor, taken=min(own["taken"], cursor.items()) if saved is mine else 0)
        if not are_level(everyone):
            raise ValueError(
                "the workers had read unequal parts of this Samples when its state was saved, so it resumes only "
                "with the same number of ranks and batch size; orlop.corpus mixes and packs without this limit"
            )
        return self.at(position_of(ahead), ahead.get("next_worker", 0) % self.turns.workers)

    def _fits(self, saved: State) -> bool:
        return "cursor" in saved and json.loads(saved["cursor"])["pass"][3:] == self._layout()

    def has_saved(self, saved: State) -> bool:
        """Whether the state comes from the same rank of as many ranks."""
        own = json.loads(saved.get("cursor", "null"))
        return own is None or (own["rank"], own["pass"][3]) == (self.share.rank, self.share.world)


def _is_superseded(own: State, ahead: State) -> bool:
    return bool(own["pass"][0] == ahead["pass"][0] and own["pass"][1] < ahead["pass"][1])


def are_level(states: list[State]) -> bool:
    """Whether the states of a rank's workers add up to one position of the job."""
    if "cursor" not in (ahead := furthest(states)):
        return True
    cursors, last = [json.loads(saved["cursor"]) for saved in states if "cursor" in saved], json.loads(ahead["cursor"])
    taken = sum(c["taken"] for c in cursors if c["pass"] == last["pass"])
    return taken == last["steps"] and not any(c["left"] for c in cursors if c["pass"][0] < ahead["epoch"])


def furthest(states: list[State]) -> State:
    return max(states, key=lambda saved: (saved["epoch"], saved["done"]))


def without_progress(state: State) -> State:
    """Marks a state that position_of() refuses. It gets no new key, because torch.distributed.checkpoint requires a fixed shape."""
    return {**state, "done": -1 - state["done"]}


def position_of(saved: State) -> State:
    if saved["done"] < 0:
        raise ValueError(
            f"this state was saved within epoch {saved['epoch']} without advance(), so it lacks the progress, and samples would repeat: "
            "call advance() after each step, or use torchdata's StatefulDataLoader. To go on from this state and repeat those samples, "
            f'load {{**state, "done": {-1 - saved["done"]}}}'
        )
    position = {key: saved[key] for key in ("seed", "epoch", "done")}
    return {**position, "deals": json.loads(saved.get("deals", "[]")), "counted": False, "offset": None}
