"""Where a training run stands, in memory that a rank shares with its DataLoader's workers.

A worker has a copy of the data set, and a persistent worker keeps that copy for the whole run. The position is therefore
a small JSON document in an anonymous file, under a POSIX lock, which a worker that is killed cannot keep:

    seed, epoch, done   the order, and how many of its samples all ranks together have trained on
    deals               how a corpus was divided among readers in this epoch (_shares.py)
    counted             advance() was called in this epoch, so `done` tells whether the epoch is over
    running             a pass has begun and has not ended
    ended               "rank/world" of the pass that handed out the epoch's last sample, else None
    spent               Lightning's number for the latest pass, which is a whole epoch however early it ends
    reached             the latest epoch of a wrapper that repeats the data set; workers get there before `epoch` does
    uneven              a batch of that wrapper spans two epochs
    begun               how many passes have begun
    preview             the count of delivered samples above which starting this position again gives a warning
    offset              from accelerate's count of epochs to ours; None if it has to be computed again
    loaded              the states that the workers of a StatefulDataLoader have loaded
    restored            `begun` when the program loaded this position
    moves               how often the program has set the position
    passes              for the latest passes with workers: where they began, and which workers have joined
    markers             the loaded position counts the folder markers in `names` as samples
    audit               how many samples the workers should have delivered (_audit.py)
    loop                the DataLoader's iterator of the latest pass, and the steps of that pass (_handed.py)
    skipped             for each worker, the bad samples and all samples of the latest pass (_skipping.py)
    gaps, omitted       the steps that were left out because all of their samples were bad (_gaps.py)

Before the document, the file has a counter of delivered samples for each worker, which needs no lock.
"""

from __future__ import annotations

import fcntl
import json
import mmap
import os
import tempfile
import weakref
from collections.abc import Iterator
from contextlib import contextmanager
from multiprocessing.context import get_spawning_popen
from multiprocessing.reduction import DupFd
from typing import Any

from torch.utils.data import get_worker_info

State = dict[str, Any]

_UNREAD = {"running": False, "reached": 0, **dict.fromkeys(["ended", "spent", "restored", "audit", "preview", "gaps", "loop"])}
_COUNTER_BYTES = 4096

_all: weakref.WeakSet[Position] = weakref.WeakSet()


class Loop:
    """What a process knows within one `for` loop over a DataLoader."""

    cursor: Any = None  # of the latest pass
    moves = 0  # when that pass began
    loaded: State | None = None  # by a StatefulDataLoader, for the next pass


class Local:
    """What one process knows by itself."""

    def __init__(self) -> None:
        self.passes_begun = 0
        self._loops: weakref.WeakKeyDictionary[Any, Loop] = weakref.WeakKeyDictionary()
        self._next = Loop()  # a worker loads its state before its loop exists

    def loop(self, iteration: Any) -> Loop:
        self._next.cursor = None
        if iteration is None:
            return self._next
        if iteration not in self._loops:
            self._loops[iteration], self._next = self._next, Loop()
        return self._loops[iteration]


def move(state: State, **values: Any) -> None:
    """Sets where the next pass begins."""
    state.update(_UNREAD, moves=state["moves"] + 1, **values)
    state["omitted"] = []
    if state["done"] == 0:
        state["deals"] = [[0, *deal[1:]] for deal in state["deals"][-1:]]


class Position:
    def __init__(self, seed: int) -> None:
        self._create({"seed": int(seed), "epoch": 0, "done": 0, "counted": False, "moves": 0, "passes": {}})

    def _create(self, state: State) -> None:
        memory = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None
        with tempfile.TemporaryFile(dir=memory) as file:
            file.truncate(_COUNTER_BYTES)
            self._attach(os.dup(file.fileno()), os.getpid())
        state = {**state, "audit": None, "preview": None, "loop": None}  # the counters begin at 0
        self._store({**_UNREAD, "deals": [], "begun": 0, "offset": 0, "loaded": None, **state})

    def _attach(self, fd: int, owner: int) -> None:
        self._fd, self._owner = fd, owner
        self._close = weakref.finalize(self, os.close, fd)
        self._close.atexit = False
        self.delivered = memoryview(mmap.mmap(fd, _COUNTER_BYTES)).cast("q")
        self.local = Local()
        _all.add(self)

    def _load(self) -> State:
        return dict(json.loads(os.pread(self._fd, os.fstat(self._fd).st_size, _COUNTER_BYTES)))

    def _store(self, state: State) -> None:
        # One write, so that a worker that is killed leaves a whole document.
        size = os.fstat(self._fd).st_size - _COUNTER_BYTES
        os.pwrite(self._fd, json.dumps(state).encode().ljust(size), _COUNTER_BYTES)

    @contextmanager
    def _locked(self) -> Iterator[None]:
        fcntl.lockf(self._fd, fcntl.LOCK_EX)
        try:
            yield
        finally:
            fcntl.lockf(self._fd, fcntl.LOCK_UN)

    def _detach(self) -> None:
        if self._owner != os.getpid():
            with self._locked():
                state = self._load()
            self._close()
            self._create(state)

    def detach_rank(self) -> None:
        """A child that is not a worker, such as a rank of torch.multiprocessing.spawn(), gets its own position."""
        if self._owner != os.getpid() and get_worker_info() is None:
            self._detach()

    def detach_worker(self) -> None:
        """So does a worker that sets the position itself, since every other worker does the same."""
        self._detach()

    def read(self) -> State:
        self.detach_rank()
        with self._locked():
            return self._load()

    @contextmanager
    def change(self) -> Iterator[State]:
        self.detach_rank()
        with self._locked():
            state = self._load()
            yield state
            self._store(state)

    def move(self, **values: Any) -> None:
        with self.change() as state:
            move(state, **values)

    def __getstate__(self) -> Any:
        state = self.read()
        return state if get_spawning_popen() is None else (DupFd(self._fd), self._owner)

    def __setstate__(self, state: Any) -> None:
        if isinstance(state, dict):
            self._create(state)
        else:
            self._attach(state[0].detach(), state[1])


def _before_fork() -> None:
    for position in list(_all):
        position.detach_rank()


def _in_child() -> None:
    for position in list(_all):
        position.local = Local()


os.register_at_fork(before=_before_fork, after_in_child=_in_child)
