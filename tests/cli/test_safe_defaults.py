"""In a script and with the default options, a command destroys only what it names."""

import os
import shlex
import time

import pytest

pytestmark = pytest.mark.same_user
RUN, NEIGHBORS = ["run1", "run1/a", "run1/d/b"], ["run1-final.pt", "run10/a"]


def write(who, bucket, *names, data=None):
    with who.folder_wire() as w:
        for name in names:
            w.expect(w.put(bucket, name, data or name.encode()))


def read(who, bucket):
    with who.folder_wire() as w:
        return {name: w.expect(w.get(bucket, name))[2] for name in w.names(bucket)}


@pytest.mark.parametrize(("verb", "to", "left"), [("rm", None, []), ("mv", "run10/", ["run10/" + n for n in RUN]),
                                                  ("cp", "copy/", [*RUN, *("copy/" + n for n in RUN)])])
def test_a_folder_does_not_include_its_neighbors(folder_user, bucket, verb, to, left):
    write(folder_user, bucket, *RUN, *NEIGHBORS)
    done = folder_user.orlop(verb, "-r", f"ais://{bucket}/team/run1", *([f"ais://{bucket}/team/{to}"] if to else []))
    assert sorted(read(folder_user, bucket)) == sorted(left + NEIGHBORS) and not done.stderr


def test_a_partial_name_fails_with_a_remedy(folder_user, bucket, tmp_path):
    write(folder_user, bucket, *NEIGHBORS)
    top = f"ais://{bucket}/team/"
    assert "--glob" in folder_user.orlop("rm", "-r", "--force", top + "run1", status=3).stderr
    for to in top + "old/", tmp_path:
        assert "--include" in folder_user.orlop("mv", "-r", top + "run1", to, status=3).stderr
    assert list(read(folder_user, bucket)) == NEIGHBORS
    folder_user.orlop("cp", "-r", top + "run1", top + "d/")  # a copy still takes it
    folder_user.orlop("mv", "-r", top + "d/", top + "old/", "--include", "/run1*")
    folder_user.orlop("rm", "--glob", "--force", top + "run1**")
    assert list(read(folder_user, bucket)) == ["old/" + n for n in NEIGHBORS]


def test_a_restore_leaves_the_neighbors_alone(admin, bucket):
    admin.orlop("bucket", "settings", "set", f"ais://{bucket}", "versioning", "on")
    write(admin, bucket, "run1/a", "run10/a", "z", data=b"old")
    at = admin.json("versions", "ls", f"ais://{bucket}/z")["modified"]
    write(admin, bucket, "run1/a", "run10/a", "run10/b", data=b"new")
    restore = "versions", "restore", "-r", "--delete", "--at", at
    assert "partial names" in admin.orlop(*restore, f"ais://{bucket}/run", status=3).stderr
    admin.orlop(*restore, f"ais://{bucket}/run1")
    assert read(admin, bucket) == {"run1/a": b"old", "run10/a": b"new", "run10/b": b"new", "z": b"old"}


def test_a_move_to_a_folder_goes_into_it(folder_user, bucket, tmp_path):
    write(folder_user, bucket, "inbox/first", "c", "d")
    for name, options in ("a", []), ("b", ["-r"]):
        (tmp_path / name).write_text(name)
        folder_user.orlop("mv", *options, tmp_path / name, f"ais://{bucket}/team/inbox")
    folder_user.orlop("mv", f"ais://{bucket}/team/c", f"ais://{bucket}/team/inbox")
    folder_user.orlop("mv", f"ais://{bucket}/team/d", f"ais://{bucket}/team/in")
    assert read(folder_user, bucket) == {"in": b"d", "inbox/a": b"a", "inbox/b": b"b", "inbox/c": b"c", "inbox/first": b"inbox/first"}


def test_sync_compares_the_data_of_an_object_without_a_checksum(folder_user, bucket, tmp_path):
    s3, where = folder_user.s3(), {"Bucket": bucket, "Key": "team/good/weights"}
    where["UploadId"] = s3.create_multipart_upload(**where)["UploadId"]
    part = {"PartNumber": 1, "ETag": s3.upload_part(**where, PartNumber=1, Body=b"good")["ETag"]}
    s3.complete_multipart_upload(**where, MultipartUpload={"Parts": [part]})
    write(folder_user, bucket, "serving/weights", data=b"poor")
    (tmp_path / "weights").write_bytes(b"poor")
    os.utime(tmp_path / "weights", (time.time() + 3600,) * 2)
    for to in f"ais://{bucket}/team/serving", tmp_path:
        assert [folder_user.json("sync", f"ais://{bucket}/team/good", to)["copied"] for _ in range(2)] == [1, 0]
    assert read(folder_user, bucket)["serving/weights"] == (tmp_path / "weights").read_bytes() == b"good"


@pytest.mark.parametrize("data", ["old", "new", "large" * 100_000], ids=len)
def test_an_upload_replaces_all_metadata(folder_user, bucket, tmp_path, data):
    def metadata_after(change):
        s3.put_object(Bucket=bucket, Key="team/o", Body=b"old", ContentEncoding="gzip", Metadata={"label": "cat"})
        change()
        head = s3.head_object(Bucket=bucket, Key="team/o")
        return head.get("ContentEncoding"), head["Metadata"]

    s3 = folder_user.s3()
    (tmp_path / "o").write_text(data)
    assert metadata_after(lambda: folder_user.orlop("cp", tmp_path / "o", f"ais://{bucket}/team/o")) == (None, {})
    assert metadata_after(lambda: folder_user.orlop("put", "-", f"ais://{bucket}/team/o", "--custom=x-amz-meta-a=b", stdin=data)) == (None, {"a": "b"})
    assert metadata_after(lambda: write(folder_user, bucket, "o", data=data.encode())) == ("gzip", {"label": "cat"})  # as AIStore's clients expect


def test_shard_create_leaves_no_rest_of_a_longer_series(folder_user, bucket, tmp_path):
    for i in range(5):
        (tmp_path / f"{i}.jpg").write_text("picture")
    create = "shard", "create", tmp_path, f"ais://{bucket}/team/it's-%02d.tar", "--size=1", "--overwrite"
    folder_user.orlop(*create)
    write(folder_user, bucket, "it's-009.tar", "it's-09.zip")  # other series
    folder_user.orlop("rm", f"ais://{bucket}/team/it's-02.tar")
    before = read(folder_user, bucket)
    remedy = shlex.split(folder_user.orlop(*create, "--include=[34].jpg", status=1).stderr.splitlines()[-1])
    assert read(folder_user, bucket) == before and remedy[0] == "orlop"
    folder_user.orlop(*remedy[1:])
    folder_user.orlop(*create, "--include=[34].jpg")
    assert list(read(folder_user, bucket)) == ["it's-00.tar", "it's-009.tar", "it's-01.tar", "it's-09.zip"]


def test_shard_create_refuses_numbered_files_of_one_sample(folder_user, bucket, tmp_path):
    def create(*names, status, options=()):
        for name in names:
            (tmp_path / name).write_text(name)
        return folder_user.orlop("shard", "create", "--overwrite", *options, tmp_path, f"ais://{bucket}/team/s.tar", status=status).stderr

    create("a.mp3", "a.mp4", "cat.7.jpg", "cat.7.txt", "clip.frame0.jpg", "clip.frame1.jpg", "dog.8.jpg", status=0)
    before = read(folder_user, bucket)
    assert "cat.10.jpg and cat.7.jpg would become one sample" in create("cat.10.jpg", status=2)
    assert "would both become the sample dog_8" in create("dog_8.txt", status=2, options=["--dot=last"])
    assert "first or last" in create(status=2, options=["--dot=middle"])
    assert read(folder_user, bucket) == before


def test_a_job_stops_when_its_bucket_becomes_read_only(admin, user, bucket):
    with user.wire() as w:
        job = w.expect(w.action("DELETE", f"/v1/buckets/{bucket}", "delete-listrange", {"template": "{0..9999999}"}))[2].decode()
    admin.orlop("bucket", "props", "set", f"ais://{bucket}", "access=ro")
    assert "has become read-only" in admin.orlop("job", "wait", job, status=1).stderr


def test_ranges_of_two_versions_are_not_joined(cluster, folder_user, bucket, gateway):
    path = f"/v1/objects/{bucket}/team/o"
    for at in *cluster.members, gateway:
        write(folder_user, bucket, "o", data=b"old-old-")
        with folder_user.wire(at) as w:
            wanted = {"If-Match": w.expect(w.request("GET", path))[1]["ETag"], "Range": "bytes=4-"}
            assert w.request("GET", path, None, wanted)[::2] == (206, b"old-")
            write(folder_user, bucket, "o", data=b"NEW-NEW-")
            assert w.request("GET", path, None, {**wanted, "If-Match": "*"})[::2] == (206, b"NEW-")
            assert [w.request(method, path, None, wanted)[0] for method in ("GET", "HEAD")] == [412, 412]


@pytest.mark.parametrize("command", [["cp", "-r"], ["put", "-r"], ["sync"]])
def test_filters_of_other_tools_upload_nothing(folder_user, bucket, tmp_path, command):
    (tmp_path / "private").mkdir()
    (tmp_path / "private/key").write_text("secret")
    for option in "--exclude=private\\", "--exclude=- private", "--include=*/":
        folder_user.orlop(*command, tmp_path, f"ais://{bucket}/team/", option, status=2)
    assert not read(folder_user, bucket)


def test_a_move_needs_the_scheme_of_a_bucket(folder_user, bucket, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(folder_user, bucket, "a")
    assert f"ais://{bucket}/team/b" in folder_user.orlop("mv", f"ais://{bucket}/team/a", f"{bucket}/team/b", status=2).stderr
    assert read(folder_user, bucket) == {"a": b"a"} and not os.listdir()
