"""Runs independent tasks in this process, in local processes, on Ray or on Dask, and journals their results.

The tasks never depend on the number of workers, and results are returned in their order.
"""

from __future__ import annotations

import hashlib
import io
import json
import mmap
import multiprocessing
import os
import pickle
import shutil
import sys
import tempfile
import threading
import time
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from concurrent.futures import Future, ProcessPoolExecutor, wait
from concurrent.futures.process import BrokenProcessPool
from contextlib import AbstractContextManager, closing, contextmanager, nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from .._client._printable import log
from .._client._waiting import stop_waiting_if
from .._tables._formats import require
from ..bucket import Bucket, _open
from ..errors import Error, Invalid

Function = Callable[[Any], Any]

_QUEUED_PER_WORKER = 3
_IDLE_SECONDS = 60
_worker = threading.local()


class _Workers(NamedTuple):
    submit: Callable[[Any], Callable[[], Any]]  # starts a task, and returns a function that waits for its result
    size: Callable[[], int]  # a cluster can grow


def check(engine: Any) -> None:
    is_count = type(engine) is int and engine > 0
    if not (is_count or engine in (None, "local", "ray", "dask") or hasattr(engine, "scheduler_info")):
        raise Invalid(f'engine must be a number of processes, "local", "ray", "dask" or a Dask Client, not {engine!r}')


def cores() -> int:
    """A daemonic process, such as a DataLoader's worker, cannot have children."""
    return 1 if multiprocessing.current_process().daemon else len(os.sched_getaffinity(0))


def cache_folder() -> Path:
    base = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    return Path(os.environ.get("ORLOP_CACHE") or f"{base}/orlop")


def log_progress(message: str) -> Callable[[int], None]:
    shown = time.monotonic()

    def progress(done: int) -> None:
        nonlocal shown
        if time.monotonic() > shown + 10:
            shown = time.monotonic()
            log.warning(message, done)

    return progress


def _adopt(function: Function, parent: int, has_ended: Any) -> None:
    def exit_with_parent() -> None:
        while os.getppid() == parent:
            time.sleep(0.2)
        os._exit(1)

    _worker.function = function
    stop_waiting_if(lambda: has_ended[0] == 1)
    threading.Thread(target=exit_with_parent, daemon=True).start()
    os.environ["TOKENIZERS_PARALLELISM"] = "false"  # Hugging Face's tokenizers would wait for the parent's threads.
    if torch := sys.modules.get("torch"):
        torch.set_num_threads(1)  # OpenMP's threads do not survive a fork.


def _call_adopted(task: Any) -> Any:
    return _worker.function(task)


def _children_seconds() -> float:
    ticks = 0
    for child in multiprocessing.active_children():
        with suppress(OSError):
            ticks += sum(map(int, Path(f"/proc/{child.pid}/stat").read_text().rpartition(")")[2].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def _watched(future: Future[Any]) -> Any:
    """Any library can hang in a fork, but a worker may also be waiting for a slow server."""
    used = None
    while not wait([future], _IDLE_SECONDS / 2).done:
        before, used = used, _children_seconds()
        if before is not None and used - before < 0.01 * _IDLE_SECONDS:
            log.warning(
                "the worker processes are idle. A library that has started threads in this process can hang after a "
                "fork: interrupt the call and repeat it with engine=1, which resumes"
            )
            break
    return future.result()


@contextmanager
def _processes(function: Function, count: int) -> Iterator[_Workers]:
    """They are forked, so that a lambda works, and a script does not require a __main__ guard."""
    has_ended = mmap.mmap(-1, 1)  # a byte that the workers share
    pool = ProcessPoolExecutor(count, multiprocessing.get_context("fork"), _adopt, (function, os.getpid(), has_ended))
    try:
        yield _Workers(lambda task: partial(_watched, pool.submit(_call_adopted, task)), lambda: count)
    except BrokenProcessPool as e:
        raise Error("a worker process died, perhaps out of memory: call again to resume, or pass engine=1") from e
    finally:
        has_ended[0] = 1
        pool.shutdown(cancel_futures=True)


def _pickled(function: Function, cloudpickle: Any) -> bytes:
    """Other machines do not have this one's ORLOP_ENDPOINT, so each bucket takes its addresses along."""

    class Pickler(cloudpickle.CloudPickler):
        def reducer_override(self, value: Any) -> Any:
            if isinstance(value, Bucket):
                return _open, (value.uri, value._options_elsewhere())
            return super().reducer_override(value)

    Pickler(file := io.BytesIO()).dump(function)
    return file.getvalue()


def _call_pickled(pickled: bytes, task: Any) -> Any:
    if getattr(_worker, "pickled", None) != pickled:
        _worker.function, _worker.pickled = pickle.loads(pickled), pickled
    return _worker.function(task)


@contextmanager
def _ray(function: Function) -> Iterator[_Workers]:
    ray = require("ray", 'engine="ray"')
    if not ray.is_initialized():
        raise Invalid('engine="ray" requires a connection to Ray: call ray.init() first')
    call, shared = ray.remote(_call_pickled), ray.put(_pickled(function, require("ray.cloudpickle", "Ray")))
    running: set[Any] = set()

    def result(reference: Any) -> Any:
        running.remove(reference)
        try:
            return ray.get(reference)
        except ray.exceptions.RayTaskError as e:
            raise e.cause from e

    def submit(task: Any) -> Callable[[], Any]:
        running.add(reference := call.remote(shared, task))
        return partial(result, reference)

    try:
        yield _Workers(submit, lambda: int(ray.cluster_resources().get("CPU", 1)))
    finally:
        if running:  # ray.cancel() can abort this process, and the queue is short.
            ray.wait(list(running), num_returns=len(running))


@contextmanager
def _dask(function: Function, client: Any) -> Iterator[_Workers]:
    distributed = require("distributed", 'engine="dask"')
    client = distributed.get_client() if client == "dask" else client
    shared = client.submit(bytes, _pickled(function, require("cloudpickle", "Dask")), pure=False)
    running: set[Any] = set()

    def result(future: Any) -> Any:
        running.remove(future)
        return future.result()

    def submit(task: Any) -> Callable[[], Any]:
        running.add(future := client.submit(partial(_call_pickled, task=task), shared, pure=False))
        return partial(result, future)

    try:
        yield _Workers(submit, lambda: sum(client.nthreads().values()))
    finally:
        distributed.wait(list(running))  # No task may write after the call has failed.


def _start(function: Function, engine: Any, tasks: int) -> AbstractContextManager[_Workers]:
    if engine in (None, "local"):
        engine = cores()
    if tasks == 0 or (isinstance(engine, int) and min(engine, tasks) == 1):
        return nullcontext(_Workers(lambda task: partial(function, task), lambda: 1))
    if isinstance(engine, int):
        return _processes(function, min(engine, tasks))
    return _ray(function) if engine == "ray" else _dask(function, engine)


def run(function: Function, tasks: Iterable[Any], engine: Any, count: int = sys.maxsize) -> Generator[Any]:
    """The result of each task. `count` is their number, if it is known."""
    with _start(function, engine, count) as workers:
        queue: deque[Callable[[], Any]] = deque()
        limit = 1
        for number, task in enumerate(tasks):
            if number % limit == 0:
                limit = _QUEUED_PER_WORKER * max(workers.size(), 1)
            queue.append(workers.submit(task))
            while len(queue) >= limit:
                yield queue.popleft()()
        while queue:
            yield queue.popleft()()


def _hashed(value: Any) -> str:
    return hashlib.sha256(json.dumps(value).encode()).hexdigest()[:32]


class Journal:
    """The results of a job's finished tasks, as JSON files in ORLOP_CACHE. A task whose file is lost runs again."""

    def __init__(self, *job: Any) -> None:
        self._folder, self._has_warned = cache_folder() / f"{_hashed(job)}.journal", False

    def get(self, task: Any) -> Any:
        try:
            return json.loads((self._folder / _hashed(task)).read_bytes())
        except (OSError, ValueError):
            return None

    def _put(self, task: Any, result: Any) -> None:
        try:
            self._folder.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            self._folder.mkdir(exist_ok=True)
            with tempfile.NamedTemporaryFile("w", dir=self._folder, delete=False) as file:
                file.write(json.dumps(result))
            os.replace(file.name, self._folder / _hashed(task))
        except FileNotFoundError:
            pass  # Another process has finished the same job.
        except OSError as e:
            if not self._has_warned:
                log.warning("this work cannot be resumed (%s): set ORLOP_CACHE to a writable directory", e)
            self._has_warned = True

    def remove(self) -> None:
        shutil.rmtree(self._folder, ignore_errors=True)

    def run(
        self, function: Function, tasks: Sequence[Any], engine: Any, is_valid: Function = lambda result: True
    ) -> Iterator[Any]:
        """Like run(), but a valid result of an earlier call is used again."""
        finished = [(result := self.get(task)) is not None and is_valid(result) for task in tasks]
        if any(finished):
            log.warning("resuming: %d of %d tasks are finished (%s)", sum(finished), len(tasks), self._folder)
        rest = [task for task, is_finished in zip(tasks, finished) if not is_finished]
        with closing(run(function, rest, engine, len(rest))) as results:
            for task, is_finished in zip(tasks, finished):
                if not is_finished:
                    self._put(task, result := next(results))
                elif (result := self.get(task)) is None:
                    result = function(task)
                yield result


class NoJournal(Journal):
    """Every task runs."""

    def _put(self, task: Any, result: Any) -> None:
        """Nothing is recorded."""
