"""A stored cluster of five at feature level 7: the buckets of replicated.py, placement by weights,
streamed writes and a disabled user. check() starts this version on it and compares."""

from __future__ import annotations

from typing import Any

import replicated
from check import Judge
from five import SIZES, content, read, s3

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


def check(store: str) -> Judge:
    return replicated.check(store, compare, 400_000)
