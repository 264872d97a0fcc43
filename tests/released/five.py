"""A stored cluster of five nodes: erasure coding, versions, locks, users, quotas and a backup.

make() fills it and packs its directories; check() starts this version on them and compares."""

from __future__ import annotations

import contextlib
import hashlib
import json
import pathlib
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

from check import Judge
from lib.orlop import BINARY, ROOT, Follower, Node, until
from nodes import finish_upgrade, lose

WORK = ROOT / "build/released-cluster"
ACCESS, SECRET, PASSWORD = "releasedaccess000000", "releasedsecret0000000000", "a password of alice"
KEYS = {"ORLOP_ACCESS_KEY": ACCESS, "ORLOP_SECRET_KEY": SECRET}
NODES = 5
NATIVE, S3, BETWEEN = 24650, 24660, 24670  # the first node's ports; the cluster remembers them
SIZES = {"zero": 0, "one": 1, "small": 4096, "edge": 32769, "mid": 300_001,
         "dir/large": (1 << 20) + 7, **{f"many/{i:02}": i * 911 for i in range(40)}}
# Data slices, parity slices, and the size up to which objects are copied instead.
CODED = {"coded-2-1": (2, 1, 1000), "coded-1-1": (1, 1, 1000), "coded-2-2": (2, 2, 262144)}
PARTS = (5 << 20, 100_000)


def content(name: str, size: int) -> bytes:
    """Every KiB is different, yet it compresses well."""
    seed = hashlib.sha256(name.encode()).digest()
    return b"".join((seed + b"%032d" % i) * 16 for i in range(size // 1024 + 1))[:size]


def orlop(*args: str, stdin: str | None = None) -> str:
    """The output of the command, which is repeated until it succeeds."""
    def once() -> subprocess.CompletedProcess[str]:
        done = subprocess.run([pathlib.Path(BINARY).with_name("orlop"), "--endpoint",
                               f"http://127.0.0.1:{NATIVE}", *args],
                              input=stdin, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return done
    return until(f"orlop {' '.join(args)}", once, every=0.5, despite=AssertionError).stdout


def s3(access: str = ACCESS, secret: str = SECRET, endpoint: str = f"http://127.0.0.1:{S3}") -> Any:
    config = Config(s3={"addressing_style": "path"}, retries={"max_attempts": 12, "mode": "standard"})
    return boto3.client("s3", endpoint_url=endpoint, config=config,
                        aws_access_key_id=access, aws_secret_access_key=secret,
                        region_name="us-east-1")


@contextlib.contextmanager
def cluster(new: bool) -> Iterator[list[Node]]:
    def start(i: int, *how: str) -> Node:
        args = [*how, "--s3-listen", f"127.0.0.1:{S3 + i}", "--s3-seal-keys", WORK / "seal",
                "--cluster-listen", f"127.0.0.1:{BETWEEN + i}"]
        second = [disk for disk in [WORK / f"nodes/{i}-second"] if disk.exists()]
        return Node([*second, WORK / f"nodes/{i}"], NATIVE + i, KEYS, args).start()
    if new:
        nodes = [start(0, "--init")]
        nodes += [start(i, "--join", orlop("cluster", "token").split()[-1]) for i in range(1, NODES)]
    else:
        with ThreadPoolExecutor(NODES) as pool:
            nodes = list(pool.map(start, range(NODES)))
    for node in nodes:
        until("readiness", lambda: node.wire().request("GET", "/v1/health?readiness=true")[0] == 200)
    yield nodes
    alive = [node for node in nodes if node.alive()]
    for node in alive:
        node.proc.terminate()
    assert all(node.stop() == 0 for node in alive)


def upload(c: Any, bucket: str, key: str, sizes: tuple[int, ...]) -> tuple[str, list[dict[str, Any]]]:
    """The ID and the parts of a multipart upload that is not completed yet."""
    where = {"Bucket": bucket, "Key": key}
    where["UploadId"] = c.create_multipart_upload(**where)["UploadId"]
    etags = [c.upload_part(**where, PartNumber=i, Body=content(f"{key}{i}", size))["ETag"]
             for i, size in enumerate(sizes, 1)]
    return where["UploadId"], [{"PartNumber": i, "ETag": e} for i, e in enumerate(etags, 1)]


def complete(c: Any, key: str, upload_id: str, parts: list[dict[str, Any]],
             bucket: str = "coded-2-1") -> str:
    return c.complete_multipart_upload(Bucket=bucket, Key=key, UploadId=upload_id,
                                       MultipartUpload={"Parts": parts})["ETag"]


def fill_objects(c: Any) -> dict[str, Any]:
    for bucket in ("plain", "versions", "sealed", "removed", *CODED):
        c.create_bucket(Bucket=bucket)
    c.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    for bucket, (data, parity, limit) in CODED.items():
        orlop("bucket", "props", "set", f"ais://{bucket}", "ec.enabled=true",
              f"ec.data_slices={data}", f"ec.parity_slices={parity}", f"ec.objsize_limit={limit}")
    for bucket in ("plain", *CODED):
        c.put_object(Bucket=bucket, Key="mid", Body=content("overwritten", 200_000))
        c.put_object(Bucket=bucket, Key="gone", Body=content("gone", 200_000))
        c.delete_object(Bucket=bucket, Key="gone")
        for name, size in SIZES.items():
            c.put_object(Bucket=bucket, Key=name, Body=content(bucket + name, size),
                         Metadata={"of": bucket})
    know: dict[str, Any] = {"etag": complete(c, "parts", *upload(c, "coded-2-1", "parts", PARTS)),
                            "later": upload(c, "coded-2-1", "later", (70_000,)), "versions": {}}
    c.put_bucket_versioning(Bucket="versions", VersioningConfiguration={"Status": "Enabled"})
    for name in (f"v{j}" for j in range(8)):
        know["versions"][name] = [c.put_object(
            Bucket="versions", Key=name, Body=content(f"{name}.{i}", 25_000 * i))["VersionId"]
            for i in range(3)]
    know["marker"] = c.delete_object(Bucket="versions", Key="v0")["VersionId"]
    know["held"] = c.put_object(Bucket="locked", Key="h", Body=b"held",
                                ObjectLockLegalHoldStatus="ON")["VersionId"]
    orlop("s3", "kms", "add", "named")
    c.put_object(Bucket="sealed", Key="kms", Body=content("kms", 70_000),
                 ServerSideEncryption="aws:kms", SSEKMSKeyId="named")
    c.put_object(Bucket="coded-2-1", Key="sealed", Body=content("sealed", 70_000),
                 ServerSideEncryption="AES256")
    return know


def fill_metadata(c: Any) -> dict[str, Any]:
    orlop("role", "add", "readers", "--bucket", "plain=ro")
    orlop("user", "add", "alice", "--role", "readers", "--password-file", "-", stdin=PASSWORD)
    alice = json.loads(orlop("--json", "s3", "key", "add", "alice"))
    orlop("quota", "set", "ais://sealed", "--objects", "1")
    orlop("backup", "ais://versions", "ais://coded-2-2", str(WORK / "backup"))
    orlop("config", "set", "space.keep_removed=8760h")
    c.put_object(Bucket="removed", Key="o", Body=b"kept")
    orlop("bucket", "rm", "--force", "ais://removed")
    return {"alice": alice, "removed_at": time.time()}


def fill_all(c: Any) -> dict[str, Any]:
    return fill_objects(c) | fill_metadata(c)


def make(store: str, fill: Callable[[Any], dict[str, Any]] = fill_all) -> None:
    shutil.rmtree(WORK, ignore_errors=True)
    (WORK / "nodes").mkdir(parents=True)
    (WORK / "seal").touch(0o600)
    (WORK / "seal").write_text("ab" * 32 + "\n")
    with cluster(new=True):
        (WORK / "know.json").write_text(json.dumps(fill(s3())))
    subprocess.run(["tar", "--sparse", "-I", "xz -T2 --lzma2=preset=1,dict=64MiB", "-cf", store,
                    "-C", WORK, "nodes", "backup", "seal", "know.json"], check=True)


def outcome(call: Callable[..., Any], **arguments: Any) -> Any:
    """The result, or S3's error code."""
    try:
        return call(**arguments)
    except ClientError as error:
        return error.response["Error"]["Code"]


def read(c: Any, bucket: str, key: str, **more: str) -> bytes | str:
    return outcome(lambda: c.get_object(Bucket=bucket, Key=key, **more)["Body"].read())


def compare_objects(j: Judge, c: Any, bucket: str, sizes: dict[str, int]) -> None:
    for name, size in sizes.items():
        j.same(f"{bucket}/{name}", read(c, bucket, name), content(bucket + name, size))
        j.same(f"metadata of {bucket}/{name}",
               outcome(lambda: c.head_object(Bucket=bucket, Key=name)["Metadata"]), {"of": bucket})
    j.same(f"{bucket}/gone", read(c, bucket, "gone"), "NoSuchKey")
    listed = {o["Key"] for o in c.list_objects_v2(Bucket=bucket)["Contents"]}
    j.same(f"list of {bucket}", listed - {"parts", "sealed", "later"}, set(sizes))


def compare_buckets(j: Judge, c: Any, buckets: list[str], know: dict[str, Any]) -> None:
    for bucket in buckets:
        compare_objects(j, c, bucket, SIZES)
    j.same("a multipart object", read(c, "coded-2-1", "parts", IfMatch=know["etag"]),
           b"".join(content(f"parts{i}", size) for i, size in enumerate(PARTS, 1)))
    j.same("an encrypted object", read(c, "coded-2-1", "sealed"), content("sealed", 70_000))
    j.same("the resumed upload", read(c, "coded-2-1", "later"), content("later1", 70_000))


def compare_versions(j: Judge, c: Any, know: dict[str, Any]) -> None:
    for name, ids in know["versions"].items():
        for i, version in enumerate(ids):
            j.same(f"version {i} of {name}", read(c, "versions", name, VersionId=version),
                   content(f"{name}.{i}", 25_000 * i))
    markers = c.list_object_versions(Bucket="versions")["DeleteMarkers"]
    j.same("a delete marker", [m["VersionId"] for m in markers], [know["marker"]])
    j.same("a legal hold", outcome(c.delete_object, Bucket="locked", Key="h", VersionId=know["held"]),
           "AccessDenied")


def compare_metadata(j: Judge, c: Any, know: dict[str, Any]) -> None:
    j.same("a named key", read(c, "sealed", "kms"), content("kms", 70_000))
    j.same("a quota", outcome(c.put_object, Bucket="sealed", Key="second", Body=b"x"), "QuotaExceeded")
    alice = s3(know["alice"]["access_key"], know["alice"]["secret_key"])
    j.same("what a role permits", read(alice, "plain", "one"), content("plainone", 1))
    j.same("what it does not permit", read(alice, "coded-1-1", "one"), "AccessDenied")
    token = orlop("login", "alice", "--password-file", "-", stdin=PASSWORD)
    j.same("a password gives a JWT", token.count("."), 2)
    if time.time() < know["removed_at"] + 360 * 86400:
        orlop("bucket", "restore", "ais://removed")
        j.same("a removed bucket", read(c, "removed", "o"), b"kept")
    else:
        print("not compared: the removed bucket, which is retained for only a year")
    orlop("restore", str(WORK / "backup"), "ais://coded-2-2=ais://restored")
    with Follower(NATIVE, 60) as wire:
        for name in ("zero", "mid"):
            j.read(wire, "restored", name, content(f"coded-2-2{name}", SIZES[name]))


def unpack(store: str) -> dict[str, Any]:
    """What was noted about this store. Its directories stay in build/released-cluster."""
    shutil.rmtree(WORK, ignore_errors=True)
    WORK.mkdir(parents=True)
    subprocess.run(["tar", "-xJf", store, "-C", WORK], check=True)
    return json.loads((WORK / "know.json").read_text())


def check(store: str) -> Judge:
    """What differs in this store."""
    know, j, c = unpack(store), Judge(), s3()
    with cluster(new=False) as nodes:
        complete(c, "later", *know["later"])
        compare_buckets(j, c, ["plain", *CODED], know)
        compare_versions(j, c, know)
        compare_metadata(j, c, know)
        finish_upgrade(NATIVE, list(CODED))
        compare_buckets(j, c, list(CODED), know)
        lose(nodes, nodes[-2])
        compare_buckets(j, c, list(CODED), know)
    return j
