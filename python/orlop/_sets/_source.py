"""Where the samples of a data set come from: a listing, given names, or a frozen data set."""

from __future__ import annotations

import mmap
import re
import tarfile
import tempfile
from array import array
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing, suppress
from functools import cached_property, lru_cache
from itertools import islice
from typing import Any, NamedTuple

from .. import _core, shards
from .._client import _markers
from .._client._login import warn_of_expiry
from .._client._printable import log
from .._tables import _aliases
from ..bucket import AHEAD_BYTES, Bucket, Name, _by_position, _raw, locate
from ..errors import Changed, Error, Invalid, NotFound
from . import _versions
from ._listing import listing
from ._pins import TextName, object_of, text_of
from ._sample_list import SampleList

_WINDOW = 16_384  # samples whose names are looked up at a time
_LONGEST_NAME, _LONGEST_MEMBER = 1024, 4096
_NO_NAME = re.compile(r"[\0-\x1f\x7f]|/\.\.?/|^/~/")  # within "/NAME/", as src/meta/name.c has it


class Bad(NamedTuple):
    """Stands for a sample that cannot be read, through no fault of the cluster."""

    name: Name | TextName
    error: Exception


class Row(dict[str, Any]):
    """A row of a manifest, with the data of its objects. `name` is that of the first object, for messages."""

    __slots__ = ("name",)
    name: Any


class _AliasedRow(_aliases.Aliased, Row):
    pass


def aliased_row(row: _aliases.Aliased) -> dict[str, Any]:
    return _aliases.with_aliases(row.aliases, row, _AliasedRow)


class _OldVersion(bytearray):
    name: TextName
    position: int


def copy_out(sample: Any) -> Any:
    """The default of `decode`: bytes, or for a WebDataset sample a dict with bytes. Rows and tokens are unchanged."""
    if isinstance(sample, Row):
        return _aliases.like(sample, dict(sample))
    if isinstance(sample, dict) and "__key__" in sample:
        return {k: copy_out(v) for k, v in sample.items()}
    return bytes(sample) if isinstance(sample, (_core.Sample, bytearray, memoryview)) else sample


def name_of(sample: Any) -> Any:
    """For messages. A row, line or window has no name, so its beginning is shown."""
    if isinstance(sample, dict) and "__key__" in sample:
        return sample.get("__url__"), sample["__key__"]
    return sample.name if hasattr(sample, "name") else f"{sample!r:.100}"


def _is_range(name: Any) -> bool:
    return type(name) is tuple and len(name) == 3 and type(name[1]) is type(name[2]) is int


def _beyond_the_end(bucket: Bucket, names: list[Any]) -> dict[Any, Invalid]:
    """The error for each range that its object is too short for."""
    ranges, sizes = list(filter(_is_range, names)), {}
    for file in {name[0] for name in ranges}:
        with suppress(NotFound):
            sizes[file] = bucket.info(file).size
    beyond = (name for name in ranges if name[0] in sizes and name[1] + name[2] > sizes[name[0]])
    return {name: Invalid(f"{bucket.uri}/{text_of(name)} is beyond the end of the object, which has {sizes[name[0]]} bytes") for name in beyond}


def _is_name(name: Any) -> bool:
    if _is_range(name):
        return name[1] >= 0 and name[2] > 0 and _is_name(name[0])
    if isinstance(name, tuple):
        member = name[1] if len(name) == 2 else ""
        if member is None or not isinstance(member, (str, bytes)):
            return member is None and _is_name(name[0])
        member = _raw(member)
        is_member = 0 < len(member) <= _LONGEST_MEMBER and b"\0" not in member and b".." not in member.split(b"/")
        return is_member and _is_name(name[0])
    if not isinstance(name, (str, bytes)):
        return False
    return 0 < len(raw := _raw(name)) <= _LONGEST_NAME and raw != b"/" and not _NO_NAME.search(f"/{raw.decode('latin-1')}/")


def _impossible(names: list[Any]) -> set[int]:
    """The places of names that no object can have. One of them would fail the request for all."""
    with suppress(TypeError):  # Most lists pass as a whole.
        text = "/".join(["", *names, ""])
        is_plain = text.isprintable() and "/." not in text and "/~" not in text and "//" not in text
        if is_plain and max(map(len, names)) <= _LONGEST_NAME // 4:
            return set()
    return {i for i, name in enumerate(names) if not _is_name(name)}


class Source:
    unmarked: Sequence[int] | None = None  # if the given names have folder markers: the indexes of the others

    def __init__(
        self, where: str | Bucket | SampleList, names: Sequence[Name] | None, options: dict[str, Any]
    ) -> None:
        if not isinstance(where, (str, Bucket, SampleList)):
            raise TypeError(f"expected a URI, a Bucket or a Frozen, not {where!r:.100}")
        if isinstance(names, (set, frozenset)):
            raise TypeError("`names` is a set, whose order differs between processes: pass sorted(names)")
        if isinstance(where, SampleList):
            where = where._with_options(options) if options else where
        else:
            self.bucket, prefix = locate(where, options)
        if isinstance(where, SampleList):
            if names is not None:
                raise ValueError(f"{where.uri} is a list of samples: leave out `names`")
            self.bucket, names = where.bucket, where
        elif names is None:
            names = [e.name for e in listing(self.bucket, prefix)]
        elif len(names := _by_position(names)) == 0:
            raise NotFound(f"the data set in {self.bucket.uri} has no samples: `names` is empty")
        else:
            self._learn_endpoints()
            if not isinstance(names, SampleList) and (markers := _markers.find(self.bucket, names)):
                self.unmarked = array("I", (i for i in range(len(names)) if i not in markers))
                if not self.unmarked:
                    raise NotFound(f"the data set in {self.bucket.uri} has no samples: `names` has only folders")
        warn_of_expiry(self.bucket)
        self.names: Sequence[Name] = names
        self.has_blocks = isinstance(names, SampleList) and names._has_blocks

    @classmethod
    def of(cls, bucket: Bucket, names: list[Any]) -> Source:
        """Without the requests that check a program's list."""
        source = cls.__new__(cls)
        source.bucket, source.names, source.has_blocks = bucket, names, False
        return source

    def _learn_endpoints(self) -> None:
        """Workers come and go. Only what this process knows of the cluster reaches those of later epochs."""
        with suppress(Error):
            options = {**self.bucket._options, "patience": 0, "timeout": 2}
            Bucket(self.bucket._core.uri, **options)._core.fetch("/v1/health", "")

    def warn_of_markers(self) -> None:
        """For data sets whose indexes are those of `names`. Dropping a name would shift labels and splits."""
        if self.unmarked:
            log.warning(
                "`names` has %d folder markers, which are read as empty samples so that indexes keep their meaning: "
                'remove the names that end in "/", or give the folder instead of `names`',
                len(self.names) - len(self.unmarked),
            )

    def check_options(self, etl: str | None, verify: bool) -> None:
        if etl and verify and isinstance(self.names, SampleList):
            raise ValueError(
                "transformed samples cannot be compared with a frozen data set's checksums: "
                "pass verify=False to read the objects as they are now"
            )

    @cached_property
    def digest(self) -> int:
        """Tells data sets apart; fits a signed 64-bit integer."""
        if isinstance(self.names, SampleList):
            return int(self.names._identity >> 1)
        digest, names = 0, iter(self.names)
        while chunk := list(islice(names, _WINDOW)):
            digest = _core.xxh64(b"%d\0" % digest + b"\0".join(map(_encode, chunk)))
        return digest >> 1

    def _files(self, indexes: Sequence[int]) -> tuple[list[Name], Sequence[int]]:
        """What to request for these samples, and the sample of each."""
        names = self.names
        if not isinstance(names, SampleList):
            return [names[i] for i in indexes], indexes
        if names.unit == "objects":
            return [names.file(i, i) for i in indexes], indexes
        pairs = [(i, number) for i in indexes for number in names.files(i)]
        return [names.file(*pair) for pair in pairs], [i for i, _ in pairs]

    def get(
        self, indexes: Iterable[int], etl: str | None, etl_args: str | None, verify: bool
    ) -> list[Any]:
        """These samples, by one request."""
        every = range(len(self.names))
        wanted = [every[i] for i in indexes]
        frozen = isinstance(self.names, SampleList)
        files = self._files(wanted)[0]
        got = self.bucket.get_many(files, missing_ok=frozen, etl=etl, etl_args=etl_args)
        if not frozen:
            return got
        samples = list(self._checked(wanted, iter(got), etl, etl_args, verify))
        for sample in samples:
            if isinstance(sample, Bad):
                raise sample.error
        return samples

    def read(
        self, indexes: Iterator[int], *, verify: bool, skip_bad: bool, **how: Any
    ) -> Iterator[Any]:
        """These samples in this order, read ahead; a Bad for each that cannot be read. `how` is for epoch()."""
        checked = skip_bad or isinstance(self.names, SampleList)
        core, how = self.bucket._core, {"ahead_bytes": AHEAD_BYTES, **how}
        while window := list(islice(indexes, _WINDOW)):
            files, positions = self._files(window)
            if skip_bad and not isinstance(self.names, SampleList) and (impossible := _impossible(files)):
                others = (i for at, i in enumerate(window) if at not in impossible)
                samples = self.read(others, verify=verify, skip_bad=True, **how)
                for at, name in enumerate(files):
                    yield Bad(name, Invalid(f"{name!r:.100} is not a valid object name")) if at in impossible else next(samples)
                continue
            epoch = core.epoch(
                files,
                shuffle=False,
                positions=array("I", positions).tobytes(),
                missing_ok=checked,
                **how,
            )
            with closing(epoch):
                if skip_bad and any(map(_is_range, files)):
                    yield from self._ranges(window, self._checked(window, epoch, how["etl"], how["etl_args"], verify), how)
                elif checked:
                    yield from self._checked(window, epoch, how["etl"], how["etl_args"], verify)
                else:
                    yield from epoch

    def _ranges(self, window: list[int], samples: Iterator[Any], how: dict[str, Any]) -> Iterator[Any]:
        """A range beyond the end of its object fails a whole batch. The sizes then show which of the remaining samples are bad."""
        rest, names = iter(window), self.names
        try:
            for sample in samples:
                next(rest)
                yield sample
            return
        except Invalid as e:
            left = list(rest)
            if e.status != 416 or not (beyond := _beyond_the_end(self.bucket, [names[i] for i in left])):
                raise
        others = self.read((i for i in left if names[i] not in beyond), verify=True, skip_bad=True, **how)
        for i in left:
            yield Bad(names[i], beyond[names[i]]) if names[i] in beyond else next(others)

    def _checked(
        self,
        indexes: Iterable[int],
        got: Iterator[Any],
        etl: str | None,
        etl_args: str | None,
        verify: bool,
    ) -> Iterator[Any]:
        def again(name: Name, i: int) -> Any:
            """A batch does not say why a sample is missing: its node may just be down."""
            how: dict[str, Any] = {"etl": etl, "etl_args": etl_args}
            core, position = self.bucket._core, array("I", [i]).tobytes()
            with closing(core.epoch([name], positions=position, **how)) as one:
                return next(one)

        def or_bad(i: int, read: Callable[..., Any], *args: Any) -> Any:
            try:
                return read(*args)
            except (Changed, Invalid, NotFound) as e:
                return Bad(names[i], e)

        names = self.names
        if isinstance(names, SampleList):
            return (or_bad(i, self._as_frozen, names, i, list(zip(names.files(i), got)), again, verify) for i in indexes)
        return (or_bad(i, again, names[i], i) if sample is None else sample for i, sample in zip(indexes, got, strict=True))

    def _as_frozen(
        self,
        frozen: SampleList,
        i: int,
        contents: list[tuple[int, Any]],
        again: Callable[[Name, int], Any],
        verify: bool,
    ) -> Any:
        files = []
        for number, content in contents:
            if content is None:
                try:
                    content = again(frozen.file(i, number), i)
                except (Invalid, NotFound):
                    if not verify:
                        raise
            if verify and (content is None or _core.xxh64(content) != frozen.checksums[number]):
                content = old_version(self.bucket, frozen.file(i, number), frozen.checksums[number], frozen)
                content.position = i
            files.append(content)
        if frozen.unit != "samples":
            return files[0]
        shard, key = frozen[i]
        members = {shards.split(f.name[1], frozen._dot)[1].lower(): f for f in files}
        return {"__key__": key, "__url__": f"{self.bucket.uri}/{shard}", **members}


def old_version(bucket: Bucket, name: TextName, checksum: int, frozen: SampleList) -> _OldVersion:
    """Looks for the frozen checksum among the object's versions, which only the S3 API serves."""
    uri = f"{bucket.uri}/{text_of(name)}"
    for version in _versions.of(bucket, object_of(name), f"{uri} was changed or deleted after {frozen.uri} was frozen"):
        data = part_of(version, name)
        if data is not None and _core.xxh64(data) == checksum:
            old = _OldVersion(data)
            old.name = name
            return old
    raise Changed(
        f"{uri} was changed or deleted after {frozen.uri} was frozen, "
        "and the bucket has no readable version with the frozen checksum"
    )


Data = _core.Sample | bytearray


def read_ahead(bucket: Bucket, names: Sequence[Name | TextName]) -> Iterator[Data | Bad]:
    """The objects as they are now."""
    return Source.of(bucket, list(names)).read(iter(range(len(names))), verify=True, skip_bad=True, etl=None, etl_args=None)


def as_frozen(bucket: Bucket, name: TextName, data: Data | Bad, checksum: int, frozen: SampleList) -> Data | Bad:
    """`data` itself if it has the frozen checksum, otherwise the version that has it, or a Bad."""
    if not isinstance(data, Bad) and _core.xxh64(data) == checksum:
        return data
    try:
        return old_version(bucket, name, checksum, frozen)
    except (Changed, Invalid, NotFound) as e:
        return Bad(name, e)


def part_of(version: _versions.Stored, name: TextName) -> bytes | bytearray | memoryview | None:
    """The data, member or range that a name refers to in one version. None if the version lacks the member."""
    if isinstance(name, str):
        return version.fetch()
    return _old_member(version, name[1]) if len(name) == 2 else version.read(name[1], name[1] + name[2])


def _old_member(version: _versions.Stored, name: str) -> memoryview | None:
    """As in archive_index_find(), a leading "./" or "/" need not match."""
    members, bare = _old_members(version), re.sub(r"^\.?/", "", name)
    return next((members[each] for each in (name, bare, f"./{bare}", f"/{bare}") if each in members), None)


@lru_cache(maxsize=32)
def _old_members(version: _versions.Stored) -> dict[str, Any]:
    """Nodes serve members only of a shard's current version, so an older one is kept in a temporary file."""
    with tempfile.TemporaryFile() as file:
        if file.write(version.fetch()) == 0:
            return {}
        file.flush()
        try:
            return dict(shards.members(mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)))
        except tarfile.ReadError:
            return {}


def _encode(name: Name) -> bytes:
    if not isinstance(name, (str, bytes, tuple)):
        raise Invalid(f"`names` has {name!r:.80}, which is neither an object's name nor a tuple of a shard and a member")
    if isinstance(name, tuple):
        return b"\1".join(_raw(part) for part in name if part is not None)
    return _raw(name)
