"""The tables of a frozen data set, mapped into memory (docs/format/frozen-set.md)."""

from __future__ import annotations

import json
import mmap
import struct
from collections.abc import Iterator, Sequence
from typing import Any

from .. import _core, shards
from .._client import _streams
from .._client._rooted import Rooted
from .._tables import _floats, _formats
from ..bucket import Bucket, Name, locate
from ..errors import Damaged, Denied, Invalid, NotFound
from ._frozen_file import (
    BLOCK_FORMATS,
    BLOCK_UNITS,
    FILE_KEYS_OUTSIDE_IDENTITY,
    START,
    UNITS,
    cached,
    read_whole,
)
from ._pins import Pins
from ._renames import History

_PROBES = 8
_PAGE = 16_384


class SampleList(Sequence[Name]):
    """What a frozen data set stores. `orlop.Frozen` adds the reading of its samples."""

    bucket: Bucket
    _frozen_in: Bucket
    _pins: Pins | None = None
    _accepts_fingerprints = False

    @classmethod
    def _unstored(cls, home: Bucket, name: str, start: bytes, rest: bytes) -> SampleList:
        """A list that is still being frozen. It cannot be pickled."""
        self = cls()
        self._home, self._name, self.uri = home, name, f"{home.uri}/{name}"
        self._map = mmap.mmap(-1, len(start) + len(rest))
        self._map.write(start)
        self._map.write(rest)
        _, _, length, self.digest = START.unpack_from(start)
        self._parse(length)
        return self

    @classmethod
    def _uncached(cls, home: Bucket, name: str) -> SampleList:
        """A list that is held in memory only. It cannot be pickled."""
        data = read_whole(home, name)
        try:
            self = cls._unstored(home, name, data, b"")
        except (KeyError, TypeError, ValueError) as e:
            raise Damaged(f"{home.uri}/{name} is not a valid frozen data set: {e}") from None
        self._find_samples(None)
        return self

    def _open(self, home: Bucket, name: str, digest: int | None, bucket: str | Rooted | None = None, accept_fingerprints: bool = False) -> None:
        self._home, self._name, self._accepts_fingerprints = home, name, accept_fingerprints
        self.uri = f"{home.uri}/{name}"
        with cached(home, name, digest).open("rb") as f:
            self._map = mmap.mmap(f.fileno(), 0, access=mmap.ACCESS_READ)
        _, _, length, self.digest = START.unpack_from(self._map)
        try:
            self._parse(length)
        except (KeyError, TypeError, ValueError) as e:
            raise Damaged(f"{self.uri} is not a valid frozen data set: {e}") from None
        self._find_samples(bucket)

    def _find_samples(self, bucket: str | Rooted | None) -> None:
        home = self._home
        if isinstance(bucket, Rooted):
            self.bucket = bucket
        elif isinstance(self._frozen_in, Rooted):
            self.bucket = self._find_copy(self._frozen_in, bucket)
        elif bucket is not None:
            self.bucket = Bucket(bucket, **home._options)
        elif self.bucket.uri != home.uri and (found := self._found_in(home)):
            if found == 1 or found > self._found_in(self.bucket):
                self.bucket = home

    def _with_options(self, options: dict[str, Any]) -> SampleList:
        other = object.__new__(type(self))
        own = self.bucket
        place = Rooted(locate(own.whole, options)[0], own.root) if isinstance(own, Rooted) else own.uri
        other._open(locate(self._home, options)[0], self._name, self.digest, place, self._accepts_fingerprints)
        return other

    def _find_copy(self, stored: Rooted, bucket: str | None) -> Rooted:
        """A copy's objects are beside its list if the whole folder was moved or restored, and otherwise where they were written."""
        whole = self._home if bucket is None else Bucket(bucket, **self._home._options)
        places = [Rooted(whole, self._name[: self._name.rfind("/") + 1]), Rooted(whole, stored.root), *([] if bucket else [stored])]
        first, *others = {place.uri: place for place in places}.values()
        if not others or (found := self._found_in(first)) == 1:
            return first
        return max([(found, first), *((self._found_in(place), place) for place in others)], key=lambda pair: pair[0])[1]

    def _found_in(self, bucket: Bucket) -> float:
        """The fraction of a few evenly spread samples that a bucket has unchanged."""
        n = len(self._files if self.unit in BLOCK_UNITS else self)
        probes = {(n - 1) * i // (_PROBES - 1) for i in range(_PROBES)}
        return sum(self._is_in(bucket, i) for i in probes) / len(probes)

    def _is_in(self, bucket: Bucket, i: int) -> float:
        """A file that is only alike counts half, so that its error, which names the remedy, is raised if the original is gone."""
        try:
            if self.unit in BLOCK_UNITS:
                file, version = self._files[i], _streams.Version(bucket, self._files[i]["name"])
                return _formats.is_same(file, version) or _formats.is_alike(file, version) * (1 if self._accepts_fingerprints else 0.5)
            number = self.files(i)[0]
            name, checksum = self.file(i, number), self.checksums[number]
            name, member = name if isinstance(name, tuple) else (name, None)
            if bucket.info(name).checksum == f"{checksum:016x}":
                return True
            return bool(_core.xxh64(bucket.get(name, member=member)) == checksum)
        except (Denied, Invalid, NotFound):
            return False

    def _parse_blocks(self, header: dict[str, Any], at: int) -> None:
        self._samples, self._files = int(header["samples"]), list(header["files"])
        for key in FILE_KEYS_OUTSIDE_IDENTITY:
            for file, value in zip(self._files, header.get(key, ())):
                file[key] = value
        self._floats: dict[str, Any] | None = header.get("floats")  # Releases up to 0.6.0 did not record them.
        record = self._floats or {"fields": [], "files": []}
        self._float_tree = _floats.tree_of(record["fields"] if self.unit == "lines" else _floats.of_some_files(record))
        self._keys = memoryview(self._map)[at : at + 4 * header.get("keys", 0)].cast("I")
        at += 8 * -(-len(self._keys) // 2)
        self._blocks = memoryview(self._map)[at:].cast("q")
        width = len(_formats.Block._fields)
        if self._method > 1:
            end = len(self._blocks) // (width + 1) * width
            self._blocks, self._memory = self._blocks[:end], self._blocks[end:]
        if len(self._blocks) % width or sum(self._blocks[3::width]) != self._samples or len(self._keys) not in (0, self._samples):
            raise ValueError("its header does not match its tables")

    def _require_names(self) -> None:
        if self.unit in BLOCK_UNITS:
            raise Invalid(
                f"{self.uri} has {self.unit}, which are read in blocks: "
                "use orlop.corpus.load() or orlop.torch.Samples"
            )

    def _parse(self, length: int) -> None:
        at = START.size + length
        header = json.loads(self._map[START.size : at])
        self.unit: str = header["unit"]
        self._has_blocks = self.unit in BLOCK_UNITS
        self._method: int = header.get("method", 1)
        if self._method not in BLOCK_FORMATS:
            raise ValueError(f"its method {self._method} requires a newer version of orlop")
        self._told: dict[str, Any] = header.get("table", {})
        self._tokenizer: int | None = header.get("tokenizer")
        self._tokenizer_version: str | None = header.get("tokenizer_version")
        self._dot: str | None = header.get("dot")
        self._moved: dict[str, str] = header.get("moved", {})
        self._identity: int = header.get("identity", self.digest)  # of the samples, whatever their signatures and floats
        self._signatures = memoryview(self._map)[at : at + 8 * header.get("signatures", 0)].cast("Q")
        at += self._signatures.nbytes
        self._history_text = memoryview(self._map)[at : at + header.get("history", 0)]
        at += len(self._history_text)
        if "pins" in header:
            self._pins = Pins(header["pins"], memoryview(self._map)[at:])
            at += self._pins.size
        place = Bucket(header["bucket"], **self._home._options)
        self.bucket = self._frozen_in = Rooted(place, str(header["root"])) if "root" in header else place
        if self.unit in BLOCK_UNITS:
            self._parse_blocks(header, at)
            return
        self._samples, files = int(header["samples"]), int(header["files"])
        self._prefix, self._shards = str(header["prefix"]), list(header["shards"])
        grouped = self.unit != "objects"
        columns: list[Any] = []
        for code, n in (
            ("Q", files + 1),
            ("Q", files),
            ("I", self._samples + 1 if grouped else 0),
            ("I", self._samples if grouped else 0),
        ):
            end = at + n * struct.calcsize(code)
            if not at <= end <= len(self._map):
                raise ValueError("its tables are longer than the file")
            columns.append(memoryview(self._map)[at:end].cast(code))  # type: ignore[call-overload]
            at = end
        self._starts, self.checksums, self._first_files, self._shard_of = columns
        self._names_at = at
        listed = self._first_files[-1] if grouped else self._samples
        if self.unit not in UNITS or listed != files or at + self._starts[-1] != len(self._map):
            raise ValueError("its header does not match its tables")

    def _history(self) -> History:
        """It is parsed only for a split or a successor, since it can have every sample."""
        return dict(json.loads(bytes(self._history_text) or b"{}"))

    def _pages(self, numbers: range) -> Iterator[range]:
        """Divides a pass over a table. The mapped file is released after each page, so that it never becomes resident as a whole."""
        for at in range(0, len(numbers), _PAGE):
            yield numbers[at : at + _PAGE]
            self._map.madvise(mmap.MADV_DONTNEED)

    def __getstate__(self) -> tuple[Bucket, str, int, str | Rooted, bool]:
        place = self.bucket if isinstance(self.bucket, Rooted) else self.bucket.uri
        return self._home, self._name, self.digest, place, self._accepts_fingerprints

    def __setstate__(self, state: tuple[Bucket, str, int, str | Rooted, bool]) -> None:
        self._open(*state)

    def __repr__(self) -> str:
        return f"<orlop.Frozen {self.uri}: {len(self)} {self.unit}>"

    def __len__(self) -> int:
        return self._samples

    def __getitem__(self, i: Any) -> Any:
        if isinstance(i, slice):
            return [self[k] for k in range(len(self))[i]]
        i = range(len(self))[i]
        name = self.file(i, self.files(i)[0])
        return (name[0], shards.split(name[1], self._dot)[0]) if self.unit == "samples" else name

    def files(self, i: int) -> range:
        """The numbers of sample i's files, which also index `checksums`."""
        if self.unit == "objects":
            return range(i, i + 1)
        self._require_names()
        return range(self._first_files[i], self._first_files[i + 1])

    def file(self, i: int, number: int) -> Any:
        """The object, or (shard, member), of one of those numbers."""
        at, starts = self._names_at, self._starts
        name = self._map[at + starts[number] : at + starts[number + 1]].decode(
            "utf-8", "surrogateescape"
        )
        if self.unit == "objects":
            return self._prefix + name
        return self._shards[self._shard_of[i]], name
