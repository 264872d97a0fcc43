"""A pool of threads that do not wait for rate limits once nobody needs their results."""

from __future__ import annotations

import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any

from . import _waiting


def _is_exiting() -> bool:
    """The interpreter sets this flag before it joins the threads of all pools."""
    return getattr(threading, "_SHUTTING_DOWN", False)


class Pool(ThreadPoolExecutor):
    """The threads of this pool stop waiting for rate limits if an exception leaves the `with` block, or if shutdown() cancels the futures."""

    def __init__(self, threads: int, thread_name_prefix: str = "") -> None:
        self._abandoned = threading.Event()
        conditions = *_waiting.conditions(), self._abandoned.is_set, _is_exiting
        super().__init__(threads, thread_name_prefix, partial(_waiting.stop_waiting_if, *conditions))

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        if cancel_futures:
            self._abandoned.set()
        super().shutdown(wait, cancel_futures=cancel_futures)

    def __exit__(self, kind: Any, *_: Any) -> None:
        self.shutdown(cancel_futures=kind is not None)
