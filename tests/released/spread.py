"""A stored cluster of five at feature level 8: all of weighted.py on nodes with two disks, objects that are
spread over disks or share files, and a removed user. check() starts this version on it and compares."""

from __future__ import annotations

from typing import Any

import replicated
import weighted
from check import Judge
from five import content, read, s3


def compare(j: Judge, c: Any, know: dict[str, Any]) -> None:
    weighted.compare(j, c, know)
    shared = content("source", (8 << 20) + 3)
    for name, data in {"large": content("large", (64 << 20) + 5), "copy": shared, "renamed": shared,
                       "appended": shared + content("tail", 70_001), "source": "NoSuchKey", "to-rename": "NoSuchKey"}.items():
        j.same(f"spread/{name}", read(c, "spread", name), data)
    carol = s3(know["carol"]["access_key"], know["carol"]["secret_key"])
    j.same("a removed user", read(carol, "copies", "many/01"), "InvalidAccessKeyId")


def check(store: str) -> Judge:
    return replicated.check(store, compare, 400_000)
