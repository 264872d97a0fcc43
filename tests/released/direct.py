"""A stored cluster of five at feature level 9: all of spread.py, objects without MD5 on one disk, an indexed shard,
and a gateway's token. check() starts this version on it and compares."""

from __future__ import annotations

from typing import Any

import five
import replicated
import spread
from check import Judge
from five import content, read
from lib.orlop import Follower, Node

SIZES = {"edge": 256 << 10, "odd": (3 << 20) + 4097}
MEMBERS = {f"{i}.bin": 9_000 + i for i in range(20)}


def compare(j: Judge, c: Any, know: dict[str, Any]) -> None:
    spread.compare(j, c, know)
    for name, size in SIZES.items():
        j.same(f"direct/{name}", read(c, "direct", name, IfMatch=know["etags"][name]), content(name, size))
    with Follower(five.NATIVE, 60) as w:
        for name, size in MEMBERS.items():
            j.same(f"the member {name}", w.request("GET", f"/v1/objects/direct/shard.tar?archpath={name}")[2], content(name, size))
    args = ["--role", "gateway", "--join", know["gateway"], "--s3-seal-keys", five.WORK / "seal"]
    with Node([], env=five.KEYS, args=args) as gateway:
        client = five.s3(endpoint=f"{gateway.url}/s3")
        j.same("a gateway with the stored token", read(client, "direct", "odd"), content("odd", SIZES["odd"]))


def check(store: str) -> Judge:
    return replicated.check(store, compare, 400_000)
