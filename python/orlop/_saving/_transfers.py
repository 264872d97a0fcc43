"""Reads ranges of objects in parallel, through a few buffers that are used again and again."""

from __future__ import annotations

import ctypes
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future
from typing import NamedTuple

import torch

from .._client import _streams
from .._client._limits import Pool


class Read(NamedTuple):
    """A range of at most one part. It goes straight into `into`, a CPU tensor of bytes. Otherwise `then` gets it in a buffer."""

    version: _streams.Version
    start: int
    length: int
    then: Callable[[torch.Tensor], object] | None = None
    into: torch.Tensor | None = None


def memory_of(data: torch.Tensor) -> memoryview:
    """The memory of a contiguous CPU tensor, which must outlive the view. Tensor.numpy() would require NumPy."""
    return memoryview((ctypes.c_char * data.nbytes).from_address(data.data_ptr())).cast("B")


def runs[T](ranges: Iterable[tuple[int, int, T]], most: int) -> Iterator[tuple[int, int, list[T]]]:
    """Joins sorted ranges (start, stop, value) that touch or overlap, up to `most` bytes."""
    first, last, values = 0, 0, list[T]()
    for start, stop, value in ranges:
        if values and (start > last or stop - first > most):
            yield first, last, values
            values = []
        first, last = (first, max(last, stop)) if values else (start, stop)
        values.append(value)
    if values:
        yield first, last, values


def _fill(read: Read, data: torch.Tensor) -> None:
    read.version.read_into(read.start, memory_of(data))


def transfer(reads: Iterable[Read], *, pinned: bool) -> None:
    """Calls each `then` in order on this thread, so a copy to a device uses the caller's CUDA stream.

    The buffer is reused when `then` returns."""
    streams = _streams.streams()
    running: deque[tuple[Read, torch.Tensor | None, Future[None]]] = deque()
    free: list[torch.Tensor] = []

    def finish() -> None:
        read, buffer, filled = running.popleft()
        filled.result()
        if buffer is not None:
            assert read.then is not None
            read.then(buffer[: read.length])
            free.append(buffer)

    with Pool(streams, thread_name_prefix="orlop-read") as pool:
        for read in reads:
            assert read.length <= _streams.PART
            if len(running) > streams + 1:  # Two more than the streams keep those busy during a copy.
                finish()
            if read.into is not None:
                buffer, data = None, read.into
            else:
                buffer = free.pop() if free else torch.empty(_streams.PART, dtype=torch.uint8, device="cpu", pin_memory=pinned)
                data = buffer[: read.length]
            running.append((read, buffer, pool.submit(_fill, read, data)))
        while running:
            finish()
