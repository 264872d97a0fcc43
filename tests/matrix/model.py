"""What a bucket must hold, as plain values. This file sends no request.

The history of a key is a tuple of versions, oldest first. A write that ends in 503 may or may not
have happened, so the model keeps a set of possible histories for each key. A response that fits
none of them is a violation."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterable

OK = 200  # stands for every 2xx
UNAVAILABLE = 503  # also stands for a connection that failed
EXPIRED = "expired"  # the tag value that the lifecycle rule selects
DEFAULT_RETENTION = "default"


@dataclasses.dataclass(frozen=True)
class Version:
    data: bytes | None  # None: a delete marker
    metadata: str | None = None
    tag: str | None = None
    public: bool = False
    encrypted: bool = False
    retention: str | None = None  # DEFAULT_RETENTION, or a year
    hold: bool = False
    id: str | None = None  # None until a response or a listing tells it
    before_event: bool = True


History = tuple[Version, ...]
Outcome = tuple[int, History]
Effect = Callable[[History], Iterable[Outcome]]  # every correct result of a request


def current(history: History) -> Version | None:
    return history[-1] if history and history[-1].data is not None else None


def find(history: History, version_id: str) -> Version | None:
    return next((v for v in history if v.id == version_id), None)


def with_current(history: History, **changes: object) -> History:
    return (*history[:-1], dataclasses.replace(history[-1], **changes))


def describe(history: History) -> str:
    def one(v: Version) -> str:
        return "marker" if v.data is None else f"{len(v.data)} bytes"
    return "[" + ", ".join(map(one, history)) + "]"


class Key:
    """One object name and the histories that it may have."""

    def __init__(self, name: str):
        self.name = name
        self.possible: set[History] = {()}
        self.log: list[str] = []  # requests and their statuses, for the report
        self.home: str | None = None  # the mountpath that stored it before the event
        self.listed_only = False  # no operation uses it, so only lists are compared
        self.may_be_corrupt = False  # its only copy may be damaged, so reads may fail
        self.written = False  # since the last comparison
        self.failed = False  # one violation has been reported; further ones would follow from it

    def record(self, effect: Effect, status: int, version_id: str | None = None) -> bool:
        """Applies the response to a write. False if no possible history explains it."""
        self.written = True
        outcomes = [outcome for history in self.possible for outcome in effect(history)]
        if status == UNAVAILABLE:
            self.possible |= {history for _, history in outcomes}
            return True
        fitting = {history for expected, history in outcomes if expected == status}
        if version_id:
            fitting = {with_current(h, id=version_id) if h and h[-1].id is None else h
                       for h in fitting}
        if fitting:
            self.possible = fitting
        return bool(fitting)

    def may_lose_old_versions(self) -> None:
        """The only copy of what was written before the event has been declared lost."""
        self.possible |= {tuple(v for v in h if not v.before_event) for h in self.possible}


class Rules:
    """How a bucket's settings turn a write or a delete into a new history."""

    def __init__(self) -> None:
        self.versioned = False
        self.locked = False
        self.before_event = True

    def write(self, history: History, version: Version) -> History:
        retention = DEFAULT_RETENTION if self.locked and version.data is not None else None
        version = dataclasses.replace(version, id=None if self.versioned else "null", hold=False,
                                      retention=retention, before_event=self.before_event)
        return (*history, version) if self.versioned else (version,)

    def carry(self, history: History, version: Version) -> History:
        """A native copy or rename. Unlike an S3 copy, it keeps the source's locks."""
        return with_current(self.write(history, version), retention=version.retention,
                            hold=version.hold)

    def delete(self, history: History) -> History:
        return self.write(history, Version(None)) if self.versioned else ()

    @staticmethod
    def delete_version(history: History, version_id: str) -> Outcome:
        version = find(history, version_id)
        if version and (version.retention or version.hold):
            return 403, history
        return OK, tuple(v for v in history if v.id != version_id)

    def expire(self, history: History) -> History:
        version = current(history)
        return self.delete(history) if version and version.tag == EXPIRED else history
