"""A bucket under test: its client, its model, and the rules for retries and violations."""

from __future__ import annotations

import collections
import dataclasses
import random
import time
from collections.abc import Callable

from client import Client, Response
from kinds import FEATURES, Kind
from lib.orlop import PATIENCE
from model import OK, UNAVAILABLE, Effect, Key, Rules, describe

Send = Callable[[], Response]


@dataclasses.dataclass(frozen=True)
class Stage:
    """A state of the cluster in which the test reads and writes."""
    name: str
    missing: str | None = None  # kinds.NODE or DISK: buckets that do not survive it may answer 503
    stable: bool = False  # nothing is missing or moving, so a read settles an uncertain write
    lists: bool = True  # False: lists may answer 503 in every bucket
    full: bool = False  # a write that is no delete may get 507, and then has no effect
    sick: bool = False  # 500 is a violation, but is retried, so that the key is still checked
    brief: bool = False  # it ends by itself, so the writes come before the first comparison


@dataclasses.dataclass(frozen=True)
class Violation:
    stage: str
    kind: str
    what: str
    detail: str


class Bucket:
    def __init__(self, kind: Kind, ports: list[int], seed: str, sizes: tuple[int, ...]):
        self.kind, self.sizes = kind, sizes
        self.features = {"cloud"} & set(kind.features)  # those that are enabled by now
        self.rng = random.Random(f"{seed} {kind.name}")
        self.client = Client(ports, kind.name, "aws" if self.features else "ais", seed)
        self.rules = Rules()
        self.keys: dict[str, Key] = {}
        self.renames: list[tuple[Key, Key, set[bytes]]] = []  # with an unknown outcome
        self.uploads_may_be_lost = False
        self.violations: list[Violation] = []
        self.counts: collections.Counter[str] = collections.Counter()
        self.enter(Stage("before the event", stable=True))

    def enter(self, stage: Stage) -> None:
        self.stage = stage
        self.waited = 0.0  # for 503 to end, in this stage

    def enabled(self, feature: str) -> None:
        self.features.add(feature)
        self.rules.versioned = bool(self.features & {"versioned", "locked"})
        self.rules.locked = "locked" in self.features

    def enable(self, feature: str) -> Response:
        response = FEATURES[feature].enable(self.client)
        if response.status == OK:
            self.enabled(feature)
        return response

    def new_name(self) -> str:
        return f"{self.rng.choice(('', 'dir/'))}{self.rng.getrandbits(40):010x}"

    def new_key(self, name: str | None = None) -> Key:
        key = Key(name or self.new_name())
        self.keys[key.name] = key
        return key

    def new_data(self) -> bytes:
        return self.rng.randbytes(self.rng.choice(self.sizes) + self.rng.randrange(100))

    def new_text(self) -> str:
        return f"t{self.rng.getrandbits(24):06x}"

    def fail(self, key: Key | None, what: str, detail: str) -> None:
        if key:
            if key.failed:
                return
            key.failed = True
            detail = f"{key.name}: {detail}; requests: {', '.join(key.log[-8:])}"
        self.violations.append(Violation(self.stage.name, self.kind.name, what, detail))

    @property
    def must_answer(self) -> bool:
        return self.stage.missing is None or self.kind.survives(self.stage.missing)

    def is_unavailable(self, key: Key | None, response: Response) -> bool:
        if response.status == 500:
            if self.stage.sick:
                self.fail(None, "500 instead of a failover or 503", str(response))
            return self.stage.sick or key is not None and key.may_be_corrupt
        return response.status == UNAVAILABLE

    def lacks_space(self, what: str, response: Response) -> bool:
        return self.stage.full and response.status == 507 and not any(word in what for word in ("delete", "abort", "head"))

    def ask(self, key: Key | None, what: str, send: Send, required: bool = True) -> Response | None:
        """The response, or None if it is 503. Where the bucket must be available, the request is
        repeated, and a 503 that lasts is a violation."""
        corrupt = key is not None and key.may_be_corrupt
        while True:
            began = time.monotonic()
            response = send()
            if not self.is_unavailable(key, response):
                return response
            if corrupt or not (required and self.must_answer):
                self.counts["unavailable"] += 1
                return None
            if self.waited > PATIENCE:
                self.fail(key, f"{what} stays unavailable", str(response))
                return None
            time.sleep(0.3)
            self.waited += time.monotonic() - began

    def step(self, key: Key, what: str, send: Send) -> Response | None:
        """A request that must succeed and changes no object, such as the upload of a part."""
        response = self.ask(key, what, send)
        if response and self.lacks_space(what, response):
            return None
        if response and response.status != OK:
            self.fail(key, what, str(response))
            return None
        return response

    def change(self, key: Key, what: str, send: Send, effect: Effect, required: bool = True,
               names_current: bool = True) -> int:
        """Sends a write, applies each response to the model, and returns the last status.
        names_current: a version ID in the response is that of the key's newest version."""
        def attempt() -> Response:
            response = send()
            if self.is_unavailable(key, response):
                response.status = UNAVAILABLE
            entry = f"{what} {response.status} ({self.stage.name})"
            if entry not in key.log[-1:]:
                key.log.append(entry)
            if self.lacks_space(what, response):
                return response
            named = response.status == OK and names_current
            version_id = response.headers.get("x-amz-version-id") if named else None
            if not key.record(effect, response.status, version_id):
                expected = {status for h in key.possible for status, _ in effect(h)}
                self.fail(key, what, f"{response} instead of {sorted(expected)}; the model has "
                          + " or ".join(sorted(map(describe, key.possible))[:4]))
            return response

        response = self.ask(key, what, attempt, required)
        if response:
            self.counts["writes" if response.status == OK else "refusals"] += 1
        return response.status if response and not self.lacks_space(what, response) else UNAVAILABLE
