"""Compares what advance() has counted with what the workers have delivered.

Workers read ahead of the training loop, so the two numbers may differ by that much. A larger difference means that the
program counts in the wrong unit, or that a wrapper filters, packs or buffers samples.
"""

from __future__ import annotations

from copy import deepcopy

from ._cursors import Cursor
from ._frameworks import Loader
from ._position import State

_STEPS_AHEAD = 2  # that a framework or the program may fetch before it trains on them


def _batch(cursor: Cursor, loader: Loader) -> int:
    return cursor.share.world * cursor.share.batch * loader.batch_size


def _ahead(cursor: Cursor, loader: Loader, workers: int) -> int:
    return _batch(cursor, loader) * (workers * loader.prefetch + _STEPS_AHEAD * max(loader.divides_among, 1))


def preview(cursor: Cursor, loader: Loader, workers: int, is_wrapped: bool) -> int:
    """The samples that may be read again without a warning, because programs look at a batch before they train.

    Prefetching is no excuse within a wrapper, whose whole epoch may be that short."""
    if is_wrapped and not loader.divides_among:
        return 0 if workers else _batch(cursor, loader)
    return _ahead(cursor, loader, workers)


def begin(state: State, cursor: Cursor, loader: Loader, workers: int, delivered: int) -> State | None:
    """The record of a new pass, in samples of all ranks. There is none if a wrapper divides them among the workers."""
    if workers > cursor.turns.workers:
        return None
    earlier = state["audit"]
    lockstep = {"calls": 0, "start": delivered, "batch": _batch(cursor, loader), "steps": loader.batch_size}
    return {
        "expected": delivered,
        "ahead": _ahead(cursor, loader, workers),
        "doubt": max(earlier["ahead"], earlier["doubt"]) if earlier else 0,  # an earlier loop may go on
        "reordered": workers > 1 and not loader.in_order,
        "lockstep": None if workers or loader.divides_among else lockstep,
    }


def lacks_progress(state: State, delivered: int) -> bool:
    """Whether a pass has gone beyond a look at its first batches without a call of advance()."""
    if not state["running"]:
        return False
    if audit := state["audit"]:
        return bool(delivered - audit["expected"] > audit["ahead"] + audit["doubt"])
    return state["preview"] is not None and delivered > state["preview"]


def correct_unit(state: State, steps: int, delivered: int) -> int:
    """The steps to count for advance(steps).

    Without workers nothing is prefetched. A loop that makes the same call after every batch has then trained on these
    batches, whatever its unit. The second call shows that, so it takes back the first call and counts both."""
    audit = state["audit"]
    if not audit or not (loop := audit["lockstep"]):
        return steps
    loop["calls"] += 1
    missing = loop["start"] + loop["calls"] * loop["batch"] - delivered
    is_last_batch = not state["running"] and 0 < missing < loop["batch"]
    if steps in (0, loop["steps"]) or steps != loop.setdefault("argument", steps) or (missing and not is_last_batch):
        audit["lockstep"] = None
        return steps
    if loop["calls"] == 1:
        loop["before"] = {key: deepcopy(state[key]) for key in ("epoch", "done", "deals", "gaps")}
        return steps
    if loop["calls"] == 2:
        state.update(loop["before"])
        audit["expected"] = loop["start"]
        return int(2 * loop["steps"])
    return int(loop["steps"])


def new_problem(state: State, delivered: int) -> str | None:
    """problem() after a step, once per pass. Until it saves, a loop may stay as far behind as in its first step."""
    audit = state["audit"]
    if not audit or audit["lockstep"] or audit.get("reported"):
        return None
    buffered = audit.setdefault("buffered", max(delivered - audit["expected"], 0))
    found = problem(state, delivered, buffered)
    audit["reported"] = found is not None
    return found


def problem(state: State, delivered: int, buffered: int = 0) -> str | None:
    """Why a job would not resume exactly from this position."""
    if not (audit := state["audit"]):
        return None
    if audit["reordered"] and state["running"]:
        return (
            "Samples cannot resume exactly, because the output of several workers is regrouped or reordered: form "
            "batches only in Samples or only in the DataLoader and keep in_order=True, or save a StatefulDataLoader's "
            "state instead of calling advance()"
        )
    if not state["counted"]:
        return None
    uncounted = delivered - audit["expected"]
    if uncounted > audit["ahead"] + audit["doubt"] + buffered:
        effect = f"{uncounted} samples fewer than were read, and a resumed job reads them again"
    elif uncounted < -audit["doubt"] and state["running"]:
        effect = f"{-uncounted} samples more than were read, and a resumed job omits them"
    else:
        return None
    return (
        f"Samples.advance() has counted {effect}. Give it the number of this rank's batches if Samples has a "
        "batch_size, otherwise of its samples. If a wrapper filters, packs or buffers samples, use orlop.corpus "
        "or torchdata's StatefulDataLoader"
    )
