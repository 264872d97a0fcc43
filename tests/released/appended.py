"""A stored cluster of five at feature level 11: all of shared.py except the large encrypted objects, and objects and
shards whose appends have linked their files. check() starts this version on it, compares, and appends more."""

from __future__ import annotations

import base64
import collections
import hashlib
import io
import tarfile
import zlib
from collections.abc import Callable
from typing import Any
from unittest import mock

import five
import replicated
import shared
from check import Judge
from five import content, read
from lib.orlop import Follower

LARGE = (8 << 20) + 9
PIECES = {"log": [300_001, 1, 70_000, 4096, 200_003, 17, 33_000], "large": [300_000, LARGE, 5000],
          "log-with-crc": [270_000, 40_000, 9], "flushed": [LARGE, 50_000, 3], "sealed": [40_000, 30_001]}
MEMBERS = {"first": 400_000, **{f"dir/{i}.bin": 1 + i * i * 701 for i in range(16)}}
VERSIONS = [LARGE, 20_000, 100]
TAGS = [{"Key": "kept", "Value": "by appends"}]


def joined(name: str, sizes: list[int]) -> bytes:
    return b"".join(content(f"{name}{i}", size) for i, size in enumerate(sizes))


def compare_objects(j: Judge, c: Any, w: Follower, etags: dict[str, str], added: dict[str, bytes]) -> None:
    def compare_data(name: str, want: bytes) -> None:
        _, headers, data = w.request("GET", f"/v1/objects/appends/{name}")
        j.same(f"appends/{name}", data, want)
        j.same(f"the checksum of appends/{name}", headers.get("Ais-Checksum-Value"), hashlib.sha256(want).hexdigest())
        j.same(f"the end of appends/{name}", read(c, "appends", name, Range="bytes=-60000"), want[-60000:])

    stored = {name: joined(name, sizes) for name, sizes in PIECES.items()}
    for name, first in {"copy": stored["large"], **stored}.items():
        data = first + added[name]
        compare_data(name, data)
        head = c.head_object(Bucket="appends", Key=name, ChecksumMode="ENABLED")
        if name in etags:
            j.same(f"tags of appends/{name}", c.get_object_tagging(Bucket="appends", Key=name)["TagSet"], TAGS)
        if name in etags and not added[name]:
            j.same(f"the ETag of appends/{name}", head["ETag"], etags[name])
        if name == "log-with-crc":
            j.same("its CRC", base64.b64decode(head["ChecksumCRC32"]), zlib.crc32(data).to_bytes(4, "big"))
        if name != "large":  # It must not change with its copy.
            more = content(f"{name} at {len(data)}", 12_345)
            c.put_object(Bucket="appends", Key=name, Body=more, WriteOffsetBytes=len(data))
            added[name] += more
            compare_data(name, data + more)


def compare_shard(j: Judge, c: Any, w: Follower, shard: str, sizes: dict[str, int]) -> None:
    path = f"/v1/objects/appends/{shard}?archpath="
    for name, size in sizes.items():
        j.same(f"{name} in {shard}", w.request("GET", path + name)[2], content(name, size))
    later = f"later/{len(sizes)}"
    sizes[later] = 5000
    j.same(f"a further member of {shard}", w.request("PUT", path + later, content(later, 5000), {"Ais-Pine": "2"})[0], 200)
    with tarfile.open(fileobj=io.BytesIO(read(c, "appends", shard))) as tar:
        j.same(shard, [(member.name, tar.extractfile(member).read()) for member in tar],
               [(name, content(name, size)) for name, size in sizes.items()])


def check(store: str, compare_more: Callable[[Judge, Any, dict[str, Any]], None] | None = None) -> Judge:
    added: dict[str, bytes] = collections.defaultdict(bytes)  # by the comparisons so far
    shards = {"new.tar": dict(MEMBERS), "uploaded.tar": dict(MEMBERS)}

    def compare(j: Judge, c: Any, know: dict[str, Any]) -> None:
        shared.compare(j, c, know)
        with Follower(five.NATIVE, 60) as w:
            compare_objects(j, c, w, know["appended"], added)
            for shard, sizes in shards.items():
                compare_shard(j, c, w, shard, sizes)
        for count, version in enumerate(know["appended-versions"], 1):
            j.same(f"version {count} of an appended object", read(c, "appended-versions", "log", VersionId=version),
                   joined("log", VERSIONS[:count]))
        uploads = c.list_multipart_uploads(Bucket=shared.BUCKET, Prefix="par")["Uploads"]
        j.same("an upload by its prefix", [upload["UploadId"] for upload in uploads], [know["listed"]])
        if compare_more:
            compare_more(j, c, know)

    with mock.patch.dict(replicated.REDUNDANCY):
        del replicated.REDUNDANCY["encrypted"]
        return replicated.check(store, compare, 400_000)
