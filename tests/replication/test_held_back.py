"""Nothing that Orlop removes on its own goes before it is replicated."""

import json

import pytest

from archive import EXPIRE_ALL
from lib.node import ROOT, until
from lib.used_disk import used_disk
from sites import orlop, state

NAMES = [f"step-{i}" for i in range(10)]


def left_after(job, admin, bucket):
    admin.orlop("job", "start", job, f"ais://{bucket}", "--wait", status=None)  # it may be running already
    return sorted(v["Key"] for v in admin.s3().list_object_versions(Bucket=bucket).get("Versions", []))


def write(s3, bucket):
    for name in NAMES:
        s3.put_object(Bucket=bucket, Key=name, Body=b"weights")


def await_health(admin, bucket, count):
    until("health to show what is held back", lambda: f"ais://{bucket}: {count} " in admin.orlop("health", status=None).stdout, every=0.5)
    assert admin.json("replication", "show", bucket, status=None)["held_bytes"] == count * len(b"weights")


@pytest.mark.parametrize("options", [["--no-deletes"], []])
def test_expiry_waits_for_the_end_of_an_outage(admin, bucket, cloud, replicate, options):
    replicate(*options)
    cloud.fail()
    write(s3 := admin.s3(), bucket)
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration=EXPIRE_ALL)
    assert left_after("lifecycle", admin, bucket) == NAMES
    await_health(admin, bucket, 10)
    cloud.recover()
    admin.orlop("replication", "wait", bucket)
    until("the expiry", lambda: not left_after("lifecycle", admin, bucket), every=0.5)
    admin.orlop("replication", "wait", bucket)
    assert sorted(cloud.names(bucket)) == NAMES
    assert admin.json("replication", "show", bucket)["held_objects"] == 0


def test_a_refused_object_stays_alone(admin, bucket, cloud, replicate):
    replicate("--no-deletes", "--prefix=step")
    cloud.fail(403, "step-3")
    write(s3 := admin.s3(), bucket)
    s3.put_object(Bucket=bucket, Key="not-selected", Body=b"x")
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration=EXPIRE_ALL)
    until("the expiry of the others", lambda: left_after("lifecycle", admin, bucket) == ["step-3"], every=0.5)
    await_health(admin, bucket, 1)


def test_a_copy_that_the_cloud_has_lost_is_sent_again(admin, bucket, cloud, replicate):
    write(s3 := admin.s3(), bucket)
    replicate()
    del cloud.objects[f"{bucket}/step-3"]
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration=EXPIRE_ALL)
    until("the expiry", lambda: not left_after("lifecycle", admin, bucket), every=0.5)
    assert sorted(cloud.names(bucket)) == NAMES


def test_an_older_version_does_not_replace_the_copy_of_an_expired_one(admin, bucket, cloud, replicate):
    s3 = admin.s3()
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    versions = [s3.put_object(Bucket=bucket, Key="model", Body=body)["VersionId"] for body in (b"old", b"new")]
    replicate("--no-deletes")
    s3.delete_object(Bucket=bucket, Key="model")
    s3.delete_object(Bucket=bucket, Key="model", VersionId=versions[1])  # expiry also takes the newest first
    admin.orlop("replication", "wait", bucket)
    assert cloud.objects[f"{bucket}/model"][0] == b"new"


def test_eviction_waits_for_the_end_of_an_outage(cloud, monkeypatch):
    """Requires root."""
    monkeypatch.syspath_prepend(ROOT / "tests/cluster")
    from control_clocks import HOUR, one_with_clock

    with used_disk() as root, one_with_clock(-3 * HOUR, root) as (cluster, clock), cluster.wire() as w:
        def left():
            orlop(port, "job", "start", "lru", "ais://idle", "--wait", code=None)  # it may be running already
            return w.names("idle")

        port = cluster.members[0].port
        orlop(port, "bucket", "create", "ais://idle", "-p", "lru.enabled=true")
        orlop(port, "replication", "set", "ais://idle", "s3://idle")
        orlop(port, "replication", "wait", "ais://idle")
        cloud.fail()
        for name in NAMES:
            w.expect(w.put("idle", name, b"weights"))
        clock.set(0)
        orlop(port, "config", "set", "space.cleanupwm=1", "space.lowwm=2", "space.highwm=3")
        until("all objects to be idle", lambda: left() != NAMES or state(port, "idle")["held_objects"] == 10, every=0.5)
        assert left() == NAMES
        cloud.recover()
        until("the eviction", lambda: not left(), every=0.5)
        orlop(port, "replication", "wait", "ais://idle")
        assert sorted(cloud.names("idle")) == NAMES


def test_the_cleanup_of_empty_objects_waits_for_the_end_of_an_outage(cloud, monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "tests/cluster")
    from control_clocks import HOUR, one_with_clock

    with one_with_clock(-3 * HOUR) as (cluster, clock), cluster.wire() as w:
        def clean():
            """Returns the job's report."""
            job = w.expect(w.action("PUT", "/v1/cluster", "start", {"Kind": "cleanup-store", "flags": 1}))[2].decode()
            orlop(port, "job", "wait", job, code=None)
            return w.expect(w.request("GET", "/v1/cluster?what=qryxstats", json.dumps({"id": job})))[2].decode()

        port = cluster.members[0].port
        orlop(port, "bucket", "create", "ais://empty")
        orlop(port, "replication", "set", "ais://empty", "s3://empty", "--prefix=step")
        orlop(port, "replication", "wait", "ais://empty")
        cloud.fail()
        for name in "not-selected", *NAMES:
            w.expect(w.put("empty", name, b""))
        clock.set(0)
        until("all objects to be idle", lambda: "10 empty objects of empty have not been replicated" in clean() or len(w.names("empty")) < 10, every=0.5)
        assert w.names("empty") == NAMES
        cloud.recover()
        until("the cleanup", lambda: "not been replicated" not in clean(), every=0.5)
        orlop(port, "replication", "wait", "ais://empty")
        assert (w.names("empty"), sorted(cloud.names("empty"))) == ([], NAMES)
