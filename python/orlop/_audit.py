"""Compares what advance() has counted with what the workers have delivered, when the position is saved.

Workers read ahead of the training loop, so the two numbers may differ by that much. A larger difference means that the
program counts in the wrong unit, or that a wrapper filters, packs or buffers samples.
"""

from __future__ import annotations

from ._cursors import Cursor
from ._frameworks import Loader
from ._position import State

_STEPS_AHEAD = 2  # that a framework or the program may fetch before it trains on them


def begin(state: State, cursor: Cursor, loader: Loader, workers: int, delivered: int) -> State | None:
    """The record of a new pass, in samples of all ranks. There is none if a wrapper divides them among the workers."""
    if workers > cursor.turns.workers:
        return None
    batch = cursor.share.world * cursor.share.batch * loader.batch_size
    earlier = state["audit"]
    return {
        "expected": delivered,
        "ahead": batch * (workers * loader.prefetch + _STEPS_AHEAD * max(loader.divides_among, 1)),
        "doubt": max(earlier["ahead"], earlier["doubt"]) if earlier else 0,  # an earlier loop may go on
        "reordered": workers > 1 and not loader.in_order,
    }


def problem(state: State, delivered: int) -> str | None:
    """Why a job would not resume exactly from this position."""
    if not (audit := state["audit"]):
        return None
    if audit["reordered"] and state["running"]:
        return (
            "Samples cannot resume exactly, because the output of several workers is regrouped or reordered: form "
            "batches either in Samples or in the DataLoader and keep in_order=True, or save a StatefulDataLoader's "
            "state instead of calling advance()"
        )
    if not state["counted"]:
        return None
    uncounted = delivered - audit["expected"]
    if uncounted > audit["ahead"] + audit["doubt"]:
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
