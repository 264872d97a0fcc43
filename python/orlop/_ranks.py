"""Ranks compare their data sets and epochs through the key-value store of torch.distributed.

No rank waits for another, so a rank may read by itself. Each publishes what it reads, and compares that with what its two
neighbours have published.
"""

from __future__ import annotations

import json
import logging
import os
import traceback
import warnings
from collections import Counter
from datetime import timedelta
from typing import Any

import torch.distributed as dist
from torch.utils.data import get_worker_info

from . import _core
from ._frameworks import distributed_ranks

_made: Counter[int] = Counter()


def _store() -> Any:
    store: Any = dist.distributed_c10d._get_default_store() if distributed_ranks() else None
    while hasattr(store, "underlying_store"):
        store = store.underlying_store
    return store


def _address() -> tuple[str, int] | None:
    store = _store()
    return (store.host, store.port) if hasattr(store, "port") else None


class Peers:
    """The data sets that the same lines of the program have made on the other ranks."""

    def __init__(self) -> None:
        lines = [(frame.f_code.co_name, line) for frame, line in traceback.walk_stack(None)]
        place = _core.xxh64(repr(lines).encode())
        _made[place] += 1
        self._key = f"orlop/{os.environ.get('TORCHELASTIC_RESTART_COUNT', 0)}/{place:x}/{_made[place]}"
        self._address: tuple[str, int] | None = None

    def __getstate__(self) -> dict[str, Any]:
        return {"_key": self._key, "_address": _address()}

    def _exchange(self, rank: int, world: int, mine: str) -> dict[int, Any]:
        store = _store()
        if get_worker_info() is not None:  # it must not use the connection of its rank
            address = _address() or self._address
            store = address and dist.TCPStore(*address, timeout=timedelta(seconds=5), wait_for_workers=False)
        if store is None:
            return {}
        store.set(f"{self._key}/{rank}", mine)
        keys = {other: f"{self._key}/{other}" for other in ((rank - 1) % world, (rank + 1) % world)}
        return {other: json.loads(store.get(key)) for other, key in keys.items() if store.check([key])}

    def compare(self, rank: int, world: int, mine: dict[str, Any], is_in_step: bool) -> None:
        """`is_in_step`: the pass is so far along that ranks which train together must all have begun it."""
        try:
            others = self._exchange(rank, world, json.dumps(mine))
        except RuntimeError as e:  # the rank that has the store may have finished
            logging.getLogger("orlop").warning("cannot compare the data set with other ranks: %s", e)
            return
        for other, theirs in others.items():
            if theirs["data"] != mine["data"]:
                raise ValueError(
                    f"rank {rank} reads {mine['data']}, but rank {other} reads {theirs['data']}: give all ranks "
                    "the same frozen data set and arguments, or pass rank=0, world=1 if each has its own data"
                )
            if theirs["position"] != mine["position"] and (is_in_step or theirs["pass"] == mine["pass"]):
                warnings.warn(
                    f"Samples repeats and omits samples if these ranks train together: rank {rank} began at "
                    f"{mine['position']}, and rank {other} at {theirs['position']}. Use the same seed and "
                    "num_workers, and call set_epoch() and load_state_dict() on every rank",
                    stacklevel=2,
                )
