"""A stored cluster of five at feature level 13: all of completed.py, a folder that was restored to a time, a read-only
bucket, and metadata of a native write. check() starts this version on that cluster and compares."""

from __future__ import annotations

from typing import Any

import appended
import completed
from check import Judge
from five import content, outcome, read

SIZES = {"small": 900, "large": 300_000}


def compare(j: Judge, c: Any, know: dict[str, Any]) -> None:
    completed.compare(j, c, know)
    for name, size in SIZES.items():
        j.same(f"undone/d/{name}", read(c, "undone", f"d/{name}"), content(name, size))
    listed = c.list_object_versions(Bucket="undone")
    versions = [[v["Key"], v["VersionId"], v["IsLatest"]] for v in listed["Versions"] + listed.get("DeleteMarkers", [])]
    j.same("the versions of a restored folder", sorted(versions), know["undone"])
    j.same("metadata of a native write", c.head_object(Bucket="undone", Key="labelled")["Metadata"], {"label": "cat"})
    j.same("a read-only bucket", outcome(c.put_object, Bucket="undone", Key="more", Body=b"x"), "AccessDenied")


def check(store: str) -> Judge:
    return appended.check(store, compare)
