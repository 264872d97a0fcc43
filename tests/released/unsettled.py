"""Recorded clusters that were stopped during a rebalance with a node down, at feature levels 8 and 12.

One node has missed writes and is back, another has missed later writes and is down, and a new node has just joined.
`rebalance.enabled` is off, so a test can read before anything is repaired."""

from __future__ import annotations

import contextlib
import pathlib
import shutil
import subprocess
from collections.abc import Iterator

from lib.orlop import BINARY, Cluster, until
from lib.releases import released
from old_coding import FIRST_PORT, WORK, set_rebalance
from redundant import VERSIONING, kill, settled, state

ARCHIVE = pathlib.Path(__file__).with_name("unsettled.tar.xz")
RELEASES = {8: "faf25c53", 12: "d874a0df"}
BUCKETS = {"copies": "3", "versions": "3", "slices": "2+2"}
SIZES = (100, 40_000, 400_001)
NODES, NAMES, ROUNDS = 6, 81, 3
RETURNED, DOWN = 1, 3  # the members that miss the second and the third round


def step(number: int, turn: int) -> str:
    """The change of a name in a round. The names have all 27 histories, each with three sizes."""
    return ("put", "delete", "nothing")[number // 3 ** (turn + 1) % 3]


def data(number: int, turn: int) -> bytes:
    return (b"name %03d of round %d;" % (number, turn) * 21_000)[: SIZES[number % 3]]


def expected(number: int) -> bytes | None:
    """The name's data after the last round."""
    changes = [turn for turn in range(ROUNDS) if step(number, turn) != "nothing"]
    return data(number, changes[-1]) if changes and step(number, changes[-1]) == "put" else None


def cluster(level: int, nodes: int, binary: str) -> Cluster:
    c = Cluster(0, 0, mountpaths=1, root=WORK / f"level-{level}")
    c.base = FIRST_PORT
    for _ in range(nodes):
        m = c.add("both")
        m.host, m.binary = "127.0.0.1", binary  # the address that the recordings have
    return c


@contextlib.contextmanager
def unpacked(level: int, binary: str = BINARY) -> Iterator[Cluster]:
    """That recording, not started yet."""
    for earlier in WORK.iterdir():
        shutil.rmtree(earlier)
    subprocess.run(["tar", "-xJf", ARCHIVE, "-C", WORK, f"level-{level}"], check=True)
    with contextlib.ExitStack() as stack:
        stack.push(c := cluster(level, NODES, binary))
        yield c


def play(c: Cluster, turn: int) -> None:
    with c.wire(c.members[0], timeout=60) as w:
        for bucket in BUCKETS:
            for number in range(NAMES):
                if step(number, turn) == "put":
                    w.expect(w.put(bucket, f"o{number}", data(number, turn)))
                elif step(number, turn) == "delete":
                    w.expect(w.delete(bucket, f"o{number}"), 200, 204, 404)


def record() -> None:
    for level, commit in RELEASES.items():
        with cluster(level, NODES - 1, released(commit)) as c:
            settled(c)
            with c.wire() as w:
                for bucket, redundancy in BUCKETS.items():
                    w.expect(w.create_bucket(bucket, {"redundancy": redundancy}))
                w.expect(w.request("PUT", "/s3/versions?versioning", VERSIONING))
            play(c, 0)
            set_rebalance(c, False)
            kill(c, c.members[RETURNED])
            play(c, 1)
            c.members[RETURNED].start()
            new = c.add("both")
            new.host, new.binary = "127.0.0.1", released(commit)
            new.start("--join", c.token())
            c.settle()
            until("five voters", c.voters_complete)
            kill(c, c.members[DOWN])
            play(c, 2)
            assert not state(c)["settled"]
            c.admin("shutdown")
            until("the shutdown", lambda c=c: not any(m.alive() for m in c.members))
    folders = [f"level-{level}" for level in RELEASES]
    subprocess.run(["tar", "--exclude=*/reserve/*", "-cJf", ARCHIVE, "-C", WORK, *folders], check=True)
