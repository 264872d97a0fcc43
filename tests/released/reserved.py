"""A stored cluster of five at feature level 14: all of restored.py, objects that were copied and deleted by pages, the index
of a compressed shard, and a reserved name. check() starts this version on that cluster and compares."""

from __future__ import annotations

from typing import Any

import appended
import five
import restored
from check import Judge
from five import content, read
from lib.orlop import Follower
from nodes import command

KEPT = {f"kept/{i:02}": 700 + i * 9_000 for i in range(16)}


def compare(j: Judge, c: Any, know: dict[str, Any]) -> None:
    restored.compare(j, c, know)
    j.same("the names of a copy", [o["Key"] for o in c.list_objects_v2(Bucket="paged-copy")["Contents"]], list(KEPT))
    with Follower(five.NATIVE, 60) as w:
        for name, size in KEPT.items():
            j.same(f"paged-copy/{name}", read(c, "paged-copy", name), content(name, size))
            j.same(f"{name} in shard.tgz", w.request("GET", f"/v1/objects/paged/shard.tgz?archpath={name}")[2], content(name, size))
    refused = command("user", "add", "dora", at=five.NATIVE)
    j.same("a reserved name", (refused.returncode, "orlop user release" in refused.stderr), (1, True))


def check(store: str) -> Judge:
    return appended.check(store, compare)
