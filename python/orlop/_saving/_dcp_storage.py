"""A writer and a reader for torch.distributed.checkpoint, with which an interrupted save cannot load as a mix of two.

PyTorch overwrites the data files under the old metadata. This writer deletes that metadata first. With
use_collectives=False, no rank waits for that and each has metadata of its own, so the ranks also record which save it is.
"""

from __future__ import annotations

import contextlib
import os
import re
import uuid
from collections import Counter
from typing import Any

import torch.distributed as dist
from torch.distributed.checkpoint import FsspecReader, FsspecWriter

from ..checkpoints import _MARKER
from ..errors import Changed

_SHARED_ID = "orlop-"
_saves: Counter[tuple[str, str]] = Counter()


def _shared_save_id(path: str) -> str:
    """An ID that is equal on all ranks, without waiting for them: that of the launch, and a count of its saves."""
    key = f"orlop/launch/{os.environ.get('TORCHELASTIC_RESTART_COUNT', 0)}"
    launch = dist.distributed_c10d._get_default_store().compare_set(key, "", uuid.uuid4().hex).decode()
    _saves[launch, path] += 1
    return f"{_SHARED_ID}{launch}-{_saves[launch, path]}"


class Writer(FsspecWriter):
    def prepare_global_plan(self, plans: list[Any]) -> list[Any]:
        """It runs before any data is written: on the coordinator, or without collectives on every rank."""
        files: Any = self.fs.fs  # type: ignore[attr-defined]
        stale = {_MARKER, ".metadata"}
        if getattr(self, "use_collectives", True):
            with contextlib.suppress(FileNotFoundError):
                present = {path.rpartition("/")[2] for path in files.ls(self.path, detail=False)}
                stale |= {name for name in present if re.fullmatch(r"__\d+\.metadata", name)}
        else:
            stale.add(f"__{self.rank}.metadata")
            if dist.is_initialized():
                self.save_id = _shared_save_id(str(self.path))
        for name in sorted(stale):
            if files.exists(path := os.path.join(self.path, name)):
                with contextlib.suppress(FileNotFoundError):  # another rank was faster
                    files.rm_file(path)
        return super().prepare_global_plan(plans)


class Reader(FsspecReader):
    def read_metadata(self, *args: Any, **kwargs: Any) -> Any:
        own: Any = super().read_metadata(*args, **kwargs)
        if rank := kwargs.get("rank"):
            try:
                first: Any = super().read_metadata(rank=0)
            except FileNotFoundError:  # Each rank has a folder of its own, or rank 0 fails by itself.
                return own
            ids = {str(metadata.storage_meta.save_id) for metadata in (own, first)}
            if len(ids) > 1 and any(each.startswith(_SHARED_ID) for each in ids):
                raise Changed(f"{self.path} has ranks 0 and {rank} of different saves, because one was interrupted: load another checkpoint")
        return own
