"""A stored cluster of five at feature level 7: the buckets of replicated.py, placement by weights,
streamed writes and a disabled user. check() starts this version on it and compares."""

from __future__ import annotations

import pathlib
import subprocess
from typing import Any

import five
import replicated
from check import Judge
from five import SIZES, WORK, content, orlop, read, s3
from lib.orlop import BINARY
from nodes import finish_upgrade

STREAMED = {f"streamed/{i}": (4 << 20) + i for i in range(3)}
OLDER = {"mid": 270_000, "gone": 270_000}


def compare(j: Judge, c: Any, know: dict[str, Any]) -> None:
    for bucket in replicated.REDUNDANCY:
        noted = {"older": know[bucket], "etag": know[bucket]["etag"]}
        replicated.compare_bucket(j, c, bucket, noted, SIZES, OLDER, replicated.PARTS["copies"])
    replicated.compare_rest(j, c, know)
    for bucket in ("big-copies", "big-slices"):
        for name, size in STREAMED.items():
            j.same(f"{bucket}/{name}", read(c, bucket, name), content(name, size))
    bob = s3(know["bob"]["access_key"], know["bob"]["secret_key"])
    j.same("a disabled user", read(bob, "copies", "many/01"), "AccessDenied")


def check_removals(j: Judge, store: str) -> None:
    """The stored backup revives nothing that was removed, after the migration."""
    def restore(*options: str) -> tuple[int, list[str], bool]:
        done = subprocess.run([pathlib.Path(BINARY).with_name("orlop"), "--endpoint", f"http://127.0.0.1:{five.NATIVE}", "restore",
                               WORK / "backup", "--state", *options], capture_output=True, text=True, check=False)
        named = [name for name in ("user alice", key) if any(name in line and "removed" in line for line in done.stderr.splitlines())]
        return done.returncode, named, key in orlop("s3", "key", "ls")

    key = five.unpack(store)["alice"]["access_key"]
    with five.cluster(new=False):
        orlop("s3", "key", "rm", key)
        finish_upgrade(five.NATIVE, [])
        j.same("a deleted key of level 7", restore(), (4, [key], False))
        j.same("a revived key", restore("--revive", key)[1:], ([], True))
        orlop("user", "set", "alice", "--password-file", "-", stdin="another password")
        orlop("user", "rm", "alice")
        j.same("a removed user of level 7", restore(), (4, ["user alice", key], False))
        j.same("a revived user", restore("--revive", "alice", "--revive", key)[1:], ([], True))


def check(store: str) -> Judge:
    j = replicated.check(store, compare, 400_000)
    check_removals(j, store)
    return j
