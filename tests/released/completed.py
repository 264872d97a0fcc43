"""A stored cluster of five at feature level 12: all of appended.py, an object that records its multipart upload, and
the index of a shard with larger members. check() starts this version on that cluster and compares."""

from __future__ import annotations

from typing import Any

import appended
import five
from check import Judge
from five import content, read
from lib.orlop import Follower

MEMBERS = {"small": 9_000, "middle": 200_000, "large": 500_000}


def compare(j: Judge, c: Any, know: dict[str, Any]) -> None:
    upload_id, parts = know["upload"]
    again = c.complete_multipart_upload(Bucket="appended-versions", Key="completed", UploadId=upload_id,
                                        MultipartUpload={"Parts": parts})
    j.same("a repeated completion", [again["VersionId"], again["ETag"]], know["completed"])
    for bucket, name in ("appended-versions", "completed"), ("appends", "copy-of-completed"):
        j.same(f"{bucket}/{name}", read(c, bucket, name), content("completed1", 30_000))
        j.same(f"the metadata of {bucket}/{name}", c.head_object(Bucket=bucket, Key=name)["Metadata"], {})
    with Follower(five.NATIVE, 60) as w:
        for name, size in MEMBERS.items():
            j.same(f"{name} in indexed.tar", w.request("GET", f"/v1/objects/appends/indexed.tar?archpath={name}")[2],
                   content(name, size))


def check(store: str) -> Judge:
    return appended.check(store, compare)
