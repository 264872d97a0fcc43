"""Neither a change of the options nor the source's own clean-up deletes what an archive has."""

import threading

import pytest

from archive import EXPIRE_ALL
from lib.node import until

NAMES = [f"step-{i}" for i in range(4)]


def write(s3, bucket, *names):
    for name in names:
        s3.put_object(Bucket=bucket, Key=name, Body=b"weights")


def options(admin, bucket):
    row = admin.json("replication", "show", bucket)
    return {key: row.get(key) for key in ("profile", "rules", "last", "bandwidth", "max_backlog", "addressing_style", "encryption")}


def test_set_keeps_the_options_that_it_does_not_name(admin, bucket, cloud, replicate):
    write(s3 := admin.s3(), bucket, "private", *NAMES)
    replicate("--no-deletes", "--prefix=step-", "--prefix=log-", "--last=done", "--max-backlog=900", "--addressing-style=path", "--encryption=AES256")
    s3.delete_object(Bucket=bucket, Key=NAMES[0])
    before = options(admin, bucket)
    replicate("--bandwidth=50MiB")
    assert options(admin, bucket) == {**before, "bandwidth": 50 << 20}
    assert sorted(cloud.names(bucket)) == NAMES
    replicate("--prefix=step-", "--bandwidth=0")
    assert options(admin, bucket) == {**before, "rules": before["rules"][:1]}
    replicate("--aws-profile=rotated")
    assert options(admin, bucket) == {**before, "rules": before["rules"][:1], "profile": "rotated"}
    assert sorted(cloud.names(bucket)) == NAMES
    replicate("--reset", "--tag=a=b")
    rule = {"enabled": True, "prefix": "", "tags": ["a=b"], "deletes": True, "version_deletes": True, "existing": True}
    assert options(admin, bucket) == {"profile": "default", "rules": [rule], "last": [], "bandwidth": 0, "max_backlog": 500_000,
                                      "addressing_style": None, "encryption": None}
    admin.orlop("replication", "set", bucket, f"s3://{bucket}-other")
    assert options(admin, bucket)["rules"] == [{**rule, "tags": []}]


def test_set_does_not_flatten_rules_from_s3(admin, bucket, replicate):
    rules = [{"Status": "Enabled", "Priority": i, "Filter": {"Prefix": status}, "DeleteMarkerReplication": {"Status": status},
              "Destination": {"Bucket": f"arn:aws:s3:::{bucket}"}} for i, status in enumerate(["Enabled", "Disabled"], 1)]
    admin.s3().put_bucket_replication(Bucket=bucket, ReplicationConfiguration={"Role": "arn:aws:iam:::role/default", "Rules": rules})
    before = options(admin, bucket)
    replicate("--bandwidth=1MiB")
    assert "--reset" in admin.orlop("replication", "set", bucket, f"s3://{bucket}", "--prefix=x", status=1).stderr
    assert options(admin, bucket) == {**before, "bandwidth": 1 << 20}


@pytest.mark.parametrize("versioned", [False, True])
def test_only_the_deletes_of_clients_reach_the_cloud(admin, bucket, cloud, replicate, versioned):
    def expire():
        admin.orlop("job", "start", "lifecycle", f"ais://{bucket}", "--wait", status=None)  # the job may be running already
        return not s3.list_objects_v2(Bucket=bucket, Prefix="step-")["KeyCount"]

    def archived():
        admin.orlop("replication", "wait", bucket)
        return sorted(cloud.names(bucket))

    s3 = admin.s3()
    if versioned:
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    write(s3, bucket, "deleted", "deleted-later", *NAMES)
    replicate()
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [{**EXPIRE_ALL["Rules"][0], "Filter": {"Prefix": "step-"}}]})
    until("the expiry", expire, every=0.5)
    s3.delete_object(Bucket=bucket, Key="deleted")
    assert archived() == ["deleted-later", *NAMES]

    replicate("--max-backlog=1")
    admin.orlop("replication", "resync", bucket, "--allow-loss")
    assert archived() == ["deleted-later", *NAMES]
    admin.orlop("replication", "verify", bucket)

    cloud.fail()
    s3.delete_object(Bucket=bucket, Key="deleted-later")
    for _ in range(3):
        write(s3, bucket, "deleted-later")
        s3.delete_object(Bucket=bucket, Key="deleted-later")
    until("the dropped backlog", lambda: admin.json("replication", "show", bucket, status=None)["comparing"], every=0.5)
    cloud.recover()
    assert archived() == NAMES


@pytest.mark.parametrize("versioned", [False, True])
def test_an_expiry_during_the_repair_of_a_copy_is_no_delete(admin, bucket, cloud, replicate, versioned):
    def respond_late(method, name, _):
        if method == "PUT" and name == key:
            cloud.objects[key] = copy
            expired.wait()

    def expire():
        admin.orlop("job", "start", "lifecycle", f"ais://{bucket}", "--wait", status=None)
        return not s3.list_objects_v2(Bucket=bucket)["KeyCount"]

    s3, key, expired = admin.s3(), f"{bucket}/last", threading.Event()
    if versioned:
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    write(s3, bucket, "last")
    replicate()
    copy, cloud.before = cloud.objects.pop(key), respond_late
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration=EXPIRE_ALL)
    try:
        until("the expiry", expire, every=0.2)
    finally:
        expired.set()
    admin.orlop("replication", "wait", bucket)
    assert cloud.names(bucket) == ["last"]


def test_set_overwrites_no_object_of_another_writer(admin, bucket, cloud, replicate):
    for name in NAMES:
        cloud.objects[f"{bucket}/{name}"] = b"theirs", {"ETag": '"0"'}
    write(admin.s3(), bucket, NAMES[0])
    assert "destroy 1 of 4" in admin.orlop("replication", "set", bucket, f"s3://{bucket}", status=1).stderr
    assert cloud.objects[f"{bucket}/{NAMES[0]}"][0] == b"theirs"
    replicate("--allow-loss")
    assert [cloud.objects[f"{bucket}/{name}"][0] for name in NAMES] == [b"weights", *[b"theirs"] * 3]
