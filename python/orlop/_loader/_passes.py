"""One pass of one worker over a data set: where it begins, and what it records in the shared position.

A pass begins at the first of these that applies:

1. the state that a StatefulDataLoader has loaded
2. the next epoch, if a wrapper repeats the data set within one loop over a DataLoader
3. where another worker has begun the same pass
4. the shared position, or the next epoch if the previous pass was a whole epoch
"""

from __future__ import annotations

import os
import warnings
from collections.abc import Iterator
from itertools import islice
from typing import TYPE_CHECKING, Any

from torch.utils.data import get_worker_info

from .._corpora._shares import Share, Turns
from . import _audit, _frameworks, _gaps, _handed, _lightning
from ._cursors import Cursor, furthest, position_of
from ._frameworks import Loader
from ._position import Loop, State, move
from ._reading import OMITTED, Reading

if TYPE_CHECKING:
    from ..torch import Samples

_PASSES_KEPT = 4
_TURNS_UNTIL_IN_STEP = 256  # more than a DataLoader prefetches and a job accumulates


class Pass(Iterator[Any]):
    """What iter(Samples) returns."""

    def __init__(self, data: Samples) -> None:
        self._data, self._start = data, _Start(data)
        self._items: Iterator[Any] | None = None
        # A loaded state is resumed at the first item, when every worker has loaded its own.
        self._cursor = None if self._start.loop.loaded else self._start.begin()

    def __next__(self) -> Any:
        if self._items is None:
            self._cursor = self._cursor or self._start.begin()
            self._items = self._start.items(self._cursor)
        return next(self._items)

    def close(self) -> None:
        """Stops reading ahead."""
        self._items = iter(())

    def state_dict(self) -> State:
        return self._cursor.save() if self._cursor else worker_state(self._data)

    def load_state_dict(self, saved: State) -> None:
        load_worker_state(self._data, saved)
        self._cursor = self._items = None


def current(state: State) -> State:
    """Without advance(), the epoch of a data set that is repeated is known only from its workers."""
    if state["reached"] > state["epoch"] and not state["counted"]:
        state.update(epoch=state["reached"], done=0)
    return state


def advance(state: State, share: Share, steps: int) -> None:
    if state["audit"]:
        state["audit"]["expected"] += steps * share.world * share.batch
    steps = _gaps.advance(state, steps, share.n)
    while state["reached"] > state["epoch"] and steps > (left := share.steps(state["done"])):
        if state.pop("uneven", False):
            warnings.warn(
                "Samples.advance() is not exact if a wrapper repeats the data set in several workers and a batch "
                "spans two epochs: give the batch size to Samples, or use torchdata's StatefulDataLoader",
                stacklevel=3,
            )
        steps -= left
        deals = [[0, *deal[1:]] for deal in state["deals"][-1:]]
        state.update(epoch=state["epoch"] + 1, done=0, deals=deals)
    state.update(done=share.after(state["done"], steps), counted=True)


def is_finished(state: State, delivered: int) -> bool:
    """Whether the training loop has received the last batch of the latest pass. The workers get there earlier."""
    loop = state["loop"]
    if not loop or (count := _handed.count_of(loop["iterator"])) is None:
        return bool(state["ended"])
    if state["ended"] and count.is_drained:
        return True
    steps = loop["steps"]
    if state["ended"] and state["omitted"] != []:  # Steps that have only bad samples were left out.
        steps = (delivered - loop["start"]) // loop["step"]
    batches = steps // loop["turn"] if count.drops_last else -(-steps // loop["turn"])
    return count.batches >= max(batches, 1) and bool(state["ended"] or not loop["is_wrapped"])


def worker_state(data: Samples) -> State:
    loop = _loop(data)
    return loop.loaded or (loop.cursor or _Start(data).foresee()).save()


def load_worker_state(data: Samples, saved: State) -> None:
    """Collects the states of all workers. The shared position is that of the worker that is furthest ahead."""
    start, info = _Start(data), get_worker_info()
    worker, group = (str(info.id), info.seed - info.id) if info else ("0", None)
    if start.loader.resumes_at_end:  # Lightning takes this pass for its next epoch
        saved = {**saved, **start.blank.at({**position_of(saved), "epoch": saved["epoch"] + 1, "done": 0}).save()}
    start.loop.loaded, start.loop.cursor = dict(saved), None
    with data._position.change() as state:
        loaded = state["loaded"]
        if not loaded or loaded["group"] != group or loaded["pids"].get(worker, os.getpid()) != os.getpid():
            loaded = state["loaded"] = {"group": group, "pids": {}, "states": {}}
        loaded["pids"][worker], loaded["states"][worker] = os.getpid(), saved
        move(state, **position_of(furthest(list(loaded["states"].values()))))
        if state["done"] and start.blank.share.steps(state["done"]) == 0:
            state["ended"] = start.rank
        state["spent"] = start.loader.spends


def _loop(data: Samples) -> Loop:
    data._position.detach_rank()
    return data._position.local.loop(_frameworks.iteration())


def _splits_workers(data: Samples, loader: Loader, workers: int) -> bool:
    if loader.evaluates and data._corpus is not None:  # one worker reads, to keep the stored order
        return False
    if data.split_workers is None and loader.shards == workers:
        warnings.warn(
            "Samples is read by a Hugging Face data set with a shard for each worker. Pass split_workers=False if each "
            "shard has its own samples, or samples are lost. Pass split_workers=True if all shards have the same",
            stacklevel=2,
        )
    return loader.shards in (0, workers) if data.split_workers is None else data.split_workers


def _omits_steps(data: Samples, loader: Loader, share: Share) -> bool:
    """Whether a step without a good sample is left out. Ranks that wait for each other need equally many steps."""
    if not data.skip_bad:
        return False
    is_evaluation = loader.evaluates or not (data.shuffle or loader.passes_are_epochs)
    if data.pad and not is_evaluation:
        return False
    if loader.sets_epoch:
        _lightning.refuse_omitted_steps(data)
    return data.exactly_once or (share.world == 1 and loader.divides_among <= 1 and not loader.sets_epoch)


class _Start:
    """Begins a pass. It does not refer to its Pass, so that dropping the Pass ends the read-ahead."""

    def __init__(self, data: Samples) -> None:
        self._data, self.loader, self.loop = data, data._parent.loader(), _loop(data)
        share, info = data._share(self.loader), get_worker_info()
        self._missing_rank = None if data._ranks or self.loader.divides_among else data._parent.check_rank(data._position)
        if share.n and share.is_over(0):
            raise ValueError(
                f"drop_last=True leaves nothing: the data set has {share.n} samples, "
                f"and one step of all ranks takes {share.world * share.batch}"
            )
        self.rank, self._worker = f"{share.rank}/{share.world}", info.id if info else 0
        self._group = f"{self.rank}/{info.seed - info.id}" if info and info.num_workers > 1 else None
        turns = Turns(1, 1)
        if info and info.num_workers > 1 and _splits_workers(data, self.loader, info.num_workers):
            may_be_unbatched = data.batch_size and info.dataset is not data  # by a wrapper
            turns = Turns(info.num_workers, 1 if may_be_unbatched else self.loader.batch_size)
        lanes = 0 if data._corpus is None else data.shuffle_blocks
        self.blank = Cursor(share, turns, self._worker % turns.workers, lanes)
        self._omits = _omits_steps(data, self.loader, share)
        self._is_followed = self._omits and (info is None or info.num_workers == turns.workers)
        self._warnings: list[str] = []
        self._refusal = ""  # The first item raises this error, because Lightning's teardown would replace an earlier error.
        self._begun: Any = None  # equal on ranks that have begun as many passes

    def foresee(self) -> Cursor:
        """The cursor with which the next pass would begin."""
        return self._join(self._data._position.read())

    def begin(self) -> Cursor:
        loop, before = self.loop, self.loop.cursor
        if self.loader.evaluates:
            return self.blank.at({"seed": 0, "epoch": 0, "done": 0, "deals": []})
        with self._data._position.change() as state:
            if loop.loaded:
                cursor = self._resume(state, loop.loaded)
            elif before and before.taken == before.items() and loop.moves == state["moves"]:
                cursor = before.next_epoch()
                if cursor.epoch > state["reached"]:
                    state.update(reached=cursor.epoch, running=True, ended=None)
                _gaps.repeat(state)
                self._begun = f"repeat {cursor.epoch}"
                state["uneven"] = before.share.steps(before.done) % before.turns.length > 0
            else:
                cursor = self._join(state)
                self._data._position.local.passes_begun += 1
            loop.cursor, loop.loaded, loop.moves = cursor, None, state["moves"]
            self._begun = self._begun or state["begun"]
        return cursor

    def _resume(self, state: State, saved: State) -> Cursor:
        alone = self.blank.turns.workers == 1
        cursor = self.blank.resume(saved, [saved] if alone else list(state["loaded"]["states"].values()))
        if cursor.epoch == state["epoch"]:
            state["deals"] = cursor.deals
        if not cursor.has_saved(saved) and _frameworks.is_wrapped():
            self._warnings.append(
                "a wrapped Samples resumes from the state of another rank. That is exact only if the wrapper neither "
                "filters nor packs samples; otherwise load each rank's own state, or use orlop.corpus"
            )
        return cursor

    def _join(self, state: State) -> Cursor:
        """The first worker of a pass decides where it starts. A slow one may begin after the rank has advanced."""
        passes, number = state["passes"], self._data._position.local.passes_begun
        token = self._group and f"{self._group}/{number}"
        start = passes.pop(token, None)
        if start is None or self._worker in start["joined"] or not _frameworks.started_with(start.get("process", 0)):
            self._choose_seed(state)
            self._choose_epoch(current(state))
            _gaps.begin(state, self.blank, self._is_followed)
            deals = _gaps.cursor_at(state, self.blank).deals
            if deals and state["running"] and state["counted"] and list(deals[-1]) not in state["deals"]:
                self._warnings.append(
                    "this corpus is now read with other workers within an epoch. If the earlier loop goes on, its "
                    "state_dict() is wrong: use a second Samples to look at samples or to evaluate"
                )
            state.update(running=True, ended=None, spent=self.loader.spends, reached=0)
            workers, delivered = getattr(get_worker_info(), "num_workers", 0), sum(self._data._position.delivered)
            state["audit"] = _audit.begin(state, self.blank, self.loader, workers, delivered)
            if state["preview"] is None:
                state["preview"] = delivered + _audit.preview(self.blank, self.loader, workers, _frameworks.is_wrapped())
            state.update(begun=state["begun"] + 1, deals=deals)
            state["loop"] = {
                "iterator": self._data._carrier.number(),
                "start": delivered,
                "step": self.blank.share.world * self.blank.share.batch,
                "steps": self.blank.share.steps(state["done"]),
                "turn": self.loader.batch_size,
                "is_wrapped": _frameworks.is_wrapped(),
            }
            start = {"joined": [], **{key: state[key] for key in ("seed", "epoch", "done", "deals", "gaps")}}
            start["process"] = _frameworks.first_worker_process()
        start["joined"].append(self._worker)
        if token:
            state["passes"] = dict([*passes.items(), (token, start)][-_PASSES_KEPT:])
        return _gaps.cursor_at(start, self.blank)

    def _choose_seed(self, state: State) -> None:
        seed = self.loader.data_seed
        if seed is not None and not self._data._has_seed and state["done"] == 0:
            state["seed"] = seed
        elif seed not in (None, state["seed"]):
            self._warnings.append(f"Samples has the seed {state['seed']}, so data_seed={seed} has no effect")

    def _choose_epoch(self, state: State) -> None:
        loader = self.loader
        if loader.sets_epoch or (state["counted"] and not self.blank.share.is_over(state["done"])):
            return
        # A persistent worker knows only the number of its first epoch.
        is_persistent = get_worker_info() is not None and self._data._position.local.passes_begun > 0
        is_spent = state["spent"] is not None and (is_persistent or state["spent"] != loader.epoch)
        if is_spent or state["ended"] == self.rank:
            state.update(epoch=state["epoch"] + 1, done=0, counted=False, preview=None)
            if loader.shards and loader.epoch is None and _frameworks.in_stateful_loader():
                self._warnings.append(
                    "the state of a Hugging Face data set lacks the epoch of the Samples within it: "
                    "call set_epoch() on the Hugging Face data set before each pass"
                )
        elif loader.epoch is not None and not state["moves"]:
            state["epoch"] = max(state["epoch"], loader.epoch)
            if loader.resumes:
                self._refusal = (
                    "Lightning resumes within an epoch, but the checkpoint has no position of this Samples, because it is "
                    "wrapped in another data set or is one of several: add the callback orlop.lightning.Resume(data), or use "
                    f"torchdata's StatefulDataLoader. To start that epoch's samples again, set data.epoch = {state['epoch']} before fit()"
                )
        elif self._data.shuffle and state["running"] and state["preview"] is not None:
            if sum(self._data._position.delivered) > state["preview"]:
                self._warnings.append(
                    f"Samples repeats the same samples of epoch {state['epoch']}, because its previous pass ended "
                    "early: call its set_epoch() before each pass or advance() after each step, or pass "
                    "shuffle=False. To combine data sets, use orlop.corpus.mix() instead of zip()"
                )

    def items(self, cursor: Cursor) -> Iterator[Any]:
        return self._look(cursor) if self._missing_rank else self._items(cursor)

    def _look(self, cursor: Cursor) -> Iterator[Any]:
        """A script may look at one batch before it has a rank, as before Lightning's fit().

        A DataLoader raises a worker's error only when the loop reaches that batch, so its prefetching does no harm."""
        yield from islice(self._items(cursor), self.loader.batch_size if self._worker == 0 else 0)
        raise ValueError(self._missing_rank)

    def _items(self, cursor: Cursor) -> Iterator[Any]:
        data = self._data
        if self.loader.evaluates:
            if cursor.worker == self._worker or data._corpus is None:
                yield from (item for item in Reading(data, cursor, False).items(self._omits) if item is not OMITTED)
            return
        if self._refusal:
            raise ValueError(self._refusal)
        self._warn()
        items, steps = cursor.items(), cursor.share.steps(cursor.done)
        last = items if cursor.steps_with(items) == steps else None
        in_step = cursor.taken + min((items - cursor.taken) * 3 // 4, _TURNS_UNTIL_IN_STEP * self.loader.batch_size)
        if steps == 0 or (self._omits and cursor.taken == last):
            self._end(cursor)
        self._compare(cursor, False)
        if in_step - cursor.taken < 4 * cursor.turns.length:  # a DataLoader prefetches so far
            in_step = 0
        delivered, step = data._position.delivered, cursor.share.world * cursor.share.batch
        counter, second_turn = self._worker % len(delivered), cursor.taken + cursor.turns.length
        first_fetch = _frameworks.fetch_call() if cursor.turns.workers > 1 and second_turn < items else None
        for item in Reading(data, cursor, data.shuffle).items(self._omits):
            if item is OMITTED:
                second_turn += 1
                with data._position.change() as state:
                    _gaps.omit(state, cursor)
            elif first_fetch and cursor.taken == second_turn:
                if first_fetch is _frameworks.fetch_call():
                    self._note_regrouping()
                first_fetch = None
            delivered[counter] += 0 if item is OMITTED else step
            cursor.taken += 1
            if cursor.taken == in_step:
                self._compare(cursor, True)
            if cursor.taken == last:
                self._end(cursor)  # now: Lightning stops after len() items, without asking for another
            if item is not OMITTED:
                yield item

    def _note_regrouping(self) -> None:
        """One batch has samples of two turns, so they overtake those of the other workers."""
        with self._data._position.change() as state:
            if state["audit"]:
                state["audit"]["reordered"] = True

    def _warn(self) -> None:
        if self._worker == 0 and (wrapper := _frameworks.stateless_wrapper()):
            self._warnings.append(
                f"StatefulDataLoader cannot save the epoch and position of a Samples within {wrapper}: give that "
                "class state_dict() and load_state_dict() that call those of Samples, or use `a + b` or orlop.corpus"
            )
        if self._worker == 0 and self.loader.replays and self._data._corpus is not None:
            self._warnings.append(
                "this job resumes a corpus by discarding batches. Samples is then exact only with the same global "
                "batch size and num_workers as before, and with several workers, the same number of ranks"
            )
        while self._warnings:
            warnings.warn(self._warnings.pop(), stacklevel=2)

    def _compare(self, cursor: Cursor, is_in_step: bool) -> None:
        data, share = self._data, cursor.share
        if data._peers is None or share.world == 1 or self._worker > 0:
            return
        order = f"seed {cursor.seed}, epoch {cursor.epoch}" if data.shuffle else "no shuffling"
        workers = f", {cursor.turns.workers} workers" if cursor.lanes else ""
        mine = {
            "data": data._description,
            "position": f"sample {cursor.done} ({order}{workers})",
            "pass": self._begun,
        }
        data._peers.compare(share.rank, share.world, mine, is_in_step)

    def _end(self, cursor: Cursor) -> None:
        with self._data._position.change() as state:
            if (max(state["epoch"], state["reached"]), state["seed"]) == (cursor.epoch, cursor.seed):
                state.update(running=False, ended=self.rank)
