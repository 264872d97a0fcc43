"""A typing mistake or a reused name gives nobody a right, and a rule means what it says."""

import json
import urllib.parse

import pytest
from botocore.exceptions import ClientError


def test_a_mistyped_name_gets_no_key(admin, user):
    name = user.name.upper()
    assert "does not exist" in admin.orlop("s3", "key", "add", name, status=1).stderr
    assert name not in admin.orlop("s3", "key", "ls").stdout
    key = admin.json("s3", "key", "add", name, "--yes")
    admin.orlop("s3", "key", "rotate", key["access_key"])
    assert "unrestricted" in admin.orlop("s3", "key", "ls", name).stdout
    assert user.s3_key and "unrestricted" not in admin.orlop("s3", "key", "ls", user.name).stdout


@pytest.mark.parametrize("right", ["policy", "object ACL", "owner", "nothing"])
def test_the_name_of_a_removed_user(admin, bucket, right):
    old = admin.add_user("--all=rw,CREATE-BUCKET")
    if right == "policy":
        statement = {"Effect": "Allow", "Principal": {"AWS": f"arn:aws:iam::1:user/{old.name}"}, "Action": "s3:GetObject",
                     "Resource": f"arn:aws:s3:::{bucket}/*"}
        admin.orlop("bucket", "settings", "set", f"ais://{bucket}", "policy", json.dumps({"Statement": [statement]}))
    elif right == "object ACL":
        admin.s3().put_object(Bucket=bucket, Key="o", GrantRead=f"id={old.name}")
    elif right == "owner":
        old.s3().create_bucket(Bucket=f"{bucket}-own")
    admin.orlop("user", "rm", old.name)
    if right != "nothing":
        for words in ["user", "add", old.name], ["s3", "key", "add", old.name, "--yes"]:
            assert f"orlop user release '{old.name}'" in admin.orlop(*words, status=None).stderr
        assert old.name not in admin.orlop("user", "ls").stdout.split()
        admin.orlop("user", "release", old.name)
    admin.orlop("user", "add", old.name)
    if right == "policy":
        admin.orlop("user", "rm", old.name)
        assert f"ais://{bucket}" in admin.orlop("user", "add", old.name, status=None).stderr, "a release holds once"
        assert old.name not in admin.orlop("user", "ls").stdout.split()


def test_a_prefix_is_a_folder(admin, bucket):
    member = admin.add_user(f"--prefix={bucket}/team-a=rw")
    member.orlop("put", "-", f"ais://{bucket}/team-a/plan", stdin="ours")
    admin.orlop("put", "-", f"ais://{bucket}/team-abc/plan", stdin="theirs")
    assert member.wire().get(bucket, "team-abc/plan")[0] == 403


def test_the_user_of_a_folder_needs_no_final_slash(admin, bucket, tmp_path):
    member, folder = admin.add_user(f"--prefix={bucket}/team-a=rw"), f"ais://{bucket}/team-a"
    for name in "team-a/d/plan", "team-abc/plan":
        admin.orlop("put", "-", f"ais://{bucket}/{name}", stdin="four")
    for client, where in (admin, tmp_path / "admin"), (member, tmp_path / "member"):
        client.orlop("get", "-r", folder, where)
        assert [str(p.relative_to(where)) for p in where.rglob("plan")] == ["team-a/d/plan"]
    assert member.orlop("find", folder).stdout == admin.orlop("find", folder).stdout
    assert member.orlop("du", "--all", folder).stdout == admin.orlop("du", "--all", folder + "/").stdout
    for words in ["du"], ["find"], ["rm", "-r"]:
        assert "no permission" in member.orlop(*words, f"ais://{bucket}/team", status=1).stderr
    member.orlop("rm", "-r", folder)
    assert admin.orlop("find", f"ais://{bucket}").stdout.split() == [f"ais://{bucket}/team-abc/plan"]


def test_a_rule_that_forbids_deleting_protects_the_bucket(admin, bucket):
    everything = "--all=rw,CREATE-BUCKET,DESTROY-BUCKET,MOVE-BUCKET"
    reader, writer = (admin.add_user(everything, f"--bucket={bucket}={rule}") for rule in ("ro", "rw"))
    assert reader.wire().destroy_bucket(bucket)[0] == 403
    assert "no permission" in reader.orlop("bucket", "mv", f"ais://{bucket}", f"ais://{bucket}-new", status=None).stderr
    with pytest.raises(ClientError, match="AccessDenied"):
        reader.s3().delete_bucket(Bucket=bucket)
    reader.orlop("bucket", "create", f"ais://{bucket}-other")
    assert reader.wire().destroy_bucket(f"{bucket}-other")[0] == writer.wire().destroy_bucket(bucket)[0] == 200


def test_a_condition_on_the_etag_requires_reading(admin, user, bucket):
    writer = admin.add_user(f"--bucket={bucket}=PUT,DELETE-OBJECT,MOVE-OBJECT")
    s3, path = writer.s3(), f"/v1/objects/{bucket}/o"
    right = s3.put_object(Bucket=bucket, Key="o", Body=b"yes", IfNoneMatch="*")["ETag"]
    for etag in right, '"0"':
        for call in s3.put_object, s3.delete_object:
            with pytest.raises(ClientError, match="AccessDenied"):
                call(Bucket=bucket, Key="o", IfMatch=etag)
        assert s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "o", "ETag": etag}]})["Errors"][0]["Code"] == "AccessDenied"
        for method, header in ("PUT", "If-Match"), ("PUT", "If-None-Match"), ("DELETE", "If-Match"):
            assert writer.wire().request(method, path, b"", {header: etag})[0] == 403
        for source, parameter, to in ("o", "from-if", "other"), ("other", "to-if", "o"):
            query = urllib.parse.urlencode({parameter: etag})
            rename = json.dumps({"action": "rename-obj", "name": to})
            assert writer.wire().request("POST", f"/v1/objects/{bucket}/{source}?{query}", rename)[0] == 403
    user.s3().put_object(Bucket=bucket, Key="o", Body=b"yes", IfMatch=right)
    assert user.wire().request("PUT", path, b"no", {"If-Match": right})[0] == 200


def test_a_quota_that_covers_nothing_says_so(admin, bucket):
    member = admin.add_user("--all=rw,CREATE-BUCKET")
    words = ["quota", "set", f"user:{member.name}"]
    assert "covers nothing yet" in admin.orlop(*words, "--size=1GiB").stderr
    assert "covers nothing" not in admin.orlop(*words, "--requests=1000").stderr
    member.orlop("bucket", "create", f"ais://{bucket}-own")
    assert "covers nothing" not in admin.orlop(*words, "--size=2GiB").stderr
