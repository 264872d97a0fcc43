"""Warns of rate limits, and ends the waits of threads whose results nobody needs any more.

Ctrl-C reaches only the main thread. A thread that waits for a rate limit would otherwise keep the program from ending.
"""

from __future__ import annotations

import threading
from collections.abc import Callable

from .. import _core
from ..errors import Error

_warned: dict[str, object] = {}  # by message
_thread = threading.local()  # `conditions` has functions that say when this thread stops waiting


def conditions() -> tuple[Callable[[], bool], ...]:
    return getattr(_thread, "conditions", ())


def stop_waiting_if(*conditions: Callable[[], bool]) -> None:
    """From now on, a call of this thread raises Error instead of waiting for a rate limit, once a condition is true."""
    _thread.conditions = conditions


def _waiting(message: str) -> None:
    if any(condition() for condition in conditions()):
        raise Error(f"cancelled while waiting for a rate limit: {message}")
    if _warned.setdefault(message, first := object()) is first:
        from ._printable import log  # which is slow to import

        log.warning("a rate limit slows this program down (%s): `orlop quota ls` shows the limits", message)


def install() -> None:
    """Has the C extension report each wait for a rate limit."""
    _core.set_on_limit(_waiting)
