"""Data sets and checkpoints for PyTorch.

data = orlop.torch.Samples("ais://train", batch_size=64, seed=7, decode=to_tensor)
for batch in DataLoader(data, batch_size=None, num_workers=4): ...
orlop.torch.save(model.state_dict(), "ais://runs/1/model.pt")
"""

from __future__ import annotations

import json
import warnings
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, islice
from typing import TYPE_CHECKING, Any

import torch
from torch.utils.data import (
    ChainDataset,
    Dataset,
    IterableDataset,
    default_collate,
)

from ._client import _streams
from ._client._printable import log
from ._corpora._orders import LANES, Order
from ._corpora._shares import Share, Turns
from ._loader import _accelerate, _audit, _frameworks, _gaps, _handed, _lightning, _passes
from ._loader._cursors import Cursor, position_of, without_progress
from ._loader._position import Position
from ._loader._ranks import Peers
from ._loader._reading import Reading
from ._saving import _dcp, _weights
from ._sets import _skipping
from ._sets._source import Source, copy_out
from .bucket import AHEAD_BYTES, Bucket, Name, check_address, locate, locate_object
from .frozen import Frozen, _source_of

if TYPE_CHECKING:
    from .corpus import Corpus

_CORPUS_HINT = "; a corpus requires the same columns and shuffle_bytes, and other weights require mix(after=...)"

_dcp.accept_earlier_states()


class _Data:
    """What both kinds of data set have."""

    _source: Source

    @property
    def bucket(self) -> Bucket:
        return self._source.bucket

    @bucket.setter
    def bucket(self, bucket: Bucket) -> None:
        self._source = Source(bucket, self.names, {})

    @property
    def names(self) -> Sequence[Name]:
        return self._source.names

    @names.setter
    def names(self, names: Sequence[Name]) -> None:
        self._source = Source(self.bucket, names, {})


def _shared(key: str) -> Any:
    """An attribute of the position, which a DataLoader's workers see too."""
    return property(
        lambda self: _passes.current(self._position.read())[key],
        lambda self, value: self._position.move(**{key: int(value)}),
    )


class Samples(_Data, IterableDataset[Any]):
    """Every sample once an epoch, shuffled by a seed, read ahead, and shared among ranks and their workers.

        data = Samples("ais://train/images", batch_size=64, seed=7, decode=to_tensor)
        for epoch in range(10):
            for batch in DataLoader(data, batch_size=None, num_workers=4):
                ...

    `where` is a bucket, a folder, a frozen data set or an `orlop.corpus.Corpus`. `names` (objects, or pairs of archive and
    member) replace the listing. `columns`, `objects`, `window` and `shuffle_bytes` are those of `orlop.corpus.load()`. Each worker
    interleaves `shuffle_blocks` blocks of a corpus that is streamed.
    `seed` defaults to Trainer's `data_seed`, else to 0.

    `decode` gets each sample as a buffer with a `name`, or as a dict of them if it is a WebDataset sample. With
    `batch_size` the data set yields batches, put together by `collate`; without it, single samples. By default, the
    lists of numbers in a corpus become tensors, and a column of a batch is a list if its values do not form a tensor.

    Each complete pass is followed by the next epoch. All ranks take the same number of steps: the last step's samples are
    divided among the ranks, and a rank that would get none repeats one (`pad`). `drop_last` leaves out an incomplete last
    step instead. `rank` and `world` default to those of torch.distributed, else to RANK and WORLD_SIZE.
    Without RANK, the rank is that of Slurm or MPI if WORLD_SIZE is the number of tasks.
    `split_workers=False` gives every worker all samples of its rank, for a wrapper that divides them itself.

    `skip_bad` is True to log, or a function of name and exception to report, samples that are missing or cannot be
    decoded, instead of raising. Such a sample is left out of its batch; where that would leave a step empty, a good sample
    is repeated. An outage or refused credentials are raised, also from `decode`. `max_bad`, such as 0.2, stops the job when
    more than that share of a rank's samples in this pass were bad; fewer than 1,000 samples count as 1,000 if the pass has as many.

    For evaluation, `exactly_once=True` repeats no sample, neither as padding nor in place of a bad one. The ranks can then take
    different numbers of steps, and fewer than `len()`, so combine their results after the loop. With one rank, `shuffle=False`
    or `pad=False` does the same, except in Lightning's training loop.

    To resume, use torchdata's StatefulDataLoader, or call `advance()` after each step and save `state_dict()`. Both go on
    with exactly the next sample, also with another number of ranks. Lightning's checkpoints include the position.
    """

    seed, epoch, done = _shared("seed"), _shared("epoch"), _shared("done")

    # Data sets that were pickled by earlier releases lack these attributes.
    _corpus: Order | None = None
    _peers: Peers | None = None
    _carrier = _handed.Carrier()
    _has_seed, split_workers, max_bad, exactly_once = True, None, None, False

    def __init__(
        self,
        where: str | Bucket | Frozen | Corpus,
        names: Sequence[Name] | None = None,
        *,
        batch_size: int | None = None,
        seed: int | None = None,
        decode: Callable[[Any], Any] = copy_out,
        collate: Callable[[list[Any]], Any] = default_collate,
        request: int = 256,
        ahead: int = 2,
        etl: str | None = None,
        etl_args: str | None = None,
        shuffle: bool = True,
        drop_last: bool = False,
        pad: bool = True,
        rank: int | None = None,
        world: int | None = None,
        skip_bad: bool | Callable[[Name, Exception], object] = False,
        max_bad: float | None = None,
        ahead_bytes: int = AHEAD_BYTES,
        verify: bool = True,
        columns: Sequence[str] | None = None,
        objects: Any = None,
        window: int | None = None,
        shuffle_blocks: int = LANES,
        shuffle_bytes: int | None = None,
        split_workers: bool | None = None,
        exactly_once: bool = False,
        **options: Any,
    ) -> None:
        if batch_size is not None and batch_size < 1:
            raise ValueError(f"batch_size must be at least 1 or None, not {batch_size}")
        if (rank, world) != (None, None) and (
            rank is None or world is None or not 0 <= rank < world
        ):
            raise ValueError(f"rank={rank}, world={world}: give both, with 0 <= rank < world")
        if max_bad is not None and not (skip_bad and 0 <= max_bad <= 1):
            raise ValueError(f"max_bad={max_bad} requires skip_bad, and must be a share between 0 and 1, such as 0.2")
        if exactly_once and drop_last:
            raise ValueError("exactly_once=True reads every sample, so it cannot be combined with drop_last=True")
        if shuffle_blocks < 1:
            raise ValueError(f"shuffle_blocks must be at least 1, not {shuffle_blocks}")
        how = {"columns": columns, "objects": objects, "window": window, "shuffle_bytes": shuffle_bytes}
        self._open(where, names, how, options)
        if self._corpus is None:
            self._source.check_options(etl, verify)
        else:
            self._corpus.check_options(etl, verify)
        if self._corpus is not None and shuffle:
            self._corpus.warn()
            if shuffle_blocks != LANES and all(corpus.groups for corpus in self._corpus.corpora()):
                log.warning("shuffle_blocks has no effect on a corpus that is not streamed: use shuffle_bytes")
        self.shuffle_blocks, self.split_workers = shuffle_blocks, split_workers
        self.batch_size, self.decode, self.collate = batch_size, decode, collate
        self.request, self.ahead, self.ahead_bytes = request, ahead, ahead_bytes
        self.etl, self.etl_args, self.verify = etl, etl_args, verify
        self.shuffle, self.drop_last, self.pad = shuffle, drop_last, pad and not exactly_once
        self.exactly_once = exactly_once
        self.skip_bad, self.max_bad = skip_bad, max_bad
        self._ranks = None if rank is None or world is None else (rank, world)
        self._position, self._has_seed = Position(seed or 0), seed is not None
        self._parent, self._carrier = _frameworks.Parent(), _handed.Carrier()
        self._peers = None if self._ranks else Peers(self._description)

    def _open(self, where: Any, names: Any, how: dict[str, Any], options: dict[str, Any]) -> None:
        how = {key: value for key, value in how.items() if value is not None}
        if isinstance(getattr(where, "_order", None), Order):
            if options or how or names is not None:
                raise ValueError("give names, columns, objects, window, shuffle_bytes and connection options to orlop.corpus.load()")
            self._corpus = where._order
            return
        self._source = _source_of(where, names, options)
        if self._source.has_blocks or how:
            from .corpus import load  # which requires NumPy

            where = self.names if self._source.has_blocks else where
            self._corpus = load(where, names, **how, **options)._order

    @property
    def _unmarked(self) -> Sequence[int] | None:
        """The indexes of the samples in `names`, or None if all names are samples."""
        unmarked = self._source.unmarked if self._corpus is None else None
        return unmarked if unmarked and not self._position.read().get("markers") else None

    def _follow_markers(self, state: dict[str, Any]) -> None:
        """Earlier releases counted folder markers as samples. A run that began so keeps its order."""
        if self._corpus is None and self._source.unmarked and state.get("digest", self._digest) == self._digest:
            with self._position.change() as now:
                now["markers"] = state["samples"] == len(self.names)
            if now["markers"]:
                log.warning("the loaded position counts folder markers as samples, so this run still reads them")

    @property
    def _size(self) -> int:
        return len(self._unmarked or self.names) if self._corpus is None else self._corpus.size

    @property
    def _digest(self) -> int:
        return (self._corpus or self._source).digest

    @property
    def _description(self) -> str:
        return f"{self._size} samples (digest {self._digest:x}) in steps of {self.batch_size or 1}"

    def _share(self, loader: _frameworks.Loader) -> Share:
        if loader.divides_among > 1 and self._ranks and self._ranks[1] > 1:
            raise ValueError(
                "accelerate divides a prepared DataLoader among the ranks: "
                "leave out `rank` and `world`, or do not prepare the DataLoader"
            )
        rank, world = self._ranks or ((0, 1) if loader.divides_among else self._parent.ranks())
        return Share(self._size, rank, world, self.batch_size or 1, self.drop_last, self.pad)

    def __len__(self) -> int:
        """This rank's batches in a whole epoch, or its samples without a `batch_size`."""
        _lightning.follow(self)
        return self._share(_frameworks.calling_loader()).steps(0)

    @property
    def skipped(self) -> int:
        """The bad samples that this rank's workers have skipped in the current or latest pass."""
        return _skipping.totals(self._position.read())[0]

    def steps_left(self) -> int:
        """Like len(), for the part of this epoch that `advance()` has not counted yet."""
        return self._share(_frameworks.Loader()).steps(self.done)

    def __iter__(self) -> Iterator[Any]:
        return _passes.Pass(self)

    def __add__(self, other: Any) -> ChainDataset:
        return _chained(self, other)

    def set_epoch(self, epoch: int) -> None:
        """Selects the epoch of the next pass. The position is kept if that epoch is the current, unfinished one."""
        loader = _frameworks.calling_loader()
        if loader.evaluates:
            return
        _accelerate.follow()
        now, offset = _passes.current(self._position.read()), None
        if loader.divides_among:
            # accelerate counts from 0 in each run, and fails on a pass without samples.
            if (offset := now["offset"]) is None:
                finished = bool(now["ended"]) or (now["done"] > 0 and self.steps_left() == 0)
                offset = max(now["epoch"] + finished - epoch, 0)
            epoch += offset
        else:
            self._position.detach_worker()
        if epoch < now["epoch"] and now["restored"] == now["begun"]:
            warnings.warn(
                f"Samples.set_epoch({epoch}) discards the position in epoch {now['epoch']} that was just loaded, "
                "so samples repeat: begin the loop at data.epoch",
                stacklevel=2,
            )
        if epoch != now["epoch"] or now["ended"]:
            self._position.move(epoch=int(epoch), done=0, counted=False)
        with self._position.change() as state:
            state["offset"] = offset

    def advance(self, steps: int = 1) -> None:
        """Records that every rank has trained on `steps` more batches (samples, without a `batch_size`)."""
        share = self._share(_frameworks.Loader())
        self._position.detach_worker()
        with self._position.change() as now:
            delivered = sum(self._position.delivered)
            _passes.advance(now, share, _audit.correct_unit(now, int(steps), delivered))
            problem = _audit.new_problem(now, delivered) if steps else None
        if problem:
            warnings.warn(problem, stacklevel=2)

    def names_of_step(
        self,
        step: int,
        *,
        rank: int,
        world: int,
        workers: int,
        epoch: int | None = None,
        after: dict[str, Any] | None = None,
        loader_batch_size: int | None = None,
    ) -> list[Any]:
        """The samples that a rank reads in a step, in a job of `world` ranks whose DataLoaders have `num_workers=workers`.

        `step` counts the rank's batches from 0 at the start of `epoch`. If the job has resumed within the epoch, pass the
        `state_dict()` that it loaded as `after` instead, and count from there. `loader_batch_size` is the DataLoader's `batch_size`.

        An object is given by its name. A row, line or token window is given as a pair: the URI of its file, and its number there from 0.
        No sample is read, so bad samples are included. The exception is a packed sequence, which is read and returned.
        The position of this data set does not change."""
        if (epoch is None) == (after is None):
            raise ValueError("names_of_step() requires either `epoch` or `after`")
        if not 0 <= rank < world or workers < 0 or (loader_batch_size is not None and loader_batch_size < 1):
            raise ValueError("names_of_step() requires 0 <= rank < world, workers >= 0, and a loader_batch_size of None or at least 1")
        if after is not None and any(after.get(key, value) != value for key, value in self._identity().items()):
            raise ValueError("the state in `after` is that of other samples, or of another value of `shuffle`")
        start = {"seed": self.seed, "epoch": epoch, "done": 0, "deals": []} if after is None else position_of(after)
        share = Share(self._size, rank, world, self.batch_size or 1, self.drop_last, self.pad)
        length, steps = loader_batch_size or 1, share.steps(start["done"])
        if not 0 <= (first := step * length) < steps:
            raise IndexError(f"rank {rank} has {-(-steps // length)} steps there, so it has no step {step}")
        turns = Turns(workers, length) if workers > 1 and self.split_workers is not False else Turns(1, 1)
        cursor = Cursor(share, turns, turns.worker(first), 0 if self._corpus is None else self.shuffle_blocks).at(start)
        cursor.taken = turns.items(cursor.worker, first)
        return Reading(self, cursor, self.shuffle, names_only=True).names(min(length, steps - first))

    def state_dict(self) -> dict[str, Any]:
        """The epoch, and the position in it that `advance()` has counted. It is the same on all ranks, except with
        both `exactly_once` and `skip_bad`.

        Without `advance()`, the state after the last batch is the start of the next epoch. Before that batch, this call then only
        warns, so that the checkpoint is saved, but `load_state_dict()` refuses the state.

        If a StatefulDataLoader asks, also through a wrapper, it is the position of the calling worker."""
        if _frameworks.in_stateful_loader():
            return {**self._identity(), **_passes.worker_state(self)}
        now, state = self._position.read(), self._state()
        if now["counted"]:
            return state
        if _passes.is_finished(now, delivered := sum(self._position.delivered)):
            return {**state, "epoch": state["epoch"] + 1, "done": 0}
        if now["ended"] or _audit.lacks_progress(now, delivered):
            warnings.warn(
                "Samples.state_dict() lacks the progress within this epoch, so load_state_dict() will refuse it: "
                "call advance() after each step, or use torchdata's StatefulDataLoader",
                stacklevel=2,
            )
            return without_progress(state)
        return state

    def _identity(self) -> dict[str, int]:
        return {"samples": self._size, "digest": self._digest, "shuffle": int(self.shuffle)}

    def _state(self) -> dict[str, Any]:
        now = _passes.current(self._position.read())
        if problem := _audit.problem(now, sum(self._position.delivered)) or _gaps.problem(now):
            warnings.warn(problem, stacklevel=3)
        state = {"seed": now["seed"], "epoch": now["epoch"], "done": now["done"], **self._identity()}
        if self.skip_bad and not (self.pad and self.shuffle):
            state["gaps"] = _gaps.saved(now)
        # A string, because torch.distributed.checkpoint loads only into a state of the same shape.
        return state if self._corpus is None else {**state, "deals": json.dumps(now["deals"])}

    def load_state_dict(self, state: dict[str, Any]) -> None:
        """Resumes from a saved position. Raises ValueError if the data set has other samples, or if the state lacks its progress."""
        position = position_of(state)
        self._follow_markers(state)
        if state["samples"] != self._size:
            hint = "" if "digest" in state else "; if that count includes folder markers, pass names=bucket.names(prefix)"
            hint = hint if self._corpus is None else _CORPUS_HINT
            raise ValueError(
                f"the data set has {self._size} samples, and had {state['samples']} when it was left{hint}"
            )
        if state.get("digest", self._digest) != self._digest:
            raise ValueError(
                "the data set has other samples than when its state was saved; "
                "orlop.freeze() keeps a data set the same while its bucket changes"
                + ("" if self._corpus is None else _CORPUS_HINT)
            )
        if state["done"] and state.get("shuffle", self.shuffle) != bool(self.shuffle):
            raise ValueError(
                f"the state was saved within an epoch with shuffle={not self.shuffle}, "
                "which has another order: finish that epoch with the same setting"
            )
        if _frameworks.in_stateful_loader():
            _passes.load_worker_state(self, state)
        else:
            gaps = json.loads(state.get("gaps", "null"))
            self._position.move(**position, gaps=gaps, restored=self._position.read()["begun"])


class _Chain(ChainDataset):
    """`a + b`, with the state of both."""

    datasets: list[Any]

    def __iter__(self) -> Iterator[Any]:
        # Every Samples begins its pass now, so that all are in the same epoch.
        parts = [iter(data) if isinstance(data, Samples) else data for data in self.datasets]
        return islice(chain(*parts), _frameworks.items_to_replay(), None)

    def __add__(self, other: Any) -> ChainDataset:
        return _chained(self, other)

    def set_epoch(self, epoch: int) -> None:
        for data in self.datasets:
            if hasattr(data, "set_epoch"):
                data.set_epoch(epoch)

    def state_dict(self) -> dict[str, Any]:
        return {str(i): data.state_dict() for i, data in enumerate(self.datasets)}

    def load_state_dict(self, state: dict[str, Any]) -> None:
        if len(state) != len(self.datasets):
            raise ValueError(f"the state is not that of a chain of {len(self.datasets)} data sets")
        for i, data in enumerate(self.datasets):
            data.load_state_dict(state[str(i)])


def _chained(*both: Any) -> ChainDataset:
    parts = [part for data in both for part in (data.datasets if isinstance(data, _Chain) else [data])]
    has_state = all(hasattr(part, "state_dict") for part in parts) and len(set(map(id, parts))) == len(parts)
    return _Chain(parts) if has_state else ChainDataset(parts)


class Objects(_Data, Dataset[Any]):
    """A map-style data set, for custom samplers. Each batch of a DataLoader is read with one request.

    For tables and manifests, give the DataLoader the result of `orlop.corpus.load()` instead."""

    def __init__(
        self,
        where: str | Bucket | Frozen,
        names: Sequence[Name] | None = None,
        *,
        decode: Callable[[Any], Any] = copy_out,
        etl: str | None = None,
        etl_args: str | None = None,
        verify: bool = True,
        **options: Any,
    ) -> None:
        self._source = _source_of(where, names, options)
        self._source.check_options(etl, verify)
        self._source.warn_of_markers()
        self.decode, self.etl, self.etl_args, self.verify = decode, etl, etl_args, verify

    def __len__(self) -> int:
        return len(self.names)

    def __getitem__(self, i: int) -> Any:
        return self.__getitems__([i])[0]

    def __getitems__(self, indexes: Iterable[int]) -> list[Any]:
        samples = self._source.get(indexes, self.etl, self.etl_args, self.verify)
        return [self.decode(s) for s in samples]


def save(state: Any, where: str, **options: Any) -> None:
    """torch.save() to "ais://bucket/name", streamed in parallel parts. The object appears as a whole or not at all."""
    check_address(where, needs_scheme=True)
    bucket, name = locate_object(where, options)
    _streams.upload(bucket, name, lambda file: torch.save(state, file))


def load(where: str, *, weights_only: bool = True, map_location: Any = None, **options: Any) -> Any:
    """torch.load() from "ais://bucket/name", by parallel reads into the memory of the tensors.

    It also reads a safetensors file, or a model's folder of such files, and returns a dict of tensors. These go to the device
    that `map_location` names, by default the CPU. For a GPU, they pass through a few pinned buffers, so the host's memory does
    not grow with the model. In a folder, the model is `model.safetensors`, else the files that its `*.safetensors.index.json`
    names, else all `*.safetensors`. It raises Invalid if one of them is missing or truncated, or if two have the same tensor."""
    check_address(where, needs_scheme=True)
    return _weights.load(*locate(where, options), weights_only, map_location)


def storage_writer(where: str, **options: Any) -> Any:
    """For torch.distributed.checkpoint's save() and async_save(): a checkpoint of many processes below "ais://bucket/prefix".

    Each file is streamed in parallel parts, and needs no local disk. `options` are those of `orlop.Bucket`, and those of
    PyTorch's FileSystemWriter, such as `thread_count` and `cache_staged_state_dict`.

    If an overwrite is interrupted, the folder has no checkpoint that loads. So give each checkpoint a new folder."""
    from ._saving._dcp_storage import Writer

    return Writer(where, **options)


def storage_reader(where: str, **options: Any) -> Any:
    """For torch.distributed.checkpoint.load(). It reads the ranges that this rank needs in parallel, through a few buffers."""
    from ._saving._dcp_storage import Reader

    return Reader(where, **options)
