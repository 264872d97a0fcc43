"""What freeze() takes over from the previous data set."""

from __future__ import annotations

import re
from base64 import b64encode
from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, suppress
from functools import cached_property, partial
from itertools import accumulate
from typing import Any

from .. import _core
from .._client._printable import log
from .._tables import _csv, _floats, _formats
from .._tables._formats import Block, File
from ..bucket import Bucket, Entry, _raw
from ._sample_list import SampleList

_WIDTH = len(Block._fields)


def objects(earlier: SampleList | None, entries: Iterable[Entry]) -> Iterator[tuple[str, int | None, int]]:
    """Each object's name, its XXH64 if that is known, and a signature if the listing has another kind of checksum."""
    known = {} if earlier is None else dict(zip(earlier._signatures[::2], earlier._signatures[1::2]))
    for e in entries:
        if len(e.checksum) == 16:
            yield e.name, int(e.checksum, 16), 0
        else:
            signature = _core.xxh64(_raw(f"{e.name}\0{e.size}\0{e.checksum}")) if e.checksum else 0
            yield e.name, known.get(signature), signature


def told_again(earlier: SampleList, bucket: Bucket, prefix: str, told: _csv.Told, keeps_types: bool) -> _csv.Told:
    """Adds the arguments for CSV that only the previous call had, if one of the files that they describe is still there."""
    kept = {key: value for key, value in earlier._told.items() if key not in told.given() and (keeps_types or key != "types")}
    start = re.split(r"[*{]", prefix)[0]
    if not kept or not any(file["name"].startswith(start) and file["name"] in bucket for file in earlier._files):
        return told
    log.warning("freeze: using %s, as recorded in %s", ", ".join(f"{key}={value!r}" for key, value in kept.items()), earlier.uri)
    return told._replace(**kept)


class Index:
    """The files or shards of the previous data set that would be indexed in the same way again."""

    def __init__(self, earlier: SampleList | None, bucket: Bucket, told: _csv.Told, dtype: str | None, of_shard: Callable[[File], int]) -> None:
        self._signature = partial(_formats.signature, bucket) if earlier is None or earlier._has_blocks else of_shard
        self._numbers: dict[int, int] = {}  # by signature
        self._lacks_floats = bool(
            earlier is not None and earlier._has_blocks and earlier._floats is None and _floats.are_recorded(earlier.unit, earlier._files)
        )
        if earlier is None or earlier._tokenizer is not None or earlier._told != told.given():
            return
        self._earlier = earlier
        if not earlier._has_blocks:
            self._numbers = {signature: i for i, signature in enumerate(earlier._signatures) if signature}
            return
        for i, file in enumerate(earlier._files):
            is_alike = ("delimiter" not in file or earlier._method > 2) and _has_type(file, dtype)
            is_alike &= file.get("encoding", "utf-8") == "utf-8"  # Releases up to 0.7.0 guessed Windows-1252.
            is_alike &= earlier.unit != "rows" or "delimiter" in file or bool(file.get("int96"))  # Earlier releases ignored INT96.
            if is_alike and (signature := _formats.signature(bucket, file)):
                self._numbers[signature] = i

    def has(self, file: File) -> bool:
        return not self._lacks_floats and self._signature(file) in self._numbers

    def merged(self, files: list[File], results: Any) -> Iterator[Any]:
        """The result for each file. `results` has those of the files that this index lacks."""
        with closing(results):
            for file in files:
                if (number := self._numbers.get(self._signature(file))) is None:
                    yield next(results)
                elif self._lacks_floats:  # The file keeps its blocks, to which saved positions refer.
                    again = next(results)
                    yield {**self._file(number, file), "floats": again["floats"], "notes": again["notes"]}
                else:
                    yield self._file(number, file) if self._earlier._has_blocks else self._shard(number)

    @cached_property
    def _first_rows(self) -> list[int]:
        """For each block."""
        return [0, *accumulate(self._earlier._blocks[3::_WIDTH])]

    def _file(self, number: int, now: File) -> dict[str, Any]:
        earlier = self._earlier
        file, own = {**earlier._files[number], **now}, _range_of(earlier._blocks[::_WIDTH], number)
        keys = earlier._keys[self._first_rows[own.start] : self._first_rows[own.stop]]
        notes = [_csv.guess_note(file["columns"])] if file.get("guessed") else []
        floats = _floats.of_file(earlier._floats, number) if earlier._floats else []
        return {"file": file, "blocks": blocks_of(earlier, number), "keys": b64encode(keys), "floats": floats, "notes": notes}

    def _shard(self, number: int) -> list[list[tuple[str, int]]]:
        earlier = self._earlier
        samples = _range_of(earlier._shard_of, number)
        return [[(earlier.file(i, n)[1], earlier.checksums[n]) for n in earlier.files(i)] for i in samples]


def blocks_of(frozen: SampleList, file: int) -> list[tuple[list[int], int]]:
    """A file's blocks, each with its memory."""
    return [
        (frozen._blocks[i * _WIDTH : (i + 1) * _WIDTH].tolist(), frozen._memory[i] if frozen._method > 1 else 0)
        for i in _range_of(frozen._blocks[::_WIDTH], file)
    ]


def _range_of(ascending: Any, value: int) -> range:
    return range(bisect_left(ascending, value), bisect_left(ascending, value + 1))


def _has_type(file: File, dtype: str | None) -> bool:
    with suppress(TypeError):
        return dtype is None or bool(_formats.require("numpy", "dtype").dtype(dtype).str == file["dtype"])
    return False
