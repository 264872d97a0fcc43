"""The data of deleted objects can be made to leave the files of nodes and gateways."""

import os

import pytest
from botocore.exceptions import ClientError

from lib.node import until

ERASE = "job", "start", "cleanup-store", "--erase", "--wait"
SIZES = 40, 5_000, 3_000_000  # in a table, in a blob file, and in a file or in slices


def files_with(folder, text):
    found = []
    for parent, _, names in os.walk(folder):
        for name in set(names) - {"reserve"}:
            try:
                with open(f"{parent}/{name}", "rb") as file:
                    found += [file.name] if text in file.read() else []
            except FileNotFoundError:  # The daemon has deleted it since the listing.
                continue
    return found


def body(word, size):
    return (word * size)[:size]


@pytest.mark.own_cluster
def test_no_file_has_erased_data(cluster, admin, bucket):
    s3 = admin.s3()
    admin.orlop("bucket", "settings", "set", f"ais://{bucket}", "versioning", "on")
    admin.orlop("bucket", "create", "ais://destroyed")
    admin.orlop("bucket", "create", "ais://coded", "-p", "redundancy=2+1")

    def write(when):
        for size in SIZES:
            s3.put_object(Bucket=bucket, Key=f"kept/{when}{size}", Body=body(b"kept-data ", size))
            s3.put_object(Bucket="destroyed", Key=f"{when}{size}", Body=body(b"whole-bucket ", size))
            for name in bucket, bucket, "coded":
                s3.put_object(Bucket=name, Key=f"person/{when}{size}", Body=body(b"private-data ", size))

    write("flushed")
    admin.orlop(*ERASE)
    write("journaled")
    for version in s3.list_object_versions(Bucket=bucket, Prefix="person/")["Versions"]:
        s3.delete_object(Bucket=bucket, Key=version["Key"], VersionId=version["VersionId"])
    admin.orlop("rm", "-r", "--force", "ais://coded/person/")
    left = " ".join(files_with(cluster.root, b"private-data"))
    assert ".sst" in left and ".blob" in left and "journal-" in left

    admin.orlop(*ERASE)
    assert files_with(cluster.root, b"private-data") == []

    admin.orlop("bucket", "rm", "--force", "ais://destroyed")  # only now, because that compacts the tables too
    admin.orlop(*ERASE)
    assert files_with(cluster.root, b"whole-bucket") == []

    s3.put_object(Bucket=bucket, Key="kept/later40", Body=body(b"kept-data ", 40))
    cluster.members[2].kill()
    refused = until("the refusal", lambda: (done := admin.orlop(*ERASE, status=None)).returncode and "is down" in done.stderr and done)
    assert "deleted data cannot be erased" in refused.stderr
    for member in cluster.members[:2]:
        member.kill()
    for member in cluster.members:
        member.start()
    cluster.settle().rebalanced()
    kept = s3.list_objects_v2(Bucket=bucket)["Contents"]
    assert len(kept) == 2 * len(SIZES) + 1
    for entry in kept:
        assert s3.get_object(Bucket=bucket, Key=entry["Key"])["Body"].read() == body(b"kept-data ", entry["Size"])


def test_an_erase_takes_no_limits(admin, bucket):
    assert "covers all buckets" in admin.orlop(*ERASE, f"ais://{bucket}", status=None).stderr
    assert "only to cleanup-store" in admin.orlop("job", "start", "scrub", "--erase", status=2).stderr


def test_a_gateway_drops_what_is_gone(user, bucket, gateway):
    direct, cached = user.s3(), user.s3(at=gateway)
    for name in "kept", "deleted-there", "deleted-elsewhere":
        direct.put_object(Bucket=bucket, Key=name, Body=body(f"data of {name} ".encode(), 5 << 20))
        cached.get_object(Bucket=bucket, Key=name)["Body"].read()
        until("both segments", lambda name=name: len(files_with(gateway.cache, f"data of {name}".encode())) == 2)

    cached.delete_object_tagging(Bucket=bucket, Key="kept")
    cached.delete_object(Bucket=bucket, Key="deleted-there")
    direct.delete_object(Bucket=bucket, Key="deleted-elsewhere")
    with pytest.raises(ClientError, match="NoSuchKey"):
        cached.get_object(Bucket=bucket, Key="deleted-elsewhere")
    until("the removal", lambda: not files_with(gateway.cache, b"data of deleted"))
    assert len(files_with(gateway.cache, b"data of kept")) == 2
