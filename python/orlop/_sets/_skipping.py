"""What `skip_bad` may leave out, and the count of what it has left out."""

from __future__ import annotations

import errno
import socket
import ssl
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from .._client._printable import log
from ..errors import Changed, Error, Invalid, NotFound
from ._source import Bad

if TYPE_CHECKING:  # That module imports PyTorch, which corpora do not require.
    from .._loader._position import Position, State

_FEWEST_JUDGED = 1000  # so that a few bad samples at the start do not exceed the share
_LONGEST_CHAIN = 20
_NOT_OF_A_SAMPLE = (
    *(ConnectionError, TimeoutError, PermissionError, socket.gaierror, ssl.SSLError),
    *(MemoryError, ImportError, NameError),
)
_MACHINE_ERRNOS = {
    *(errno.EAGAIN, errno.EDQUOT, errno.EHOSTDOWN, errno.EHOSTUNREACH, errno.EIO, errno.EMFILE, errno.ENETDOWN),
    *(errno.ENETUNREACH, errno.ENFILE, errno.ENOMEM, errno.ENOSPC, errno.ENOTCONN, errno.ESTALE),
}


def _http_status(error: BaseException) -> Any:
    """As botocore, requests, httpx, urllib and aiohttp report it."""
    response = getattr(error, "response", None)
    if isinstance(response, dict):
        return response.get("ResponseMetadata", {}).get("HTTPStatusCode")
    return getattr(response, "status_code", None) or getattr(error, "status", None)


def is_of_the_sample(error: BaseException) -> bool:
    """False if the error, or one that led to it, comes from a server, the network, the credentials or the machine."""
    for _ in range(_LONGEST_CHAIN):
        if isinstance(error, Error):
            return isinstance(error, (Changed, Invalid, NotFound))
        if isinstance(error, _NOT_OF_A_SAMPLE) or (isinstance(error, OSError) and error.errno in _MACHINE_ERRNOS):
            return False
        if isinstance(status := _http_status(error), int) and (status in (401, 403, 408, 429) or 500 <= status < 600):
            return False
        if (earlier := error.__cause__ or error.__context__) is None:
            break
        error = earlier
    return True


def totals(state: State) -> tuple[int, int]:
    """The samples that a rank's workers have skipped, and those that they have read."""
    counts = state.get("skipped", {}).get("workers", {}).values()
    return sum(bad for bad, _ in counts), sum(read for _, read in counts)


class Tally:
    """One worker's count in one pass. The share is that of the whole rank, which reads `samples` in this pass."""

    def __init__(
        self, position: Position, key: list[int], worker: int, samples: int, report: Any, share: float | None
    ) -> None:
        self._position, self._key, self._worker, self._share = position, key, str(worker), share
        self._fewest = min(_FEWEST_JUDGED, samples)
        self._report: Callable[..., object] = report if callable(report) else self._log
        self._bad = self.read = self.repeated = 0
        self._publish()

    @staticmethod
    def _log(name: Any, error: Exception) -> None:
        log.warning("skipped the sample %r: %s", name, error)

    def _publish(self) -> tuple[int, int]:
        with self._position.change() as state:
            if state.get("skipped", {}).get("pass") != self._key:
                state["skipped"] = {"pass": self._key, "workers": {}}
            state["skipped"]["workers"][self._worker] = self._bad, self.read
            return totals(state)

    def skip(self, sample: Bad) -> None:
        self._report(*sample)
        self._bad += 1
        bad, read = self._publish()
        if self._share is not None and bad > self._share * max(read, self._fewest):
            raise Error(
                f"{bad} of {read} samples were bad, which exceeds max_bad={self._share}; "
                f"the latest was {sample.name!r}: {sample.error}"
            ) from sample.error

    def finish(self) -> None:
        self._publish()
        if self._bad:
            repeats = f", and has repeated {self.repeated} good samples to keep its number of steps: to evaluate, pass exactly_once=True"
            log.warning(
                "skip_bad: worker %s has skipped %d of %d samples in this pass%s",
                self._worker, self._bad, self.read, repeats if self.repeated else "",
            )
