"""Appends that were never flushed show in `du --all`, and in `uploads` only with --appends."""

import json

import pytest

from lib.node import until

MIB = 1 << 20


def lines(account, *words, **options):
    return [json.loads(line) for line in account.orlop("--json", *words, **options).stdout.splitlines()]


def begin(w, bucket, name, *pieces):
    handle = ""
    for piece in pieces:
        status, handle, body = w.append(bucket, name, handle, piece)
        assert status == 200, body
    return handle


def large_files(cluster):
    disks = [disk for m in cluster.targets for disk in m.dirs]
    try:
        return [f for disk in disks for f in disk.glob("orlop/*/**/*") if not {"reserve", "records", "control"} & set(f.parts) and f.stat().st_size > MIB]
    except FileNotFoundError:
        return ["being deleted"]


@pytest.mark.parametrize("redundancy", ["1", "3", "2+1"])
def test_they_are_counted_listed_and_removed(admin, user, bucket, gateway, redundancy):
    admin.orlop("bucket", "props", "set", f"ais://{bucket}", f"redundancy={redundancy}", "--wait")
    top, s3 = f"ais://{bucket}", user.s3()
    upload = s3.create_multipart_upload(Bucket=bucket, Key="d/upload")["UploadId"]
    with user.wire() as w:
        handles = {f"d/{i}": begin(w, bucket, f"d/{i}", b"a" * 1000, b"b" * 500) for i in range(6)}
        w.expect(w.flush(bucket, "flushed", begin(w, bucket, "flushed", b"done")))

        assert [u["id"] for u in lines(user, "uploads", "ls", top)] == [upload]
        assert [u["UploadId"] for u in s3.list_multipart_uploads(Bucket=bucket)["Uploads"]] == [upload]
        for at in (None, gateway):
            listed = {u["uri"]: u["bytes"] for u in lines(user, "uploads", "ls", "--appends", top, at=at)}
            assert listed == {f"{top}/{name}": 1500 for name in handles} | {f"{top}/d/upload": 0}
        counted = [line.split()[:3] for line in user.orlop("du", "--all", top).stdout.splitlines() if "unflushed appends" in line]
        assert counted == [["8.8", "KiB", "6"]] * 2  # the folder, and the bucket

        user.orlop("uploads", "rm", "-r", top)
        assert "--appends" in user.orlop("uploads", "rm", "-r", top, status=None).stderr
        assert user.orlop("uploads", "rm", "-r", "--appends", "--older-than", "1h", top, status=None).returncode != 0
        w.expect(w.flush(bucket, "d/0", handles.pop("d/0")))
        assert len(lines(user, "uploads", "rm", "-r", "--appends", top)) == len(handles)
        for name, handle in handles.items():
            assert w.flush(bucket, name, handle)[0] == 404
            assert w.get(bucket, name)[0] == 404
        assert w.expect(w.get(bucket, "d/0"))[2] == b"a" * 1000 + b"b" * 500
    assert lines(user, "uploads", "ls", "--appends", top) == []
    assert "unflushed" not in user.orlop("du", "--all", top).stdout


@pytest.mark.parametrize("redundancy", ["1", "3"])
def test_removing_one_frees_the_deleted_object(cluster, admin, bucket, redundancy):
    admin.orlop("bucket", "props", "set", f"ais://{bucket}", f"redundancy={redundancy}", "--wait")
    with admin.wire() as w:
        w.expect(w.put(bucket, "log", bytes(9 * MIB)))
        begin(w, bucket, "log", b"")
    admin.orlop("rm", f"ais://{bucket}/log")
    (listed,) = lines(admin, "uploads", "ls", "--appends", f"ais://{bucket}")
    assert listed["bytes"] == 9 * MIB
    assert admin.orlop("du", "--all", f"ais://{bucket}/log").stderr == ""
    assert large_files(cluster)
    admin.orlop("uploads", "rm", f"ais://{bucket}/log", listed["id"])
    until("the space to be free", lambda: not large_files(cluster))


@pytest.mark.parametrize("redundancy", ["1", "3"])
def test_its_id_is_no_upload(admin, bucket, redundancy):
    admin.orlop("bucket", "props", "set", f"ais://{bucket}", f"redundancy={redundancy}", "--wait")
    reader = admin.add_user(f"--bucket={bucket}=ro")
    with admin.wire() as w:
        handle = begin(w, bucket, "log", b"line")
        (listed,) = lines(admin, "uploads", "ls", "--appends", f"ais://{bucket}")
        assert w.upload_part(bucket, "log", listed["id"], 1, b"other")[0] == 404
        assert w.upload_complete(bucket, "log", listed["id"], [1])[0] == 404
        assert "requires permission to write" in reader.orlop("du", "--all", f"ais://{bucket}").stderr
        assert reader.orlop("uploads", "rm", "--appends", f"ais://{bucket}/log", status=None).returncode != 0
        w.expect(w.flush(bucket, "log", handle))
        assert w.expect(w.get(bucket, "log"))[2] == b"line"
