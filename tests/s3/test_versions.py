"""Buckets that keep versions: ids, delete markers, "null", listings, conditions, copies; and locks on versions."""

import datetime
import json
import urllib.request

import pytest
from botocore.exceptions import ClientError

from conftest import Cluster, client, refusal
from lib.orlop import Node


def enable(s3, bucket, status="Enabled"):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})
    assert s3.get_bucket_versioning(Bucket=bucket)["Status"] == status


def put(s3, bucket, key, body, **args):
    return s3.put_object(Bucket=bucket, Key=key, Body=body, **args).get("VersionId")


def read(s3, bucket, key, version=None):
    r = s3.get_object(Bucket=bucket, Key=key, **({"VersionId": version} if version else {}))
    return r["Body"].read()


def listed(s3, bucket, **args):
    """[(key, id, latest, marker)] over as many pages as it takes."""
    out = []
    for page in s3.get_paginator("list_object_versions").paginate(Bucket=bucket, **args):
        rows = [(v["Key"], v["LastModified"], v["VersionId"], v["IsLatest"], False) for v in page.get("Versions", [])]
        rows += [(v["Key"], v["LastModified"], v["VersionId"], v["IsLatest"], True) for v in page.get("DeleteMarkers", [])]
        out += rows
    return [(k, i, latest, marker) for k, _, i, latest, marker in out]


@pytest.fixture
def kept(s3, bucket):
    enable(s3, bucket)
    yield bucket
    for key, version, _, _ in listed(s3, bucket):
        s3.delete_object(Bucket=bucket, Key=key, VersionId=version)


def test_life(s3, kept):
    bodies = [b"one", b"2" * 100_000, b""]
    ids = [put(s3, kept, "a/b", body) for body in bodies]
    assert len(set(ids)) == 3
    assert s3.head_object(Bucket=kept, Key="a/b")["VersionId"] == ids[2]
    assert [read(s3, kept, "a/b", i) for i in ids] == bodies
    assert s3.get_object(Bucket=kept, Key="a/b", VersionId=ids[1], Range="bytes=5-9")["Body"].read() == b"22222"
    gone = s3.delete_object(Bucket=kept, Key="a/b")
    assert gone["DeleteMarker"] and gone["VersionId"] not in ids
    assert refusal(s3.get_object, Bucket=kept, Key="a/b") == ("NoSuchKey", 404)
    assert s3.list_objects_v2(Bucket=kept)["KeyCount"] == 0
    assert refusal(s3.get_object, Bucket=kept, Key="a/b", VersionId=gone["VersionId"]) == ("MethodNotAllowed", 405)
    assert refusal(s3.delete_bucket, Bucket=kept) == ("BucketNotEmpty", 409)
    assert s3.delete_object(Bucket=kept, Key="a/b", VersionId=gone["VersionId"])["DeleteMarker"]
    assert read(s3, kept, "a/b") == b""
    r = s3.delete_object(Bucket=kept, Key="a/b", VersionId=ids[2])  # the one before comes back, as it was
    assert r["VersionId"] == ids[2] and "DeleteMarker" not in r
    assert read(s3, kept, "a/b") == bodies[1] and s3.head_object(Bucket=kept, Key="a/b")["VersionId"] == ids[1]
    assert refusal(s3.get_object, Bucket=kept, Key="a/b", VersionId=ids[2]) == ("NoSuchVersion", 404)
    assert refusal(s3.get_object, Bucket=kept, Key="a/b", VersionId="rubbish") == ("InvalidArgument", 400)
    assert [v[1:3] for v in listed(s3, kept)] == [(ids[1], True), (ids[0], False)]


def test_null(s3, bucket):
    s3.put_object(Bucket=bucket, Key="o", Body=b"before")
    enable(s3, bucket)
    one = put(s3, bucket, "o", b"one")
    assert read(s3, bucket, "o", "null") == b"before"
    enable(s3, bucket, "Suspended")
    assert put(s3, bucket, "o", b"null again") is None
    assert sorted(v[1] for v in listed(s3, bucket)) == sorted(["null", one])
    assert read(s3, bucket, "o", "null") == b"null again" and read(s3, bucket, "o", one) == b"one"
    assert s3.delete_object(Bucket=bucket, Key="o")["VersionId"] == "null"
    assert [v[1:] for v in listed(s3, bucket) if v[3]] == [("null", True, True)]
    for version in ("null", one):
        s3.delete_object(Bucket=bucket, Key="o", VersionId=version)
    assert listed(s3, bucket) == []


def test_lists(s3, kept):
    want = []
    for key in ("a/1", "a/2", "b", "c/3", "d"):
        ids = [put(s3, kept, key, b"x") for _ in range(3)]
        want += [(key, i) for i in reversed(ids)]
    s3.delete_object(Bucket=kept, Key="b")
    assert [v[:2] for v in listed(s3, kept) if not v[3]] == want
    assert len(listed(s3, kept)) == 16
    for size in (1, 2, 7):
        assert sorted(listed(s3, kept, PaginationConfig={"PageSize": size})) == sorted(listed(s3, kept))
    page = s3.list_object_versions(Bucket=kept, Delimiter="/")
    assert [p["Prefix"] for p in page["CommonPrefixes"]] == ["a/", "c/"]
    assert len(page["Versions"]) == 6 and len(page["DeleteMarkers"]) == 1
    assert len(listed(s3, kept, Delimiter="/", PaginationConfig={"PageSize": 1})) == 7
    assert {v[0] for v in listed(s3, kept, Prefix="a/")} == {"a/1", "a/2"}
    assert {v[0] for v in listed(s3, kept, KeyMarker="b")} == {"c/3", "d"}
    assert [o["Key"] for o in s3.list_objects_v2(Bucket=kept)["Contents"]] == ["a/1", "a/2", "c/3", "d"]
    assert refusal(s3.list_object_versions, Bucket=kept, VersionIdMarker=want[0][1])[0] == "InvalidArgument"


def test_many_deletes(s3, kept):
    one, two = put(s3, kept, "o", b"1"), put(s3, kept, "o", b"2")
    r = s3.delete_objects(Bucket=kept, Delete={"Objects": [{"Key": "o", "VersionId": one}, {"Key": "o"}, {"Key": "none", "VersionId": one}]})
    assert len(r["Deleted"]) == 3 and "Errors" not in r
    assert r["Deleted"][0] == {"Key": "o", "VersionId": one}
    assert r["Deleted"][1]["DeleteMarker"]
    assert {v[1] for v in listed(s3, kept)} == {two, r["Deleted"][1]["DeleteMarkerVersionId"]}


def test_metadata_of_versions(s3, kept):
    old = put(s3, kept, "o", b"old", Metadata={"m": "1"}, Tagging="t=1")
    new = put(s3, kept, "o", b"new")
    s3.put_object_tagging(Bucket=kept, Key="o", VersionId=old, Tagging={"TagSet": [{"Key": "t", "Value": "2"}]})
    assert s3.get_object_tagging(Bucket=kept, Key="o", VersionId=old)["TagSet"] == [{"Key": "t", "Value": "2"}]
    assert s3.get_object_tagging(Bucket=kept, Key="o")["TagSet"] == []
    head = s3.head_object(Bucket=kept, Key="o", VersionId=old)
    assert head["Metadata"] == {"m": "1"} and head["VersionId"] == old and head["TagCount"] == 1
    attributes = s3.get_object_attributes(Bucket=kept, Key="o", VersionId=old, ObjectAttributes=["ObjectSize", "ETag"])
    assert attributes["ObjectSize"] == 3 and attributes["VersionId"] == old
    copy = s3.copy_object(Bucket=kept, Key="o", CopySource={"Bucket": kept, "Key": "o", "VersionId": old})
    assert copy["CopySourceVersionId"] == old and copy["VersionId"] not in (old, new)
    assert read(s3, kept, "o") == b"old" and len(listed(s3, kept)) == 3


def test_conditions(s3, kept):
    assert refusal(s3.put_object, Bucket=kept, Key="o", IfMatch="*")[1] == 404
    etag = s3.put_object(Bucket=kept, Key="o", Body=b"1", IfNoneMatch="*")["ETag"]
    assert refusal(s3.put_object, Bucket=kept, Key="o", IfNoneMatch="*") == ("PreconditionFailed", 412)
    version = put(s3, kept, "o", b"2", IfMatch=etag)
    assert refusal(s3.delete_object, Bucket=kept, Key="o", VersionId=version, IfMatch=etag) == ("PreconditionFailed", 412)
    s3.delete_object(Bucket=kept, Key="o")
    put(s3, kept, "o", b"3", IfNoneMatch="*")
    assert len(listed(s3, kept)) == 4


def test_uploads(s3, kept):
    old = put(s3, kept, "o", b"old")
    upload = s3.create_multipart_upload(Bucket=kept, Key="o")["UploadId"]
    part = s3.upload_part(Bucket=kept, Key="o", UploadId=upload, PartNumber=1, Body=b"new")
    done = s3.complete_multipart_upload(Bucket=kept, Key="o", UploadId=upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
    assert s3.head_object(Bucket=kept, Key="o")["VersionId"] == done["VersionId"]
    assert read(s3, kept, "o", old) == b"old"


def test_mfa_is_refused(s3, bucket):
    with pytest.raises(ClientError) as e:
        s3.put_bucket_versioning(Bucket=bucket, MFA="serial 123456", VersioningConfiguration={"Status": "Enabled", "MFADelete": "Enabled"})
    assert e.value.response["ResponseMetadata"]["HTTPStatusCode"] == 501


@pytest.fixture
def locked(s3, bucket):
    enable(s3, bucket)
    s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
    yield bucket
    for key, version, _, marker in listed(s3, bucket):
        if not marker:
            s3.put_object_legal_hold(Bucket=bucket, Key=key, VersionId=version, LegalHold={"Status": "OFF"})
        s3.delete_object(Bucket=bucket, Key=key, VersionId=version, BypassGovernanceRetention=True)


def in_days(n):
    return datetime.datetime.now(datetime.UTC).replace(microsecond=0) + datetime.timedelta(days=n)


def test_retention(s3, locked):
    one = put(s3, locked, "o", b"1", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=in_days(2))
    assert refusal(s3.delete_object, Bucket=locked, Key="o", VersionId=one) == ("AccessDenied", 403)
    r = s3.delete_objects(Bucket=locked, Delete={"Objects": [{"Key": "o", "VersionId": one}]})
    assert r["Errors"][0]["Code"] == "AccessDenied"
    put(s3, locked, "o", b"2")  # hides it, and no more
    s3.delete_object(Bucket=locked, Key="o")
    assert read(s3, locked, "o", one) == b"1"
    of = dict(Bucket=locked, Key="o", VersionId=one)
    assert refusal(s3.put_object_retention, **of, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": in_days(1)}) == ("AccessDenied", 403)
    s3.put_object_retention(**of, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": in_days(3)})
    s3.put_object_retention(**of, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": in_days(1)}, BypassGovernanceRetention=True)
    assert s3.get_object_retention(**of)["Retention"]["Mode"] == "GOVERNANCE"
    assert s3.head_object(**of)["ObjectLockMode"] == "GOVERNANCE"
    s3.delete_object(**of, BypassGovernanceRetention=True)


def test_legal_hold_and_defaults(s3, locked):
    version = put(s3, locked, "o", b"1", ObjectLockLegalHoldStatus="ON")
    of = dict(Bucket=locked, Key="o", VersionId=version)
    assert refusal(s3.delete_object, **of, BypassGovernanceRetention=True) == ("AccessDenied", 403)
    s3.put_object_legal_hold(**of, LegalHold={"Status": "OFF"})
    assert s3.get_object_legal_hold(**of)["LegalHold"]["Status"] == "OFF"
    s3.delete_object(**of)
    rule = {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}
    s3.put_object_lock_configuration(Bucket=locked, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled", "Rule": rule})
    assert s3.get_object_lock_configuration(Bucket=locked)["ObjectLockConfiguration"]["Rule"] == rule
    version = put(s3, locked, "o", b"2")
    assert s3.head_object(Bucket=locked, Key="o")["ObjectLockMode"] == "GOVERNANCE"
    assert refusal(s3.delete_object, Bucket=locked, Key="o", VersionId=version) == ("AccessDenied", 403)
    assert refusal(s3.put_bucket_versioning, Bucket=locked, VersioningConfiguration={"Status": "Suspended"}) == ("InvalidBucketState", 409)


def test_lock_needs_versions(s3, bucket):
    config = {"ObjectLockEnabled": "Enabled"}
    assert refusal(s3.put_object_lock_configuration, Bucket=bucket, ObjectLockConfiguration=config) == ("InvalidBucketState", 409)
    assert refusal(s3.get_object_lock_configuration, Bucket=bucket)[1] == 404
    assert refusal(s3.put_object, Bucket=bucket, Key="o", ObjectLockLegalHoldStatus="ON") == ("InvalidRequest", 400)


@pytest.mark.parametrize("copies", [1, 3])
def test_versions_move_with_their_name(copies):
    """A target joins: versions go where their names belong; meanwhile and afterwards all are read, written and ended."""
    with Cluster(1, 1, copies=copies, faults=False) as c:
        s3 = client(f"http://127.0.0.1:{c.proxies[0].port}/s3")
        s3.create_bucket(Bucket="moves")
        s3.put_object(Bucket="moves", Key="n0", Body=b"null")
        enable(s3, "moves")
        bodies = {}
        for i in range(60):
            for body in (b"%d" % i, b"x" * 50_000 + b"%d" % i):
                bodies[f"n{i}", put(s3, "moves", f"n{i}", body)] = body
            if i % 3 == 0:
                s3.delete_object(Bucket="moves", Key=f"n{i}")
        before = listed(s3, "moves")
        assert len(before) == 141
        c.join()
        for i in range(0, 60, 5):  # while they move
            bodies[f"n{i}", put(s3, "moves", f"n{i}", b"new")] = b"new"
            current = [v[1] for v in before if v[0] == f"n{i + 1}" and v[2]][0]
            s3.delete_object(Bucket="moves", Key=f"n{i + 1}", VersionId=current)
            bodies.pop((f"n{i + 1}", current), None)
        c.rebalanced()
        after = listed(s3, "moves")
        assert {v[:2] for v in after if not v[3]} == set(bodies) | {("n0", "null")}
        assert len([v for v in after if v[2]]) == 60
        assert all(read(s3, "moves", *of) == body for of, body in bodies.items())
        assert read(s3, "moves", "n0", "null") == b"null"


def test_versions_have_copies():
    """A mirrored bucket: a disk is lost, and every version is there, in its order."""
    with Node(3) as srv:
        s3 = client(f"{srv.url}/s3")
        s3.create_bucket(Bucket="mirrored")
        props = json.dumps({"action": "set-bprops", "value": {"mirror": {"enabled": True, "copies": 2}}}).encode()
        urllib.request.urlopen(urllib.request.Request(f"{srv.url}/v1/buckets/mirrored", props, {"Content-Type": "application/json"}, method="PATCH")).close()
        enable(s3, "mirrored")
        bodies = {}
        for i in range(20):
            for body in (b"%d" % i, b"x" * 50_000 + b"%d" % i, b"last"):
                bodies[f"n{i}", put(s3, "mirrored", f"n{i}", body)] = body
            if i % 3:
                s3.delete_object(Bucket="mirrored", Key=f"n{i}")
        before = listed(s3, "mirrored")
        assert srv.stop() == 0
        srv.dirs.pop()
        srv.start()
        s3 = client(f"{srv.url}/s3")
        assert listed(s3, "mirrored") == before
        assert all(read(s3, "mirrored", *of) == body for of, body in bodies.items())
        assert read(s3, "mirrored", "n0") == b"last"


@pytest.mark.parametrize("copies", [1, 3])
def test_null_while_names_move(copies):
    """The version called "null" is there once, also while the older one still lies where its name was before."""
    with Cluster(1, 1, copies=copies, faults=False) as c:
        s3 = client(f"http://127.0.0.1:{c.proxies[0].port}/s3")
        s3.create_bucket(Bucket="moves")
        names = [f"n{i}" for i in range(48)]
        for name in names:
            s3.put_object(Bucket="moves", Key=name, Body=b"null")
        enable(s3, "moves")
        ids = {name: put(s3, "moves", name, b"named") for name in names}
        enable(s3, "moves", "Suspended")
        c.join()
        for i, name in enumerate(names):  # while they move
            assert read(s3, "moves", name, "null") == b"null"
            if i % 4 == 0:
                s3.put_object(Bucket="moves", Key=name, Body=b"again")
            elif i % 4 == 1:
                assert s3.delete_object(Bucket="moves", Key=name)["VersionId"] == "null"
            elif i % 4 == 2:
                s3.delete_object(Bucket="moves", Key=name, VersionId="null")
            else:
                s3.delete_object(Bucket="moves", Key=name, VersionId=ids.pop(name))
        left = [{("null", True, False), ("named", False, False)}, {("null", True, True), ("named", False, False)}, {("named", True, False)}, {("null", True, False)}]
        for _ in range(2):
            found = listed(s3, "moves")
            for i, name in enumerate(names):
                assert {("null" if v[1] == "null" else "named", *v[2:]) for v in found if v[0] == name} == left[i % 4]
            assert len(found) == 72
            c.rebalanced()
        assert all(read(s3, "moves", name) == b"again" for name in names[::4]) and all(read(s3, "moves", name) == b"null" for name in names[3::4])


@pytest.mark.parametrize("size", [1, 2, 3])
def test_deleting_each_page_meets_every_version(s3, kept, size):
    made = []
    for key in "a", "b/", "c":
        for n in range(5):
            made.append(s3.delete_object(Bucket=kept, Key=key)["VersionId"] if n % 2 else put(s3, kept, key, b"x"))
    met = []
    for page in s3.get_paginator("list_object_versions").paginate(Bucket=kept, PaginationConfig={"PageSize": size}):
        for v in page.get("Versions", []) + page.get("DeleteMarkers", []):
            met.append(v["VersionId"])
            s3.delete_object(Bucket=kept, Key=v["Key"], VersionId=v["VersionId"])
    assert sorted(met) == sorted(made)


def test_pages_of_a_key_that_ends_with_the_delimiter(s3, kept):
    made = [put(s3, kept, "dir/", b"") for _ in range(3)]
    found = listed(s3, kept, Prefix="dir/", Delimiter="/", PaginationConfig={"PageSize": 1})
    assert [version for _, version, _, _ in found] == made[::-1]
