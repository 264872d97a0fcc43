"""What a data set must know about the code that reads it: its rank, and the DataLoader around it.

PyTorch tells a data set nothing about its DataLoader, and neither accelerate nor Hugging Face datasets tells it that they
divide the samples themselves. These facts decide which samples a worker has to yield, so they are looked up on the call
stack (docs/design/training.md).
"""

from __future__ import annotations

import multiprocessing
import sys
from collections.abc import Iterator
from types import FrameType
from typing import Any, NamedTuple

import torch.distributed as dist
from torch.utils.data import DataLoader, get_worker_info
from torch.utils.data.dataloader import _BaseDataLoaderIter

from .._client import _launchers
from ._position import Position

_TORCH = "torch.utils.data.dataloader"
_FETCHER = "torch.utils.data._utils.fetch"
_TORCHDATA = "torchdata.stateful_dataloader.stateful_dataloader"
_TORCHDATA_WORKER = "torchdata.stateful_dataloader.worker"
_ACCELERATE = "accelerate.data_loader"
_DATASETS = "datasets.iterable_dataset"
_TRAINER = "transformers.trainer"
_LIGHTNING = ("lightning.pytorch.loops.fit_loop", "pytorch_lightning.loops.fit_loop")
_COMBINED = ("lightning.pytorch.utilities.combined_loader", "pytorch_lightning.utilities.combined_loader")


class Loader(NamedTuple):
    batch_size: int = 1  # the items that are taken from one worker before the next has its turn
    divides_among: int = 0  # the ranks among which the framework divides the items; 0: it does not
    sets_epoch: bool = False  # Lightning says when an epoch begins (_lightning.py)
    epoch: int | None = None  # the framework's own number, at which a new data set begins
    passes_are_epochs: bool = False  # however early they end
    resumes: bool = False  # Lightning resumes within an epoch
    resumes_at_end: bool = False  # or after an epoch's last batch
    replays: bool = False  # accelerate resumes by discarding batches
    evaluates: bool = False  # Trainer.evaluate() or predict(), which expect the stored order
    data_seed: int | None = None  # of Trainer
    shards: int = 0  # of a Hugging Face IterableDataset, which gives each shard to one worker
    prefetch: int = 2  # the batches that each worker prepares ahead
    in_order: bool = True

    @property
    def spends(self) -> int | None:
        """The framework's epoch that a pass uses up."""
        return self.epoch if self.passes_are_epochs else None


def _frames(*modules: str) -> Iterator[FrameType]:
    """The running functions of these modules, the innermost first."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None:
        if frame.f_globals.get("__name__") in modules:
            yield frame
        frame = frame.f_back


def _callers(*modules: str) -> Iterator[Any]:
    return (frame.f_locals.get("self") for frame in _frames(*modules))


def calling_loader() -> Loader:
    batch_size = divides_among = skipped = 0
    prefetch, in_order = 2, True
    for caller in _callers(_TORCH, _TORCHDATA, _ACCELERATE):
        kind = type(caller).__name__
        if kind in ("DataLoaderDispatcher", "DataLoaderShard"):
            skipped = getattr(caller, "skip_batches", 0)
        if kind == "DataLoaderDispatcher":
            divides_among = sys.modules["accelerate"].PartialState().num_processes
        elif kind == "DataLoaderShard":
            divides_among = divides_among or 1
        if kind == "DataLoaderShard" or isinstance(caller, DataLoader):
            batch_size = batch_size or caller.batch_size or 1
            prefetch, in_order = caller.prefetch_factor or prefetch, getattr(caller, "in_order", True)
            caller = caller.dataset
        if type(caller).__name__ == "IterableDatasetShard":
            divides_among = caller.num_processes
            batch_size = (caller.batch_size or 1) * (1 if caller.split_batches else divides_among)
    loader = Loader(batch_size or 1, divides_among, replays=skipped > 0, prefetch=prefetch, in_order=in_order)
    return _under_trainer(_under_lightning(loader))


def _under_lightning(loader: Loader) -> Loader:
    if hasattr(getattr(lightning_training()[1], "sampler", None), "set_epoch"):
        return loader._replace(sets_epoch=True)
    loop = next(_callers(*_LIGHTNING), None)
    if loop is None or not loop.trainer.training or not any(_frames(*_COMBINED)):
        return loader
    loader = loader._replace(passes_are_epochs=True)
    epochs, batches = loop.epoch_progress.current, loop.epoch_loop.batch_progress
    if loop.restarting and batches.is_last_batch:
        return loader._replace(epoch=epochs.started, resumes_at_end=True)
    return loader._replace(epoch=epochs.processed, resumes=bool(loop.restarting and batches.current.ready))


def _under_trainer(loader: Loader) -> Loader:
    for frame in _frames(_TRAINER):
        if frame.f_code.co_name == "evaluation_loop":
            return loader._replace(evaluates=True, divides_among=loader.divides_among or 1)
        if frame.f_code.co_name == "train":
            return loader._replace(data_seed=frame.f_locals["self"].args.data_seed)
    return loader


def _under_datasets(loader: Loader) -> Loader:
    kind = getattr(sys.modules.get(_DATASETS), "IterableDataset", ())
    around = [*_callers(_DATASETS), getattr(get_worker_info(), "dataset", None)]
    outer: Any = next((data for data in reversed(around) if isinstance(data, kind)), None)
    if outer is None:
        return loader
    ranks = outer._distributed.world_size if outer._distributed else loader.divides_among
    return loader._replace(shards=outer.num_shards, divides_among=ranks, epoch=outer.epoch or loader.epoch)


def lightning_training() -> tuple[Any, Any]:
    """Lightning's loop and the calling DataLoader, if the loop trains on that DataLoader; else two Nones."""
    loop = next(_callers(*_LIGHTNING), None)
    if (combined := getattr(loop, "_combined_loader", None)) is not None:
        for caller in _callers(_TORCH, _TORCHDATA):
            if isinstance(caller, DataLoader) and any(caller is x for x in combined.flattened):
                return loop, caller
    return None, None


def prepared_stateful_loader() -> Any:
    """The calling DataLoader, if accelerate has prepared it with use_stateful_dataloader=True."""
    return next((c for c in _callers(_ACCELERATE) if getattr(c, "use_stateful_dataloader", False)), None)


def calling_iterator() -> Any:
    return next((c for c in _callers(_TORCH, _TORCHDATA) if isinstance(c, _BaseDataLoaderIter)), None)


def iteration() -> Any:
    """An object that lives as long as the calling DataLoader's `for` loop in this process, or None."""
    if get_worker_info() is None:
        return calling_iterator()
    fetchers = (f.f_locals.get("self") or f.f_locals.get("fetcher") for f in _frames(_FETCHER, _TORCHDATA_WORKER))
    return next(filter(None, fetchers), None)


def first_worker_process() -> int:
    """The serial number of worker 0 among the processes that the rank has started, or 0 outside a worker."""
    info = get_worker_info()
    return multiprocessing.current_process()._identity[-1] - info.id if info else 0


def started_with(first_process: int) -> bool:
    """Whether the caller is one of those workers. Their seed does not tell: it recurs if the random state is restored."""
    info = get_worker_info()
    return info is not None and abs(first_worker_process() - first_process) < info.num_workers


def fetch_call() -> FrameType | None:
    """The call in which the DataLoader forms its current batch."""
    return next(_frames(_FETCHER), None)


def is_torchdata(loader: Any) -> bool:
    return type(loader).__module__ == _TORCHDATA


def in_stateful_loader() -> bool:
    return any(_frames(_TORCHDATA, _TORCHDATA_WORKER))


def is_wrapped() -> bool:
    """Whether the calling DataLoader's data set is not one of this package."""
    data = getattr(next(_callers(_FETCHER), None), "dataset", None)
    return data is not None and all(kind.__module__ != "orlop.torch" for kind in type(data).__mro__)


def stateless_wrapper() -> str | None:
    """The class of a StatefulDataLoader's data set, if the loader can save nothing of it."""
    fetcher: Any = next(_callers(_FETCHER), None)
    if not hasattr(fetcher, "dataset_iter") or not in_stateful_loader():
        return None
    data = fetcher.dataset
    if type(data).__name__ == "IterableDatasetShard":
        data = data.dataset
    has_state = hasattr(data, "state_dict") or hasattr(fetcher.dataset_iter, "state_dict")
    return None if has_state else type(data).__name__


def items_to_replay() -> int:
    """The items that were read before, if a StatefulDataLoader without workers loads a state that has no position.

    The loader replays them only for a data set without state_dict(), which earlier releases' `a + b` was."""
    for frame in _frames(_TORCHDATA) if get_worker_info() is None else ():
        saved = frame.f_locals.get("state_dict") or {}
        if saved.get("dataset_state", True) is None:
            return int(saved["_num_yielded"] * calling_loader().batch_size)
    return 0


def distributed_ranks() -> tuple[int, int] | None:
    if dist.is_available() and dist.is_initialized():
        return dist.get_rank(), dist.get_world_size()
    return None


class Parent:
    """Carries the rank and the DataLoader into workers that are spawned. A forked worker inherits both."""

    def __init__(self) -> None:
        self._ranks: tuple[int, int] | None = None
        self._loader: Loader | None = None

    def __getstate__(self) -> dict[str, Any]:
        loader = calling_loader()
        return {"_ranks": distributed_ranks(), "_loader": loader if loader != Loader() else None}

    def _group_ranks(self) -> tuple[int, int] | None:
        return distributed_ranks() or (self._ranks if get_worker_info() else None)

    def ranks(self) -> tuple[int, int]:
        return self._group_ranks() or _launchers.ranks()

    def check_rank(self, position: Position) -> str | None:
        """Why the rank is unknown. Call it when reading begins, because a program may ask for the length before it has a process group."""
        worker = get_worker_info()
        if self._group_ranks():
            return None
        if (worker is None or worker.id == 0) and _launchers.doubt():
            with position.change() as state:  # Spawned workers of two epochs share only the position.
                has_warned, state["warned"] = state.get("warned"), True
            if not has_warned:
                _launchers.warn_if_guessed()
        return _launchers.missing_rank()

    def loader(self) -> Loader:
        return _under_datasets((self._loader if get_worker_info() else None) or calling_loader())
