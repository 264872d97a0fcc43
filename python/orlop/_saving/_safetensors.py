"""The header of a safetensors file, and the files of a model's folder.

The package `safetensors` reads only local files and whole buffers, and does not tell the offsets of the tensors.
"""

from __future__ import annotations

import json
import math
import re
from collections.abc import Collection
from typing import Any, NamedTuple

from .._client._streams import Version
from ..bucket import Bucket
from ..errors import Invalid

HEADER_MAX = 100_000_000  # the format's own limit
_SUFFIX, _INDEX, _MODEL = ".safetensors", ".safetensors.index.json", "model"
_SHARD = re.compile(r"(.*-)(\d{1,6})(-of-(\d{1,6})\.safetensors)")
# The name in PyTorch, and the bits of one element. PyTorch packs two elements of F4 into one.
_TYPES = {
    "BOOL": ("bool", 8), "C64": ("complex64", 64), "BF16": ("bfloat16", 16), "F4": ("float4_e2m1fn_x2", 4),
    "F8_E4M3": ("float8_e4m3fn", 8), "F8_E4M3FNUZ": ("float8_e4m3fnuz", 8), "F8_E8M0": ("float8_e8m0fnu", 8),
    "F8_E5M2": ("float8_e5m2", 8), "F8_E5M2FNUZ": ("float8_e5m2fnuz", 8),
    **{f"F{bits}": (f"float{bits}", bits) for bits in (16, 32, 64)},
    **{f"I{bits}": (f"int{bits}", bits) for bits in (8, 16, 32, 64)},
    **{f"U{bits}": (f"uint{bits}", bits) for bits in (8, 16, 32, 64)},
}


class Stored(NamedTuple):
    """A tensor: its range in the file, and its type and shape in PyTorch."""

    start: int
    stop: int
    name: str
    dtype: str
    shape: list[int]


def has_header(version: Version) -> bool:
    """Neither format of torch.save() has a brace at this place."""
    return version.read(8, 9) == b"{"


def _stored(name: str, entry: Any, data_start: int) -> Stored:
    shape, (start, stop) = list(entry["shape"]), entry["data_offsets"]
    if entry["dtype"] not in _TYPES:
        raise ValueError(f"{name} has the unsupported type {entry['dtype']}")
    dtype, bits = _TYPES[entry["dtype"]]
    if not all(type(n) is int and 0 <= n < 1 << 63 for n in (*shape, start, stop)) or math.prod(shape) * bits != 8 * (stop - start):
        raise ValueError(f"the shape of {name} does not match its offsets")
    if bits == 4:
        if shape[-1] % 2:
            raise ValueError(f"the last dimension of {name} is odd")
        shape[-1] //= 2
    return Stored(data_start + start, data_start + stop, name, dtype, shape)


def tensors(version: Version) -> list[Stored]:
    """In the order of their data, which must fill the rest of the file."""
    at = 8 + int.from_bytes(version.read(0, 8), "little")
    try:
        if at > min(version.size, 8 + HEADER_MAX):
            raise ValueError("its header is truncated or too long")
        header = json.loads(version.read(8, at).decode())
        found = sorted(_stored(name, entry, at) for name, entry in header.items() if name != "__metadata__")
        for tensor in found:
            if tensor.start != at:
                raise ValueError(f"the data of {tensor.name} does not follow that of the previous tensor")
            at = tensor.stop
        if at != version.size:
            raise ValueError(f"it has {version.size} bytes, but its header describes {at}")
    except (ValueError, TypeError, LookupError, AttributeError, RecursionError) as error:
        cause = error if isinstance(error, ValueError) else f"its header is malformed ({error!r})"
        raise Invalid(f"{version.uri} cannot be loaded as safetensors: {cause}") from None
    return found


def model_files(bucket: Bucket, prefix: str, names: Collection[str]) -> dict[str, set[str]]:
    """The weights among the names in a folder, each with the tensors that an index expects in it.

    As in transformers, model.safetensors comes before its index, and other files beside those are not part of the model."""
    folder = f"{bucket.uri}/{prefix}"
    indexes = [_MODEL + _INDEX] if _MODEL + _INDEX in names else sorted(name for name in names if name.endswith(_INDEX))
    files: dict[str, set[str]] = {}
    if _MODEL + _SUFFIX in names:
        return {_MODEL + _SUFFIX: set()}
    if len(indexes) > 1:
        raise Invalid(f"{folder} has several models ({', '.join(indexes)}): give each its own folder, or load its files one by one")
    if indexes:
        text = bucket.get(prefix + indexes[0])
        try:
            for tensor, file in json.loads(text)["weight_map"].items():
                files.setdefault(str(file), set()).add(tensor)
        except (ValueError, TypeError, LookupError, AttributeError, RecursionError):
            raise Invalid(f"{folder}{indexes[0]} is not JSON with a weight_map") from None
    else:
        files = {name: set() for name in names if name.endswith(_SUFFIX) and not name.startswith(".")}
        for stem, width, rest, count in {(m[1], len(m[2]), m[3], int(m[4])) for name in files if (m := _SHARD.fullmatch(name))}:
            first = 0 if f"{stem}{0:0{width}}{rest}" in names else 1
            files |= {f"{stem}{number:0{width}}{rest}": set() for number in range(first, first + count)}
    if not files:
        hint = ": load a distributed checkpoint with storage_reader()" if ".metadata" in names else ": name the file to load"
        raise Invalid(f"{folder} is a folder without safetensors files{hint}")
    if missing := sorted(name for name in files if name not in names):
        raise Invalid(f"{folder} is not a whole model: {missing[0]} is missing")
    return dict(sorted(files.items()))
