"""orlop.torch.load(): a file of torch.save(), a safetensors file, or a model's folder of safetensors files."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from typing import Any

import torch

from .._client import _streams
from .._client._limits import Pool
from .._client._streams import Version
from .._sets._frozen_file import is_frozen
from ..bucket import Bucket
from ..errors import Denied, Invalid, NotFound
from . import _safetensors
from ._safetensors import Stored
from ._transfers import Read, memory_of, runs, transfer


def load(bucket: Bucket, name: str, weights_only: bool, map_location: Any) -> Any:
    prefix = name if not name or name.endswith("/") else name + "/"
    try:
        if name == prefix:
            raise NotFound(f"{bucket.uri}/{prefix} has no files")
        version = Version(bucket, name)
    except (Denied, NotFound):  # A user's rights may begin below the folder of that name.
        if names := _names(bucket, prefix, may_be_file=name != prefix):
            return _load_folder(bucket, prefix, names, _device(map_location))
        raise
    if version.size == 0 and (names := _names(bucket, prefix, may_be_file=True)):  # Some tools leave an empty object for each folder.
        return _load_folder(bucket, prefix, names, _device(map_location))
    if _safetensors.has_header(version):
        return _load_tensors([(version, _safetensors.tensors(version))], _device(map_location))
    if is_frozen(bucket, name):  # PyTorch would advise weights_only=False.
        raise Invalid(
            f"{version.uri} is a frozen list of files, such as a published model: "
            "pass it to orlop.checkpoints.download(), and load the model from the local folder that it returns"
        )
    with version.open() as file:
        return torch.load(file, weights_only=weights_only, map_location=map_location)


def _names(bucket: Bucket, prefix: str, *, may_be_file: bool) -> set[str]:
    """A user who loads a file needs no right to list."""
    with suppress(*[Denied] * may_be_file):
        return {entry.name[len(prefix) :] for entry in bucket.list(prefix, recursive=False)} - {""}
    return set()


def _device(map_location: Any) -> torch.device:
    """Where torch.load() would put a tensor that was saved from the CPU."""
    if isinstance(map_location, dict):
        map_location = map_location.get("cpu")
    elif callable(map_location):
        map_location = getattr(map_location(torch.UntypedStorage(1), "cpu"), "device", None)
    return torch.device("cpu" if map_location is None else map_location)


def _load_folder(bucket: Bucket, prefix: str, names: set[str], device: torch.device) -> dict[str, torch.Tensor]:
    def opened(name: str) -> tuple[Version, list[Stored]]:
        version = Version(bucket, prefix + name)
        tensors = _safetensors.tensors(version)
        if missing := expected[name] - {tensor.name for tensor in tensors}:
            raise Invalid(f"{version.uri} lacks the tensor {min(missing)}, which the model's index expects there")
        return version, tensors

    expected = _safetensors.model_files(bucket, prefix, names)
    with Pool(_streams.streams(), thread_name_prefix="orlop-read") as pool:
        files = list(pool.map(opened, expected))
    homes: dict[str, Version] = {}
    for version, tensors in files:
        for tensor in tensors:
            if (home := homes.setdefault(tensor.name, version)) is not version:
                raise Invalid(f"both {home.uri} and {version.uri} have the tensor {tensor.name}: name the file to load")
    return _load_tensors(files, device)


def _load_tensors(files: list[tuple[Version, list[Stored]]], device: torch.device) -> dict[str, torch.Tensor]:
    """Each tensor gets a storage of its own, so that it can be freed or saved alone."""
    state = {t.name: torch.empty(t.shape, dtype=getattr(torch, t.dtype), device=device) for _, tensors in files for t in tensors}

    def pieces(version: Version, tensors: list[Stored]) -> Iterator[tuple[int, int, torch.Tensor]]:
        for tensor in tensors:
            if tensor.stop > tensor.start:
                data = state[tensor.name].view(-1).view(torch.uint8)
                if data.is_cpu:
                    version._bucket._core.huge_pages(memory_of(data))
                for at in range(0, len(data), _streams.PART):
                    piece = data[at : at + _streams.PART]
                    yield tensor.start + at, tensor.start + at + len(piece), piece

    def reads() -> Iterator[Read]:
        # On the CPU, joined pieces need a copy that a single piece does not, so only small ones are joined.
        most = _streams.PART // 16 if device.type == "cpu" else _streams.PART
        for version, tensors in files:
            for start, stop, some in runs(pieces(version, tensors), most):
                if len(some) == 1 and some[0].is_cpu:
                    yield Read(version, start, stop - start, into=some[0])
                else:
                    yield Read(version, start, stop - start, partial(_scatter, some))

    if device.type != "meta":
        transfer(reads(), pinned=device.type == "cuda")
    return state


def _scatter(pieces: list[torch.Tensor], buffer: torch.Tensor) -> None:
    for piece, data in zip(pieces, buffer.split([len(piece) for piece in pieces]), strict=True):
        piece.copy_(data)
