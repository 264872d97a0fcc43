"""A stored cluster of five at feature level 10: all of direct.py, erasure coding as the default, an object that was
renamed into slices, and a role that defines ETLs. check() starts this version on it and compares."""

from __future__ import annotations

from typing import Any

import direct
import replicated
from check import Judge
from five import content, orlop, read

BUCKET, SIZE = "coded-by-default", (2 << 20) + 513


def compare(j: Judge, c: Any, know: dict[str, Any]) -> None:
    direct.compare(j, c, know)
    j.same("an object that was renamed into slices", read(c, BUCKET, "renamed"), content("renamed", SIZE))
    j.same("its old name", read(c, BUCKET, "to-rename"), "NoSuchKey")
    j.same("the default redundancy", '"2+1"' in orlop("--json", "config", "show"), True)
    j.same("the right to define ETLs", '"etl":true' in "".join(orlop("--json", "role", "ls").split()), True)


def check(store: str) -> Judge:
    return replicated.check(store, compare, 400_000)
