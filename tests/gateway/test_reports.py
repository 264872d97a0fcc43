"""orlop gateway ls, orlop gateway warm, and the metrics of reports."""

import json
import os

import pytest

from lib.node import until
from wiring import KIB, MIB, metric, read, write


def test_both_kinds_are_listed_with_hit_rate_and_errors(cluster, admin, user, bucket, add_gateway, monkeypatch):
    write(user, bucket, {"o": os.urandom(MIB)})
    for trusted in (False, True):
        monkeypatch.setenv("ORLOP_GATEWAY_HOST", f"gpu-{trusted}")
        g = add_gateway(trusted).start("--cache", "/proc/no-disk")
        for _ in range(4):
            read(user, g, f"/s3/{bucket}/o")
    until("their next reports", lambda: sum(x["host"].startswith("gpu-") and x["hit_bytes"] == 3 * MIB for x in admin.json("gateway", "ls")) == 2, every=1)
    rows = [line.split() for line in admin.orlop("gateway", "ls", at=g).stdout.splitlines() if line.startswith("gpu-")]
    assert [(r[0], r[1], r[2], r[4], r[-1]) for r in rows] == [("gpu-False", "127.0.0.1", "no", "75%", "1"), ("gpu-True", "127.0.0.1", "yes", "75%", "1")]
    assert rows[0][3] in admin.orlop("--version").stdout
    for name in ("hit_bytes", "miss_bytes", "cache_errors"):
        assert sum(metric(m, f"orlop_gateway_{name}_total") for m in cluster.members) >= 2
    assert sum(metric(m, "orlop_gateway_unusable_disks") for m in cluster.members) == 2
    health = admin.json("health")
    assert health["healthy"] and any("cache disk" in x and "gpu-False" in x and "gpu-True" in x for x in health["warnings"])
    assert b"gpu-" not in read(user, None, "/metrics", Authorization="")
    read(user, None, "/v1/gateways", 401, Authorization="")


@pytest.mark.own_cluster(both=1)
def test_reports_are_bounded_and_stay_text(admin):
    with admin.wire() as w:
        def report(**fields):
            return w.request("POST", "/v1/gateways", json.dumps(fields), {"Authorization": ""})[0]
        assert [report(), report(id="a", hit_bytes=-1), report(id="a", host="h" * 3000)] == [400, 400, 413]
        assert {report(id=str(i), host='"}\n\x1b[2J' + "h" * 99, trusted=True, address="elsewhere") for i in range(300)} == {200}
    listed = admin.json("gateway", "ls")
    assert len(listed) == 256 and {(x["host"], x["trusted"], x["address"]) for x in listed} == {("_____2J" + "h" * 57, False, "127.0.0.1")}


def test_warming_loads_a_prefix_once(user, bucket, either):
    objects = write(user, bucket, {"train/a b": os.urandom(5 * MIB), "train/sub/c": os.urandom(KIB), "train/empty": b""})
    write(user, bucket, {"test/d": b"other"})
    objects["train/sealed"] = os.urandom(200 * KIB)
    user.s3().put_object(Bucket=bucket, Key="train/sealed", Body=objects["train/sealed"], ServerSideEncryption="AES256")
    size, warm = sum(map(len, objects.values())), ("gateway", "warm", f"ais://{bucket}/train/")
    assert user.json(*warm, "--check", at=either.start(), status=4) == {"objects": 4, "bytes": size, "cached_bytes": 0}
    assert "(100%)" in user.orlop(*warm, at=either).stdout
    either.stop()
    assert user.json(*warm, at=either.start())["cached_bytes"] == size
    assert {name: user.s3(either).get_object(Bucket=bucket, Key=name)["Body"].read() for name in objects} == objects
    assert metric(either, 'orlop_host_cache_read_bytes_total{source="cluster"') == 0
    write(user, bucket, {"train/sub/c": os.urandom(KIB)})
    assert user.json(*warm, "--check", at=either, status=4)["cached_bytes"] == size - KIB


def test_warming_says_what_is_wrong(user, bucket, add_gateway):
    write(user, bucket, {f"o{i}": os.urandom(4 * MIB) for i in range(5)})
    small, diskless, warm = add_gateway().start("--cache-size", "8MiB", "--memory", "16MiB"), add_gateway(), ("gateway", "warm")
    diskless.cache = None
    assert "is a node" in user.orlop(*warm, f"ais://{bucket}", status=1).stderr
    assert "no usable cache disk" in user.orlop(*warm, f"ais://{bucket}", at=diskless.start(), status=1).stderr
    assert "matches no object" in user.orlop(*warm, f"ais://{bucket}/typo", at=small, status=3).stderr
    assert "holds at most 8" in user.orlop(*warm, f"ais://{bucket}", at=small, status=4).stderr
    user.s3().put_object(Bucket=bucket, Key="private", Body=b"x", CacheControl="no-store")
    assert "no-store" in user.orlop(*warm, f"ais://{bucket}/private", at=small, status=4).stderr


def test_one_warming_is_enough_whatever_was_read_before(user, bucket, either):
    """The models share a folder, so the eviction policy takes them for one data set that does not fit."""
    write(user, bucket, {f"{model}-{i}": os.urandom(MIB) for model in "abc" for i in range(6)})
    either.start("--cache-size", "8MiB", "--memory", "16MiB")
    for model in "abcabca":
        read(user, either, f"/s3/{bucket}/{model}-0")
        assert "(100%)" in user.orlop("gateway", "warm", f"ais://{bucket}/{model}", at=either).stdout
