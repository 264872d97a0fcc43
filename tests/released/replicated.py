"""A stored cluster of five at feature level 6: copies, slices, versions, encryption and uploads.

make() fills it and packs its directories; check() starts this version on them and compares."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import five
from check import Judge
from five import PASSWORD, SIZES, WORK, content, orlop, outcome, read, s3, upload
from nodes import finish_upgrade, lose

REDUNDANCY = {"copies": "3", "slices": "3+2", "encrypted": "2+1"}
# The first of two parts ends inside a stripe. Encrypted data does not compress, so it gets less.
PARTS = {"copies": ((5 << 20) + 11, 300_000), "slices": ((5 << 20) + 11, 300_000),
         "encrypted": (70_000,)}
OLDER = {"mid": 270_000, "gone": 100}
TAGS = [{"Key": "kept", "Value": "yes"}]


def sizes_in(bucket: str) -> dict[str, int]:
    return {name: size for name, size in SIZES.items() if bucket != "encrypted" or "/" not in name}


def fill_bucket(c: Any, bucket: str) -> dict[str, Any]:
    orlop("bucket", "create", f"ais://{bucket}", "-p", f"redundancy={REDUNDANCY[bucket]}")
    c.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    if bucket == "encrypted":
        rule = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}
        c.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": [rule]})
    older = {name: c.put_object(Bucket=bucket, Key=name, Body=content(name, size))["VersionId"]
             for name, size in OLDER.items()}
    c.delete_object(Bucket=bucket, Key="gone")
    for name, size in sizes_in(bucket).items():
        c.put_object(Bucket=bucket, Key=name, Body=content(bucket + name, size),
                     Metadata={"of": bucket})
    c.put_object_tagging(Bucket=bucket, Key="mid", Tagging={"TagSet": TAGS})
    etag = five.complete(c, "parts", *upload(c, bucket, "parts", PARTS[bucket]), bucket)
    return {"older": older, "etag": etag, "later": upload(c, bucket, "later", (270_000,))}


def fill(c: Any) -> dict[str, Any]:
    know = {bucket: fill_bucket(c, bucket) for bucket in REDUNDANCY}
    c.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    held = c.put_object(Bucket="locked", Key="h", Body=b"held", ObjectLockLegalHoldStatus="ON")
    orlop("bucket", "create", "ais://chunks", "-p", "redundancy=2",
          "-p", "chunks.objsize_limit=256KiB", "-p", "chunks.chunk_size=128KiB")
    c.put_object(Bucket="chunks", Key="chunked", Body=content("chunked", 700_000))
    orlop("job", "start", "rechunk", "ais://chunks", "--wait")
    orlop("role", "add", "team", "--prefix", "copies/many/=ro")
    orlop("user", "add", "alice", "--role", "team", "--password-file", "-", stdin=PASSWORD)
    orlop("backup", "ais://slices", str(WORK / "backup"))
    alice = json.loads(orlop("--json", "s3", "key", "add", "alice"))
    return know | {"held": held["VersionId"], "alice": alice}


def make(store: str) -> None:
    five.make(store, fill)


def compare_bucket(j: Judge, c: Any, bucket: str, know: dict[str, Any], sizes: dict[str, int],
                   older: dict[str, int], parts: tuple[int, ...]) -> None:
    five.compare_objects(j, c, bucket, sizes)
    for name, size in older.items():
        j.same(f"the older version of {bucket}/{name}",
               read(c, bucket, name, VersionId=know["older"][name]), content(name, size))
    j.same(f"tags in {bucket}", c.get_object_tagging(Bucket=bucket, Key="mid")["TagSet"], TAGS)
    whole = b"".join(content(f"parts{i}", size) for i, size in enumerate(parts, 1))
    j.same(f"{bucket}/parts", read(c, bucket, "parts", IfMatch=know["etag"]), whole)
    j.same(f"the end of {bucket}/parts", read(c, bucket, "parts", Range="bytes=-400000"),
           whole[-400_000:])


def compare(j: Judge, c: Any, know: dict[str, Any]) -> None:
    for bucket in REDUNDANCY:
        compare_bucket(j, c, bucket, know[bucket], sizes_in(bucket), OLDER, PARTS[bucket])
    compare_rest(j, c, know)


def compare_rest(j: Judge, c: Any, know: dict[str, Any]) -> None:
    j.same("a chunked object", read(c, "chunks", "chunked"), content("chunked", 700_000))
    j.same("a legal hold", outcome(c.delete_object, Bucket="locked", Key="h", VersionId=know["held"]),
           "AccessDenied")
    alice = s3(know["alice"]["access_key"], know["alice"]["secret_key"])
    j.same("what a role permits", read(alice, "copies", "many/01"), content("copiesmany/01", 911))
    j.same("what it does not permit", read(alice, "copies", "one"), "AccessDenied")


def check(store: str, compare: Callable[[Judge, Any, dict[str, Any]], None] = compare,
          later_size: int = 270_000) -> Judge:
    """Compares the store as it is opened, after the upgrade is finished, and without one node."""
    know, j, c = five.unpack(store), Judge(), s3()
    with five.cluster(new=False) as nodes:
        compare(j, c, know)
        finish_upgrade(five.NATIVE, [])
        for bucket in REDUNDANCY:
            five.complete(c, "later", *know[bucket]["later"], bucket)
            j.same(f"the resumed upload to {bucket}", read(c, bucket, "later"),
                   content("later1", later_size))
        compare(j, c, know)
        orlop("restore", str(WORK / "backup"), "ais://slices=ais://restored")
        j.same("a backup", read(c, "restored", "mid"), content("slicesmid", SIZES["mid"]))
        lose(nodes, nodes[-1])
        compare(j, c, know)
    return j
