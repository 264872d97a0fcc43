"""Warns of rate limits, and ends the waits of threads whose results nobody needs any more.

Ctrl-C reaches only the main thread. A thread that waits for a rate limit would otherwise keep the program from ending.
"""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any

from .. import _core
from ..errors import Error

_warned: dict[str, object] = {}  # by message
_thread = threading.local()  # `conditions` has functions that say when this thread stops waiting


def _conditions() -> tuple[Callable[[], bool], ...]:
    return getattr(_thread, "conditions", ())


def stop_waiting_if(*conditions: Callable[[], bool]) -> None:
    """From now on, a call of this thread raises Error instead of waiting for a rate limit, once a condition is true."""
    _thread.conditions = conditions


def _is_exiting() -> bool:
    """The interpreter sets this flag before it joins the threads of all pools."""
    return getattr(threading, "_SHUTTING_DOWN", False)


def _waiting(message: str) -> None:
    if any(condition() for condition in _conditions()):
        raise Error(f"cancelled while waiting for a rate limit: {message}")
    if _warned.setdefault(message, first := object()) is first:
        logging.getLogger("orlop").warning("a rate limit slows this program down (%s): `orlop quota ls` shows the limits", message)


_core.set_on_limit(_waiting)


class Pool(ThreadPoolExecutor):
    """The threads of this pool stop waiting for rate limits if an exception leaves the `with` block, or if shutdown() cancels the futures."""

    def __init__(self, threads: int, thread_name_prefix: str = "") -> None:
        self._abandoned = threading.Event()
        conditions = *_conditions(), self._abandoned.is_set, _is_exiting
        super().__init__(threads, thread_name_prefix, partial(stop_waiting_if, *conditions))

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        if cancel_futures:
            self._abandoned.set()
        super().shutdown(wait, cancel_futures=cancel_futures)

    def __exit__(self, kind: Any, *_: Any) -> None:
        self.shutdown(cancel_futures=kind is not None)
