"""Reads the items of a load plan of torch.distributed.checkpoint in parallel.

An item is a range of a file, in the format of torch.save(). Small neighboring items are fetched together, and
PyTorch decodes them. Of a larger tensor, PyTorch decodes only the two ends, which say where its elements are. The wanted
elements then go to the destination part by part, so no whole copy of the tensor is in memory.
The planner is called on the caller's thread, for one item after the other, as PyTorch's own reader calls it. Only the
default planner is called ahead, so that several tensors on the CPU can receive their ranges at once, without a buffer.
"""

from __future__ import annotations

import io
import sys
import zipfile
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple

import torch
from torch.distributed.checkpoint import DefaultLoadPlanner
from torch.distributed.checkpoint.planner import LoadItemType, LoadPlanner, ReadItem

from .._client import _streams
from .._client._limits import Pool
from ..errors import Damaged
from ._transfers import Read, memory_of, runs, transfer

_END = 8192  # The records before and after a tensor's elements take about 1 KiB each, and PyTorch searches the last 4 KiB.
_Cuts = tuple[tuple[int, int, int], ...]  # the arguments of successive calls of narrow()


class _Item(NamedTuple):
    request: ReadItem
    version: _streams.Version
    start: int
    stop: int
    extensions: Sequence[str]

    @property
    def size(self) -> int:
        return self.stop - self.start


class _Fetched(io.RawIOBase):
    """An item as a file, of which only some pieces may be known. Unlike BytesIO, it does not copy them."""

    def __init__(self, size: int, pieces: dict[int, memoryview]) -> None:
        self._size, self._pieces, self._at = size, pieces, 0

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = 0) -> int:
        self._at = offset + (0, self._at, self._size)[whence]
        return self._at

    def readinto(self, buffer: Any) -> int:
        view = memoryview(buffer).cast("B")[: max(self._size - self._at, 0)]
        for start, piece in self._pieces.items():
            if start <= self._at and self._at + len(view) <= start + len(piece):
                view[:] = piece[self._at - start :][: len(view)]
                self._at += len(view)
                return len(view)
        return 0


def _ends(item: _Item) -> _Fetched:
    return _Fetched(item.size, {at: memoryview(item.version.fetch(item.start + at, item.start + at + _END)) for at in (0, item.size - _END)})


def _is_ordinary(tensor: Any) -> bool:
    return type(tensor) is torch.Tensor and tensor.layout == torch.strided and not (tensor.is_quantized or tensor.is_nested)


def _span(tensor: torch.Tensor) -> int:
    """The number of elements in its storage from its first element to its last."""
    return 1 + sum((size - 1) * stride for size, stride in zip(tensor.shape, tensor.stride(), strict=True))


def _wanted(tensor: torch.Tensor, request: ReadItem) -> torch.Tensor:
    """The part that this rank needs. Not every kind of tensor can be narrowed, so a whole dimension is left alone."""
    for dimension, (offset, length) in enumerate(zip(request.storage_offsets, request.lengths, strict=False)):
        if length < tensor.size(dimension):
            tensor = tensor.narrow(dimension, offset, length)
    return tensor


def _layout(item: _Item, ends: _Fetched) -> tuple[torch.Tensor, int] | None:
    """The wanted elements as a tensor without data, and where its storage begins in the file. None if only PyTorch can decode it."""
    try:
        with zipfile.ZipFile(ends) as archive:
            if archive.read("archive/byteorder") != sys.byteorder.encode():
                return None
        ends.seek(0)
        tensor = torch.load(ends, map_location="meta", weights_only=True)
        start = item.start + tensor.untyped_storage()._checkpoint_offset
    except Exception:  # The whole item is then loaded, which reports any damage.
        return None
    if not _is_ordinary(tensor) or tensor.is_conj() or tensor.is_neg() or start + tensor.untyped_storage().nbytes() > item.stop:
        return None
    tensor = _wanted(tensor, item.request)
    return (tensor, start) if tensor.numel() else None


def _slices(tensor: torch.Tensor, cuts: _Cuts = ()) -> Iterator[tuple[torch.Tensor, _Cuts]]:
    """Divides a tensor with any strides into slices that span at most one part."""
    most = _streams.PART // tensor.itemsize
    if _span(tensor) <= most:
        yield tensor, cuts
        return
    dimension = max((d for d, size in enumerate(tensor.shape) if size > 1), key=tensor.stride)
    size, step = tensor.size(dimension), max((most - _span(tensor.narrow(dimension, 0, 1))) // tensor.stride(dimension) + 1, 1)
    for at in range(0, size, step):
        cut = dimension, at, min(step, size - at)
        yield from _slices(tensor.narrow(*cut), (*cuts, cut))


def _straight(item: _Item, source: torch.Tensor, start: int, destination: torch.Tensor) -> Iterator[Read]:
    start += int(source.storage_offset()) * source.itemsize
    data = destination.as_strided([destination.numel()], [1]).view(torch.uint8)
    for at in range(0, len(data), _streams.PART):
        piece = data[at : at + _streams.PART]
        yield Read(item.version, start + at, len(piece), into=piece)


class Loading:
    """One call of read_data(). `transforms` are the reader's extensions, such as compression."""

    def __init__(self, planner: LoadPlanner, transforms: Any) -> None:
        self._planner, self._transforms = planner, transforms

    def run(self, requests: list[ReadItem], places: dict[Any, Any], open_file: Callable[[str], _streams.Version]) -> None:
        files: dict[str, list[_Item]] = {}
        with Pool(_streams.streams(), thread_name_prefix="orlop-read") as pool:
            names = sorted({places[request.storage_index].relative_path for request in requests})
            versions = dict(zip(names, pool.map(open_file, names), strict=True))
            for request in sorted(requests, key=lambda request: places[request.storage_index].offset):
                place = places[request.storage_index]
                version, stop = versions[place.relative_path], place.offset + place.length
                if stop > version.size:
                    raise Damaged(f"{version.uri} has {version.size} bytes, but the checkpoint's metadata requires {stop}")
                item = _Item(request, version, place.offset, stop, place.transform_descriptors or ())
                files.setdefault(place.relative_path, []).append(item)
            every = [item for items in files.values() for item in items]
            large = [item for item in every if item.size > _streams.PART // 4]  # Below that, two more requests cost more than a copy.
            plain = [item for item in large if item.request.type == LoadItemType.TENSOR and not item.extensions]
            found = {id(item): _layout(item, ends) for item, ends in zip(plain, pool.map(_ends, plain), strict=True)}
        layouts = {key: layout for key, layout in found.items() if layout}
        direct = self._direct(every, layouts)

        def reads() -> Iterator[Read]:
            for items in files.values():
                whole = ((item.start, item.stop, item) for item in items if id(item) not in layouts and item.size <= _streams.PART)
                for start, stop, some in runs(whole, _streams.PART):
                    yield Read(some[0].version, start, stop - start, partial(self._deliver_run, some, start))
            for item in plain:
                if id(item) in direct:
                    yield from _straight(item, *layouts[id(item)], direct[id(item)])
                elif id(item) in layouts:
                    yield from self._in_slices(item, *layouts[id(item)])

        transfer(reads(), pinned=torch.cuda.is_initialized())
        for item in large:
            if id(item) in direct:
                self._planner.commit_tensor(item.request, direct[id(item)])
            elif id(item) not in layouts and item.size > _streams.PART:
                self._deliver(item, memoryview(item.version.fetch(item.start, item.stop)))

    def _direct(self, items: list[_Item], layouts: dict[int, tuple[torch.Tensor, int]]) -> dict[int, torch.Tensor]:
        """The destinations whose memory takes an item's bytes as they are stored."""
        if type(self._planner) is not DefaultLoadPlanner:  # Another may return one scratch tensor for all items.
            return {}
        resolved = {id(item): self._planner.resolve_tensor(item.request) for item in items if item.request.type == LoadItemType.TENSOR}
        detached = {key: tensor.detach() for key, tensor in resolved.items()}
        on_cpu = {key: tensor for key, tensor in detached.items() if _is_ordinary(tensor) and tensor.is_cpu}
        users = Counter(tensor.data_ptr() for tensor in on_cpu.values())  # Tied weights are written in turn, so that one item wins.
        direct = {}
        for key, (source, _) in layouts.items():
            if (to := on_cpu.get(key)) is None or users[to.data_ptr()] > 1 or to.is_conj() or to.is_neg():
                continue
            if (to.dtype, to.shape) == (source.dtype, source.shape) and to.is_contiguous() and source.is_contiguous():
                torch.autograd.graph.increment_version(to)  # as copy_() does
                direct[key] = to
        return direct

    def _deliver_run(self, items: list[_Item], start: int, buffer: torch.Tensor) -> None:
        for item in items:
            self._deliver(item, memory_of(buffer)[item.start - start : item.stop - start])

    def _deliver(self, item: _Item, data: memoryview) -> None:
        request = item.request
        file = self._transforms.transform_load_stream(request, item.extensions, _Fetched(len(data), {0: data}))
        if request.type == LoadItemType.BYTE_IO:
            self._planner.load_bytes(request, io.BytesIO(file.read(-1)))
        else:
            value = torch.load(file if file.seekable() else io.BytesIO(file.read(-1)), map_location="cpu", weights_only=True)
            value = _wanted(value, request)
            destination = self._destination(request, value.shape)
            destination.copy_(value)
            self._planner.commit_tensor(request, destination)

    def _destination(self, request: ReadItem, shape: torch.Size) -> torch.Tensor:
        destination = self._planner.resolve_tensor(request).detach()
        if destination.shape != shape:
            raise ValueError(f"{request.storage_index.fqn} has the shape {list(shape)} in the checkpoint, but {list(destination.shape)} here")
        return destination

    def _in_slices(self, item: _Item, source: torch.Tensor, start: int) -> Iterator[Read]:
        slices = list(_slices(source))
        destination = whole = source  # until the first slice arrives

        def copy(number: int, buffer: torch.Tensor) -> None:
            nonlocal destination, whole
            if number == 0:
                destination = whole = self._destination(item.request, source.shape)
                if not _is_ordinary(destination):  # A subclass, such as a quantized weight, may need all elements at once.
                    whole = torch.empty(source.shape, dtype=source.dtype, device="cpu")
            (piece, cuts), to = slices[number], whole
            for cut in cuts:
                to = to.narrow(*cut)
            to.copy_(buffer.view(source.dtype).as_strided(piece.shape, piece.stride()))
            if number == len(slices) - 1:
                if whole is not destination:
                    destination.copy_(whole)
                self._planner.commit_tensor(item.request, destination)

        for number, (piece, _) in enumerate(slices):
            offset = start + int(piece.storage_offset()) * source.itemsize
            yield Read(item.version, offset, _span(piece) * source.itemsize, partial(copy, number))
