"""Ranks compare their data sets and epochs through the key-value store of torch.distributed.

No rank waits for another, so a rank may read by itself. Each publishes what it reads, and compares that with what its two
neighbours have published. Data sets are matched by their samples, so a rank may have additional ones.
"""

from __future__ import annotations

import json
import os
import warnings
from collections import Counter
from datetime import timedelta
from typing import Any

import torch.distributed as dist
from torch.utils.data import get_worker_info

from .._client._printable import log
from ._frameworks import distributed_ranks

_made: Counter[str] = Counter()  # this rank's data sets, by their descriptions
_RECENT = 64  # how many of the descriptions a rank publishes


def _store() -> Any:
    store: Any = dist.distributed_c10d._get_default_store() if distributed_ranks() else None
    while hasattr(store, "underlying_store"):
        store = store.underlying_store
    return store


def _address() -> tuple[str, int] | None:
    store = _store()
    return (store.host, store.port) if hasattr(store, "port") else None


class Peers:
    """The data sets with the same description on the other ranks."""

    def __init__(self, description: str) -> None:
        _made[description] = self._number = _made.pop(description, 0) + 1
        self._address: tuple[str, int] | None = None
        self._made: Counter[str] = Counter()  # of the rank, in a spawned worker

    def __getstate__(self) -> dict[str, Any]:
        return {"_number": self._number, "_address": _address(), "_made": _made}

    def _exchange(self, rank: int, world: int, mine: dict[str, Any]) -> dict[int, Any]:
        """Each neighbour's latest pass over this data set, or else over any."""
        store = _store()
        if get_worker_info() is not None:  # it must not use the connection of its rank
            address = _address() or self._address
            store = address and dist.TCPStore(*address, timeout=timedelta(seconds=5), wait_for_workers=False)
        if store is None:
            return {}
        job = f"orlop/{os.environ.get('TORCHELASTIC_RESTART_COUNT', 0)}"
        keys, found = (f"{job}/{mine['data']}/{self._number}", f"{job}/{mine['data']}", job), {}
        for key in keys:
            store.set(f"{key}/{rank}", json.dumps(mine))
        for other in {(rank - 1) % world, (rank + 1) % world}:
            if best := next((key for key in keys if store.check([f"{key}/{other}"])), None):
                found[other] = json.loads(store.get(f"{best}/{other}"))
        return found

    def compare(self, rank: int, world: int, mine: dict[str, Any], is_in_step: bool) -> None:
        """`is_in_step`: the pass is so far along that ranks which train together must all have begun it."""
        made, data = self._made | _made, mine["data"]
        mine = {**mine, "made": [*list(made)[-_RECENT:], data], "number": [self._number, made[data]]}
        try:
            others = self._exchange(rank, world, mine)
        except RuntimeError as e:  # the rank that has the store may have finished
            log.warning("cannot compare the data set with other ranks: %s", e)
            return
        for other, theirs in others.items():
            if theirs["data"] == data:
                is_same_pass = theirs["number"] == mine["number"] and (is_in_step or theirs["pass"] == mine["pass"])
                if is_same_pass and theirs["position"] != mine["position"]:
                    warnings.warn(
                        f"Samples repeats and omits samples if these ranks train together: rank {rank} began at "
                        f"{mine['position']}, and rank {other} at {theirs['position']}. Use the same seed and "
                        "num_workers, and call set_epoch() and load_state_dict() on every rank",
                        stacklevel=2,
                    )
            elif data not in theirs["made"] and (unknown := [d for d in theirs["made"] if d not in made]):
                message = (
                    f"Samples differs among the ranks: rank {rank} reads {data}, but rank {other} has "
                    f"{unknown[-1]}. Give all ranks the same frozen data set and arguments, or pass rank=0, "
                    "world=1 if a rank has its own data"
                )
                if is_in_step:
                    raise ValueError(message)
                warnings.warn(message, stacklevel=2)  # the other rank may still make this data set
