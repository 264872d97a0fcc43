"""What freeze() takes over from the previous data set, and what it reports about the files that have changed."""

from __future__ import annotations

import logging
import re
from bisect import bisect_left
from collections.abc import Iterable, Iterator
from contextlib import closing, suppress
from typing import TYPE_CHECKING, Any

from . import _core, _csv, _formats
from ._formats import Block, File
from ._streams import Version
from .bucket import Bucket, Entry, _raw
from .errors import Changed, NotFound

if TYPE_CHECKING:
    from .frozen import Frozen

_WIDTH = len(Block._fields)
_log = logging.getLogger("orlop")


def objects(earlier: Frozen | None, entries: Iterable[Entry]) -> Iterator[tuple[str, int | None, int]]:
    """Each object's name, its XXH64 if that is known, and a signature if the listing has another kind of checksum."""
    known = {} if earlier is None else dict(zip(earlier._signatures[::2], earlier._signatures[1::2]))
    for e in entries:
        if len(e.checksum) == 16:
            yield e.name, int(e.checksum, 16), 0
        else:
            signature = _core.xxh64(_raw(f"{e.name}\0{e.size}\0{e.checksum}")) if e.checksum else 0
            yield e.name, known.get(signature), signature


def told_again(earlier: Frozen, bucket: Bucket, prefix: str, told: _csv.Told, keeps_types: bool) -> _csv.Told:
    """Adds the arguments for CSV that only the previous call had, if one of the files that they describe is still there."""
    kept = {key: value for key, value in earlier._told.items() if key not in told.given() and (keeps_types or key != "types")}
    start = re.split(r"[*{]", prefix)[0]
    if not kept or not any(file["name"].startswith(start) and file["name"] in bucket for file in earlier._files):
        return told
    _log.warning("freeze: using %s, as recorded in %s", ", ".join(f"{key}={value!r}" for key, value in kept.items()), earlier.uri)
    return told._replace(**kept)


def _has_blocks(frozen: Frozen) -> bool:
    return hasattr(frozen, "_blocks")


class Index:
    """The files or shards of the previous data set that would be indexed in the same way again."""

    def __init__(self, earlier: Frozen | None, bucket: Bucket, told: _csv.Told, dtype: str | None) -> None:
        self._bucket = bucket
        self._numbers: dict[int, int] = {}  # by signature
        if earlier is None or earlier._tokenizer is not None or earlier._told != told.given():
            return
        self._earlier = earlier
        if not _has_blocks(earlier):
            self._numbers = {signature: i for i, signature in enumerate(earlier._signatures) if signature}
            return
        for i, file in enumerate(earlier._files):
            is_alike = ("delimiter" not in file or earlier._method > 2) and _has_type(file, dtype)
            if is_alike and (signature := _formats.signature(bucket, file)):
                self._numbers[signature] = i

    def has(self, file: File) -> bool:
        return _formats.signature(self._bucket, file) in self._numbers

    def merged(self, files: list[File], results: Any) -> Iterator[Any]:
        """The result for each file. `results` has those of the files that this index lacks."""
        with closing(results):
            for file in files:
                if (number := self._numbers.get(_formats.signature(self._bucket, file))) is None:
                    yield next(results)
                else:
                    yield self._file(number, file) if _has_blocks(self._earlier) else self._shard(number)

    def _file(self, number: int, now: File) -> dict[str, Any]:
        file, blocks = {**self._earlier._files[number], **now}, blocks_of(self._earlier, number)
        return {"file": file, "blocks": blocks, "notes": [_csv.guess_note(file["columns"])] if file.get("guessed") else []}

    def _shard(self, number: int) -> list[list[tuple[str, int]]]:
        earlier = self._earlier
        samples = _range_of(earlier._shard_of, number)
        return [[(earlier.file(i, n)[1], earlier.checksums[n]) for n in earlier.files(i)] for i in samples]


def blocks_of(frozen: Frozen, file: int) -> list[tuple[list[int], int]]:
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


def _has_only_grown(bucket: Bucket, before: File, now: File) -> bool:
    if now["size"] == before["size"]:
        return now["fingerprint"] == before["fingerprint"]
    with suppress(Changed, NotFound):
        if now["size"] > before["size"] and "footer" not in now:
            return bool(_formats.fingerprint(Version(bucket, now["name"]), before["size"]) == before["fingerprint"])
    return False


def _moved(earlier: Frozen, frozen: Frozen) -> str | None:
    """Why samples may have other places in their files than before."""
    if not _has_blocks(frozen):
        return None
    before, now = ({file["name"]: file for file in each._files} for each in (earlier, frozen))
    for name in sorted(before.keys() & now.keys()):
        if not _has_only_grown(frozen.bucket, before[name], now[name]):
            return f"{name!r} was rewritten"
    if (gone := before.keys() - now.keys()) and (new := now.keys() - before.keys()):
        return f"{min(gone)!r} is gone, and its samples may now be in a new file such as {min(new)!r}"
    return None


def warn_of_splits(earlier: Frozen | None, frozen: Frozen) -> Frozen:
    if earlier is None or earlier.digest == frozen.digest:
        return frozen
    if frozen._method < 3 and (len(earlier) != len(frozen) or not _has_blocks(frozen) or _moved(earlier, frozen)):
        _log.warning(
            "%s keeps the method of an earlier release, whose split() moves samples between the parts when the data changes: "
            "for a new model, freeze under a new name without `previous`, or split with by=", frozen.uri
        )
    elif why := _moved(earlier, frozen):
        _log.warning(
            "%s: %s. split() identifies a sample by its file and its place, so such samples can change sides unless it "
            "has by=, such as the column of an ID", frozen.uri, why
        )
    return frozen
