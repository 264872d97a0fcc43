"""The data of deleted objects can be made to leave the files of nodes and gateways."""

import os
import re
import shutil
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.exceptions import ClientError

from lib.accounts import admin_of
from lib.cluster import Cluster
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


@pytest.mark.own_cluster(past=True)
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


def refusal(admin):
    done = admin.orlop(*ERASE, status=1)
    return done.stdout + done.stderr


def follow(admin, message):
    """Runs the command that a refusal names."""
    admin.orlop(*re.search(r'"orlop ([^"]+)"', message)[1].split())


@pytest.mark.own_cluster(mountpaths=3, past=True)
def test_an_erase_names_what_a_change_of_disks_has_left(cluster, admin):
    s3, member = admin.s3(), cluster.members[2]
    disk, node = member.dirs[1], ("--node", member.ids()["target"])
    admin.orlop("bucket", "create", "ais://large", "-p", "chunks.objsize_limit=64KiB", "-p", "chunks.chunk_size=32KiB")
    admin.orlop("bucket", "create", "ais://mirrored", "-p", "mirror.enabled=true", "-p", "mirror.copies=2")
    for i in range(24):
        for name in "large", "mirrored":
            s3.put_object(Bucket=name, Key=f"o{i}", Body=body(b"private-data ", 128_000))
    admin.orlop("mountpath", "detach", "--give-up", disk, *node)
    cluster.rebalanced().idle()
    admin.orlop("config", "set", "resilver.enabled=false")
    admin.orlop("mountpath", "attach", "--anew", disk, *node)
    cluster.rebalanced()
    for name in "large", "mirrored":
        admin.orlop("rm", "-r", "--force", f"ais://{name}")

    (aside,) = set(re.findall(r'"rm -r ([^"]+)"', refusal(admin)))  # Every line must have the whole path.
    assert aside.startswith(f"{disk}/orlop/old-") and files_with(aside, b"private-data")
    shutil.rmtree(aside)
    assert "job start resilver" in (message := refusal(admin))
    follow(admin, message)
    cluster.rebalanced()
    note = next(note for note in admin.json("health", status=None)["notes"] if "keeps chunks" in note)
    assert "detach" not in note and "cannot be recovered" in note
    assert "--lost-disks" in (message := refusal(admin)) and files_with(member.dir, b"private-data")
    follow(admin, message)

    (quarantine := disk / "orlop/quarantine").mkdir()
    (quarantine / "row").write_bytes(b"private-data")
    assert f"rm -r {quarantine}" in refusal(admin)
    (quarantine / "row").unlink()
    admin.orlop("config", "set", "space.keep_removed=1h")
    admin.orlop("bucket", "rm", "--force", "ais://large")
    assert "bucket purge --all" in refusal(admin)
    admin.orlop("bucket", "purge", "--all", "--force")
    admin.orlop(*ERASE)
    assert files_with(cluster.root, b"private-data") == []


def test_an_erase_reaches_a_target_before_the_purge(tmp_path):
    cluster = Cluster(0, 0, both=3, secure=True, faults=False)
    late, release = cluster.members[2], tmp_path / "release"
    late.env.update(ORLOP_FAULT="point:cluster.publish.fewer_buckets:1:hold", ORLOP_FAULT_RELEASE=str(release),
                    ORLOP_LOG_LEVEL="debug")
    with cluster, ThreadPoolExecutor(1) as pool:
        admin = admin_of(cluster.rebalanced())
        admin.orlop("config", "set", "space.keep_removed=1h")
        admin.orlop("bucket", "create", "ais://purged")
        admin.orlop("put", "-", "ais://purged/a", stdin="private-data")
        admin.orlop("bucket", "rm", "--force", "ais://purged")
        try:
            admin.orlop("bucket", "purge", "--all", "--force")
            until("the late target", lambda: "held at the fault point" in late.log())
            erase = pool.submit(admin.orlop, *ERASE)
            until("the erase", lambda: "an erase waits for the latest" in late.log() or erase.done())
            assert not erase.done(), erase.result()
        finally:
            release.touch()
        erase.result()
        assert files_with(cluster.root, b"private-data") == []


@pytest.mark.parametrize("redundancy", [1, 3])
def test_an_erase_awaits_only_the_earlier_uploads_that_are_sending(cluster, admin, redundancy):
    s3, bucket = admin.s3(), f"uploads{redundancy}"
    admin.orlop("bucket", "create", f"ais://{bucket}", "-p", f"redundancy={redundancy}")

    def begin(name, data):
        upload = {"Bucket": bucket, "Key": name, "UploadId": s3.create_multipart_upload(Bucket=bucket, Key=name)["UploadId"]}
        s3.upload_part(**upload, PartNumber=1, Body=body(data, 100_000))
        return upload

    begin("abandoned", b"abandoned-data ")
    assert f"uploads rm ais://{bucket}/abandoned" in (message := refusal(admin)) and files_with(cluster.root, b"abandoned-data")
    follow(admin, message)

    sending = begin("sending", b"abandoned-data ")
    job = admin.json(*ERASE[:-1])["job"]
    for _ in range(24):  # This takes longer than an upload may be idle.
        s3.upload_part(**sending, PartNumber=2, Body=b"more")
        time.sleep(0.5)
    later = begin("later", b"later-data ")
    s3.abort_multipart_upload(**sending)
    admin.orlop("job", "wait", job)
    assert files_with(cluster.root, b"abandoned-data") == [] and files_with(cluster.root, b"later-data")
    s3.abort_multipart_upload(**later)


def test_an_erase_names_an_unflushed_append(admin, bucket):
    with admin.wire() as w:
        assert w.append(bucket, "log", "", b"unflushed")[0] == 200
    assert f"--appends ais://{bucket}/log" in (message := refusal(admin))
    follow(admin, message)


def test_rm_deletes_all_versions_of_a_name(admin, user, bucket):
    s3, uri = user.s3(), f"ais://{bucket}/a"

    def names():
        listed = s3.list_object_versions(Bucket=bucket)
        return [v["Key"] for v in listed.get("Versions", []) + listed.get("DeleteMarkers", [])]

    s3.put_object(Bucket=bucket, Key="never-versioned", Body=b"x")
    admin.orlop("rm", "--all-versions", f"ais://{bucket}/never-versioned")
    s3.put_object(Bucket=bucket, Key="a", Body=b"null")
    admin.orlop("bucket", "settings", "set", f"ais://{bucket}", "versioning", "on")
    for name in "a", "a", "ab":
        s3.put_object(Bucket=bucket, Key=name, Body=b"x")
    s3.delete_object(Bucket=bucket, Key="a")
    assert len(admin.orlop("rm", "--all-versions", "--dry-run", uri).stdout.splitlines()) == 4 == len(names()) - 1
    admin.orlop("rm", "--all-versions", "-r", uri, status=2)
    admin.orlop("rm", "--all-versions", uri)
    assert names() == ["ab"]
    admin.orlop("rm", "--all-versions", uri, status=3)
    admin.orlop("rm", "--all-versions", "--force", uri)

    s3.put_object(Bucket=bucket, Key="a/deleted", Body=b"x")
    s3.delete_object(Bucket=bucket, Key="a/deleted")
    assert "is a directory" in admin.orlop("rm", "--all-versions", "--force", f"{uri}/", status=1).stderr
    admin.orlop("rm", "--all-versions", f"{uri}/deleted")
    admin.orlop("rm", "--all-versions", "--force", f"{uri}/")
