"""Runs one event on one cluster that holds a bucket of every kind.

Every operation runs before the event, during it and after it, on keys that the event affects."""

from __future__ import annotations

import collections
import dataclasses
import re
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import compare
import lifecycle
import operations
import pairs
from bucket import Bucket, Stage, Violation
from client import S3
from events import DeclaredLost, Event
from kinds import FILE, NODE, Kind
from lib.orlop import PATIENCE, Wire
from model import Key, current
from operations import OPERATIONS, Finish, Operation
from world import World, running

# Stored in the metadata record; in a file; and in slices, if the bucket is erasure-coded.
SIZES = (1, 3000, 33_000, 70_000)
SLICED_SIZES = (33_000, 270_000, 300_000)


@dataclasses.dataclass
class Result:
    violations: list[Violation]
    counts: collections.Counter[str]


class Script:
    """The keys of one bucket, and what is done to each of them."""

    def __init__(self, w: World, event: Event, b: Bucket):
        self.w, self.event, self.b = w, event, b
        self.planned: list[tuple[Key, Operation]] = []  # for the first stage of the event
        self.uploads: list[tuple[Key, Finish]] = []  # begun before the event
        self.spare: list[Key] = []

    def create(self) -> None:
        self.w.create(self.b)
        for feature in self.b.kind.features:
            self.w.enable(self.b, feature)

    def written_key(self, name: str | None = None) -> Key:
        b = self.b
        key = b.new_key(name)
        operations.put(b, key, S3)
        if head := b.step(key, "native head", lambda: b.client.native("HEAD", key.name)):
            if found := re.search(r"mp\[([^],]*)", head.headers.get("Ais-Location", "")):
                key.home = found[1]
        return key

    def is_affected(self, key: Key) -> bool:
        """Whether the event may hit the place where the key was stored."""
        places = self.w.victim.dirs if self.event.affects == NODE else [self.w.disk]
        return key.home is None or key.home in map(str, places)

    def affected_key(self, victim: Wire) -> Key:
        b = self.b
        while True:
            name = b.new_name()
            path = f"/v1/objects/{b.client.bucket}/{name}?provider={b.client.provider}"
            if victim.request("HEAD", path)[0] in (301, 307):  # another node owns it
                continue
            key = self.written_key(name)
            if self.is_affected(key):
                return key
            key.listed_only = True
            self.spare.append(key)

    def any_key(self) -> Key:
        key = self.spare.pop() if self.spare else self.written_key()
        key.listed_only = False
        return key

    def choose(self, share: float) -> list[Operation]:
        return self.b.rng.sample(OPERATIONS, round(len(OPERATIONS) * share))

    def before(self, share: float) -> None:
        b = self.b
        with Wire(self.w.victim.port, PATIENCE) as victim:
            for new_key, part in ((lambda: self.affected_key(victim), share), (self.any_key, share / 2)):
                for first, second in zip(self.choose(part), self.choose(part)):
                    key = new_key()
                    first.run(b, key, first.api)
                    if first.name == "lifecycle" or not all(map(current, key.possible)):
                        key = new_key()  # the next write would hide what the first must show
                    self.planned.append((key, second))

    def begin_uploads(self) -> None:
        for key, operation in self.planned:
            if operation.begin and (finish := operation.begin(self.b, key, operation.api)):
                self.uploads.append((key, finish))
        self.b.rules.before_event = False
        if self.event.affects == FILE:
            for key in self.b.keys.values():
                key.may_be_corrupt = self.is_affected(key) and not self.b.kind.survives(FILE)
            for key, _ in self.uploads:
                key.may_be_corrupt |= not self.b.kind.replicates_uploads

    def enable_late_feature(self, required: bool) -> None:
        """Orlop may refuse to change a bucket's redundancy while something is missing."""
        late = self.b.kind.late
        if late is None or late in self.b.features:
            return
        if required or late == "versioned":
            self.w.enable(self.b, late)
        else:
            self.b.enable(late)
            self.w.wait_for_metadata()

    def finish_uploads(self) -> None:
        self.uploads = [(key, finish) for key, finish in self.uploads
                        if not key.failed and not finish()]

    def during(self) -> None:
        for key, operation in self.planned:
            if not key.failed and not operation.begin:
                operation.run(self.b, key, operation.api)
        self.finish_uploads()

    def declare_lost(self) -> None:
        self.b.uploads_may_be_lost = True
        if not self.b.kind.survives(self.event.affects):
            self.b.renames.clear()
            for key in filter(self.is_affected, self.b.keys.values()):
                key.may_lose_old_versions()

    def after(self, share: float) -> None:
        self.finish_uploads()
        for (key, _), operation in zip(self.planned, self.choose(share)):
            if not key.failed:
                operation.run(self.b, key, operation.api)

    def delete_versions_by_page(self) -> None:
        """A client that deletes each page before it asks for the next must meet every version."""
        b = self.b
        if not b.rules.versioned:
            return
        try:
            for entries in compare.version_pages(b, 5):
                for name, version_id, _ in entries:
                    operations.delete_version(b, b.keys[name], S3, version_id)
        except compare.Incomplete:
            return
        for key in b.keys.values():
            if all(any(not v.retention for v in h) for h in key.possible):
                b.fail(key, "S3 list of versions, deleting each page", "a version was skipped")
        compare.compare_lists(b)


def run(event: Event, kinds: list[Kind], seed: int, share: float) -> Result:
    """share: the part of the operations that each bucket gets at each step."""
    name = f"{seed} {event.name}"
    sizes = SIZES[2:] if event.affects == FILE else SIZES
    with running(name, event.own_fs) as w, ThreadPoolExecutor(4) as pool:
        buckets = [Bucket(kind, w.ports, name, SLICED_SIZES if kind.has_slices else sizes) for kind in kinds]
        scripts = [Script(w, event, b) for b in buckets]

        def each(step: Callable[[Script], None]) -> None:
            list(pool.map(step, scripts))

        def enter(stage: Stage) -> None:
            for b in buckets:
                b.enter(stage)

        def write(step: Callable[[Script], None]) -> None:
            each(step)
            lifecycle.expire(w, buckets)

        def compare_all(only_written: bool = False) -> None:
            each(lambda s: compare.compare_bucket(s.b, only_written))

        for script in scripts:
            script.create()
        if event.name == "none":
            buckets[0].violations += pairs.check(w, name)
        w.wait_until_stable()
        write(lambda s: s.before(share))
        each(lambda s: compare.compare_lists(s.b))
        each(Script.begin_uploads)
        written = False
        for stage in event.steps(w):
            if isinstance(stage, DeclaredLost):
                each(Script.declare_lost)
                continue
            enter(stage)
            if written:
                compare_all()
                continue
            each(lambda s: s.enable_late_feature(required=False))
            w.avoid_victim_if_down()
            if not stage.brief:
                compare_all()
            write(Script.during)
            compare_all(only_written=not stage.brief)
            written = True
        w.wait_until_stable()
        enter(Stage("after the event", stable=True))
        each(lambda s: s.enable_late_feature(required=True))
        compare_all()
        write(lambda s: s.after(share))
        compare_all(only_written=True)
        each(Script.delete_versions_by_page)
        for b in buckets:
            b.client.close()
    return Result([v for b in buckets for v in b.violations],
                  sum((b.counts for b in buckets), collections.Counter()))
