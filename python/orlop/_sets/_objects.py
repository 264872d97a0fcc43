"""Finds the version of an object that a frozen data set needs, and reads it whole."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from itertools import islice

from .. import _core
from .._client._streams import PART, Version, streams
from ..bucket import Bucket
from ..errors import Changed, NotFound
from . import _versions
from ._pins import TextName
from ._source import Bad, part_of, read_ahead
from ._versions import Stored

Readable = Version | Stored  # the current version, or an earlier one
Check = Callable[[Readable], bool]  # whether a version has the frozen data

_PARTS_AT_ONCE = 16_384


def pieces(version: Readable) -> Iterator[bytes]:
    step = PART * streams() if isinstance(version, Version) else PART  # A Version reads its parts in parallel.
    return (version.read(at, at + step) for at in range(0, version.size, step))


def stated_checksum(version: Readable) -> int | None:
    """The XXH64 that the cluster has recorded for the data, if any."""
    info = getattr(version, "info", None)
    return int(info.checksum, 16) if info and info.checksum_type == "xxhash2" and len(info.checksum) == 16 else None


def checksum(version: Readable) -> int:
    stated = stated_checksum(version)
    return _core.xxh64_of_pieces(pieces(version)) if stated is None else stated


def has_parts(parts: Mapping[TextName, int], version: Readable) -> bool:
    """Whether the members or ranges of one object have these checksums. Their names are relative to the version's bucket."""
    if isinstance(version, Stored):
        return all((data := part_of(version, name)) is not None and _core.xxh64(data) == wanted for name, wanted in parts.items())
    names = iter(parts)
    while page := list(islice(names, _PARTS_AT_ONCE)):
        for name, sample in zip(page, read_ahead(version._bucket, page), strict=True):
            if isinstance(sample, Bad) or _core.xxh64(sample) != parts[name]:
                return False
    version._confirm()
    return True


def find(bucket: Bucket, name: str, check: Check, frozen_uri: str) -> Readable:
    """The first version that passes the check, beginning with the current one."""
    with suppress(Changed, NotFound):
        if check(current := Version(bucket, name)):
            return current
    change = f"{bucket.uri}/{name} was changed or deleted after {frozen_uri} was frozen"
    for version in _versions.of(bucket, name, change):
        if check(version):
            return version
    raise Changed(f"{change}, and the bucket has no readable version with the frozen data")
