"""Fetches an object once if several rows of a manifest name it."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from heapq import heappop, heappush
from typing import Any

from .._sets._source import Bad
from ..bucket import Bucket

Read = Callable[[Bucket, list[Any]], Iterator[Any]]  # from names to their objects


def _next_uses(names: list[Any]) -> list[int | None]:
    """For each place, the next place with the same name."""
    uses, later = list[int | None](), dict[Any, int]()
    for at in reversed(range(len(names))):
        uses.append(later.get(names[at]))
        later[names[at]] = at
    return uses[::-1]


def _size(data: bytes | Bad) -> int:
    return 0 if isinstance(data, Bad) else len(data)


def read_once(read: Read, most_bytes: int, bucket: Bucket, names: list[Any]) -> Iterator[Any]:
    """The results of `read` for all names. Up to `most_bytes` are retained for later rows, and always the next row's object.

    Beyond that, the object that is needed last is dropped, and is fetched again when its row comes."""
    firsts, seen = read(bucket, list(dict.fromkeys(names))), set()
    retained, size = dict[int, bytes | Bad](), 0  # by the place of the next use
    latest = list[int]()  # a heap of those places, negated
    for at, (name, again) in enumerate(zip(names, _next_uses(names))):
        if at in retained:
            size -= _size(data := retained.pop(at))
        else:
            data = next(read(bucket, [name]) if name in seen else firsts)
            seen.add(name)
        if again is not None:
            data = retained[again] = data if isinstance(data, Bad) else bytes(data)  # A sample would retain its whole batch.
            size += _size(data)
            heappush(latest, -again)
            while size > most_bytes and -latest[0] > at + 1:
                size -= _size(retained.pop(-heappop(latest)))
        yield data
