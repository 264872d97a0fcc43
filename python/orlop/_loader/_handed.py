"""Counts the batches that a DataLoader has handed to the training loop.

Workers reach the end of an epoch several steps before the loop does, so only the DataLoader's iterator knows whether the
epoch is over. Each iterator gets a number when it starts its workers, and a pass records that number in the shared position.
"""

from __future__ import annotations

import itertools
import os
import weakref
from typing import Any, NamedTuple

from torch.utils.data import get_worker_info

from . import _frameworks

_KEPT = 256  # of the iterators that no longer exist


class Count(NamedTuple):
    batches: int
    drops_last: bool
    is_drained: bool  # No batch is in transit from a worker.


_numbers: weakref.WeakKeyDictionary[Any, int] = weakref.WeakKeyDictionary()
_final: dict[int, Count] = {}
_next = itertools.count(1)


def _count(fields: dict[str, Any]) -> Count:
    return Count(fields.get("_num_yielded", 0), fields.get("_drop_last", False), fields.get("_rcvd_idx", 0) >= fields.get("_send_idx", 0))


def _keep(number: int, fields: dict[str, Any]) -> None:
    """A program can save after `break`, which drops the iterator."""
    _final[number] = _count(fields)
    if len(_final) > _KEPT:
        del _final[next(iter(_final))]


def number() -> int | None:
    """Of the calling DataLoader's iterator. A forked worker inherits the call stack, and so gets the same number."""
    if (iterator := _frameworks.calling_iterator()) is None:
        return None
    if iterator not in _numbers and get_worker_info() is None:
        _numbers[iterator] = next(_next)
        weakref.finalize(iterator, _keep, _numbers[iterator], vars(iterator)).atexit = False
    return _numbers.get(iterator)


def count_of(wanted: int) -> Count | None:
    return next((_count(vars(iterator)) for iterator, own in _numbers.items() if own == wanted), None) or _final.get(wanted)


class Carrier:
    """Carries the number into workers that are spawned."""

    _number: int | None = None

    def __getstate__(self) -> dict[str, Any]:
        return {"_number": number()}

    def number(self) -> int | None:
        return (self._number if get_worker_info() else None) or number()


os.register_at_fork(before=number)
