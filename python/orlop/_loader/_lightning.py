"""Keeps a data set in step with Lightning's training loop, without a callback.

Lightning talks only to the DataLoader: it calls `sampler.set_epoch()` before each epoch, and stores `state_dict()` in its
checkpoints. It asks for the length before it reads anything, and at that moment the data set gives its DataLoader those
methods (docs/design/training.md). This module does not import Lightning, so it serves the
packages `lightning` and `pytorch_lightning` alike.
"""

from __future__ import annotations

import sys
import warnings
from typing import TYPE_CHECKING, Any

from . import _frameworks

if TYPE_CHECKING:
    from ..torch import Samples

State = dict[str, Any]


def refuse_omitted_steps(data: Samples) -> None:
    if data.exactly_once and data.skip_bad:
        raise ValueError("Lightning counts the batches of its training loop, so that loop cannot use exactly_once=True with skip_bad")


def follow(data: Samples) -> None:
    """Does nothing unless Lightning is setting up a DataLoader for training."""
    loop, loader = _frameworks.lightning_training()
    resume = getattr(sys.modules.get("orlop.lightning"), "Resume", ())
    if loop is None or any(isinstance(c, resume) for c in loop.trainer.callbacks):
        return
    before = getattr(loop, "_orlop_follower", None)
    if before is not None and before.loaders is loop._combined_loader:
        return
    has_own_state = hasattr(type(loader), "state_dict") and not _frameworks.is_torchdata(loader)
    if loader.dataset is data and len(loop._combined_loader.flattened) == 1 and not has_own_state:
        refuse_omitted_steps(data)  # An error at the start of the pass would be replaced by one of Lightning's teardown.
        loop._orlop_follower = Follower(loop, loader, before)


class Follower:
    """The position is where the data set was last put, plus the batches that Lightning has trained on since."""

    def __init__(self, loop: Any, loader: Any, before: Follower | None) -> None:
        self.loaders = loop._combined_loader
        self._loop, self._loader = loop, loader
        self._data: Samples = loader.dataset
        self._turn: int = loader.batch_size or 1
        self._is_set_by_program = bool(self._data._position.read()["moves"])
        loader.sampler.set_epoch = self._begin_epoch
        loader.state_dict, loader.load_state_dict = self.state_dict, self._resume
        # `estimated_stepping_batches` makes Lightning begin to read before it has loaded the checkpoint.
        self._early = not loop.epoch_progress.current.started
        if before is None or loop._combined_loader_states_to_load:
            if not self._resume_from_checkpoint():
                now = self._data._position.read()
                self._put(*((now["epoch"] + 1, 0) if now["ended"] else (now["epoch"], now["done"])))
        elif before._data is self._data or self._is_within_epoch():  # the same Trainer goes on
            self._resume(before.state_dict())
        elif self._is_set_by_program:
            self._put(self._data.epoch, self._data.done)
        else:  # train_dataloader() has made a new data set, which may have other samples
            self._put(before._next_epoch(), 0)

    @property
    def _batches(self) -> Any:
        return self._loop.epoch_loop.batch_progress

    def _is_within_epoch(self) -> bool:
        """Whether Lightning is about to finish an epoch that an earlier run began."""
        return bool(self._loop.restarting and not self._batches.is_last_batch)

    def _put(self, epoch: int, done: int) -> None:
        self._data._position.move(epoch=epoch, done=done, counted=False)
        self._epoch, self._done, self._since = epoch, done, self._batches.total.processed

    def _trained(self) -> int:
        return int(self._batches.total.processed - self._since)

    def _next_epoch(self) -> int:
        """An epoch that the program has selected in one of Lightning's hooks is kept."""
        epoch = self._data.epoch
        return int(epoch + (self._trained() > 0 and epoch == self._epoch))

    def _after(self, done: int, batches: int) -> int:
        return self._data._share(_frameworks.Loader()).after(done, batches * self._turn)

    def _batches_from(self, done: int) -> int:
        whole, rest = divmod(self._data._share(_frameworks.Loader()).steps(done), self._turn)
        return whole + (rest > 0 and not self._loader.drop_last)

    def _begin_epoch(self, _: int) -> None:
        """Lightning's own number is not used: a run that max_steps stopped goes on with the same epoch under the next."""
        if not self._loop.trainer.training:  # the DataLoader also serves for validation
            return
        if self._early:
            self._early = False
            if self._resume_from_checkpoint():
                iter(self._loop._data_fetcher)
        if self._trained():
            self._put(self._next_epoch(), 0)
        self._epoch = self._data.epoch

    def state_dict(self) -> State:
        state = self._data._state()
        if self._trained() and self._batches.is_last_batch:
            state.update(epoch=self._next_epoch(), done=0)
        else:
            state["done"] = self._after(self._done, self._trained())
        return {**state, "batches": self._batches_from(0)}

    def _state_from_progress(self) -> State:
        """For a checkpoint that has no position: assumes the same samples and global batch size."""
        epoch, over = self._loop.epoch_progress.current.started - 1, self._batches.is_last_batch
        done = 0 if over else self._after(0, self._batches.current.processed)
        state = {**self._data._state(), "epoch": epoch + over, "done": done}
        return {**state, "batches": self._batches_from(0)}

    def _resume_from_checkpoint(self) -> bool:
        """Takes the state from the loop, which would pass it on only if its epoch is unfinished."""
        loop = self._loop
        saved, loop._combined_loader_states_to_load = loop._combined_loader_states_to_load, []
        if saved and "batches" in saved[0]:
            self._resume(saved[0])
        elif not loop.epoch_progress.current.started:
            return False
        elif self._is_set_by_program:
            self._put(self._data.epoch, self._data.done)
        else:
            self._resume(self._state_from_progress())
        return True

    def _resume(self, saved: State) -> None:
        epoch, done, batches = saved["epoch"], saved["done"], self._batches
        try:
            self._data.load_state_dict(saved)
        except ValueError as e:
            if done and self._is_within_epoch():
                e.add_note("a checkpoint from the end of an epoch can be resumed with other samples")
                raise
            warnings.warn(f"the next epoch is read from a changed data set: {e}", stacklevel=1)
        if self._loop.restarting and saved["batches"] != self._batches_from(0):
            # Lightning ends the epoch after len() batches, counting those that the old ranks took.
            left = 0 if batches.is_last_batch else self._batches_from(done)
            shift = self._batches_from(0) - left - batches.current.ready
            for counter in "ready", "started", "processed", "completed":
                setattr(batches.current, counter, getattr(batches.current, counter) + shift)
            batches.is_last_batch = left == 0
        if done and not self._is_within_epoch():
            epoch, done = epoch + 1, 0
        epochs = self._loop.epoch_progress.current
        between_batches = batches.total.completed == batches.total.processed
        if batches.is_last_batch and between_batches and epochs.processed >= epochs.started:
            batches.reset_on_run()  # with max_steps, Lightning would end the next epoch after one batch
        self._put(epoch, done)
