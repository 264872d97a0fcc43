"""Folder markers in a list of names that a program gives. They are empty objects whose names end in "/".

The list itself is never changed, because saved positions and `sample.position` are indexes into it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any

from .. import _core
from ..errors import NotFound

if TYPE_CHECKING:
    from ..bucket import Bucket


def is_folder(name: object) -> bool:
    return name.endswith("/") if isinstance(name, str) else isinstance(name, bytes) and name.endswith(b"/")


def find(bucket: Bucket, names: Iterable[Any]) -> set[int]:
    def is_empty(name: str) -> bool:
        try:
            return bucket.info(name).size == 0
        except NotFound:  # The folder was removed after the listing.
            return True

    return {i for i, name in enumerate(names) if is_folder(name) and is_empty(name)}


class Skipping(Iterator[Any]):
    """An Epoch that does not yield its markers. They still count in its position."""

    def __init__(self, epoch: _core.Epoch) -> None:
        self._epoch, self.close = epoch, epoch.close

    @property
    def position(self) -> int:
        return self._epoch.position

    def __next__(self) -> Any:
        return next(s for s in self._epoch if s is None or len(s) or not is_folder(s.name))
