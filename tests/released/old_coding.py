"""Recorded clusters with the old erasure coding, which this release only reads and converts.

record() makes them with the daemon of faf25c53, the last release that can write it. Each has the bucket "data"."""

from __future__ import annotations

import concurrent.futures
import contextlib
import json
import pathlib
import shutil
import subprocess
from collections.abc import Iterator

from lib.orlop import BINARY, Cluster, scratch_until_exit, until
from lib.releases import released
from redundant import kill, settled

ARCHIVE = pathlib.Path(__file__).with_name("old-coding.tar.xz")
WORK = scratch_until_exit("orlop-old-coding-")
FIRST_PORT = 24680  # members remember each other's ports
LIMIT = 50_000
SIZES = (0, 100, 40_000, 120_000, 400_001)
OBJECTS = {f"o{i:02}": b"".join(b"%07d %07d " % (i, k) * 64 for k in range(400))[:SIZES[i % 5]] for i in range(25)}
PRIVATE = "o03"  # was public when its data was written


def cluster(name: str, targets: int, binary: str = BINARY, *args: str) -> Cluster:
    c = Cluster(0, 0, mountpaths=1, root=WORK / name, args=args, copies=1)
    c.base = FIRST_PORT
    for role in "proxy", *["target"] * targets:
        m = c.add(role)
        m.host, m.binary = "127.0.0.1", binary  # the address that the recordings have
    return c


def start_all(c: Cluster, without: object = None) -> None:
    """At once, because no node is ready before the migration."""
    with concurrent.futures.ThreadPoolExecutor(len(c.members)) as pool:
        list(pool.map(lambda m: m.start(), [m for m in c.members if m is not without]))


@contextlib.contextmanager
def unpacked(name: str) -> Iterator[Cluster]:
    """That recording, not started yet."""
    for earlier in WORK.iterdir():
        shutil.rmtree(earlier)
    subprocess.run(["tar", "-xJf", ARCHIVE, "-C", WORK, name], check=True)
    c = cluster(name, len(list((WORK / name).glob("target*"))))
    with contextlib.ExitStack() as stack:
        stack.push(c)
        yield c


def set_rebalance(c: Cluster, enabled: bool) -> None:
    until("the configuration", lambda: c.admin("set-config", {"rebalance": {"enabled": enabled}}) is not None, despite=AssertionError)


def fill(c: Cluster, data: int, parity: int) -> None:
    coded = {"enabled": True, "data_slices": data, "parity_slices": parity, "objsize_limit": LIMIT}
    with c.wire(timeout=60) as w:
        w.expect(w.create_bucket("data", {"ec": coded, "force": True}))
        assert "redundancy" not in w.bucket_props("data")
        for name in "gone", *OBJECTS:
            w.expect(w.put("data", name, b"old" * 30_000))
        w.expect(w.delete("data", "gone"))
        for name, content in OBJECTS.items():
            w.expect(w.request("PUT", f"/s3/data/{name}", content, {"x-amz-acl": "public-read"} if name == PRIVATE else {}))
        w.expect(w.request("PUT", f"/s3/data/{PRIVATE}?acl", b"", {"x-amz-acl": "private"}))


def leave_as_it_is(c: Cluster) -> None:
    del c


def take_down_last(c: Cluster) -> None:
    set_rebalance(c, False)
    kill(c, c.targets[-1])


def remove_last(c: Cluster) -> None:
    """Its objects are not rebuilt."""
    lost = c.members[-1]
    target = lost.ids()["target"]
    take_down_last(c)
    with c.wire() as w:
        w.expect(w.request("DELETE", f"/v1/orlop/members/{target}?lost=true"))
    c.members.pop().wipe()


def convert_half(c: Cluster) -> None:
    """Without a rebalance, an object is converted when it is used."""
    assert all(m.stop() == 0 for m in c.members)
    c.args = []
    start_all(c)
    settled(c.settle())
    set_rebalance(c, False)
    with c.wire(timeout=60) as w:
        until("the upgrade", lambda: w.action("POST", "/v1/orlop", "finish-upgrade")[0] == 200, every=0.5)
        until("the conversion", lambda: "redundancy" in w.bucket_props("data"))
        for name in list(OBJECTS)[::2]:
            w.expect(w.put("data", name, OBJECTS[name]))
        assert not json.loads(w.request("GET", "/v1/orlop/cluster")[2])["settled"]


# Targets, data slices, parity slices, --feature-level, and what happens last. Only "half" and "eight" have verified slices.
# In the others, an earlier release may have changed an ACL without them.
RECORDINGS = {"whole": (4, 2, 1, 5, leave_as_it_is), "down": (4, 2, 1, 5, take_down_last),
              "removed": (4, 2, 1, 5, remove_last), "too-few": (3, 2, 1, 5, remove_last), "half": (4, 2, 1, 5, convert_half),
              "eight": (9, 1, 8, 8, leave_as_it_is)}


def record() -> None:
    for name, (targets, data, parity, level, end) in RECORDINGS.items():
        with cluster(name, targets, released("faf25c53"), "--feature-level", str(level)) as c:
            settled(c)
            fill(c, data, parity)
            end(c)
            for m in c.members:  # the primary first, so that it records no departure
                m.stop()
    subprocess.run(["tar", "--exclude=*/reserve/*", "-cJf", ARCHIVE, "-C", WORK, *RECORDINGS], check=True)
