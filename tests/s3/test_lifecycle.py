"""Lifecycle rules: kept, told, and carried out; on a server whose day lasts two seconds."""


import pytest

from conftest import client, refusal
from lib.orlop import Node, free_port, until

DAY = 2


@pytest.fixture(scope="module")
def fast():
    port = free_port()
    with Node(2, args=["--s3-listen", f"127.0.0.1:{port}", "--s3-day", f"{DAY}s"]):
        yield client(f"http://127.0.0.1:{port}")


def rules(*rows):
    return {"Rules": [{"ID": f"r{i}", "Status": "Enabled", "Filter": {"Prefix": ""}, **r} for i, r in enumerate(rows)]}


def keys(s3, bucket):
    return [o["Key"] for o in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]


def test_rules_are_kept(s3, bucket):
    assert refusal(s3.get_bucket_lifecycle_configuration, Bucket=bucket) == ("NoSuchLifecycleConfiguration", 404)
    config = rules({"Expiration": {"Days": 3}, "Filter": {"Prefix": "a/"}})
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration=config)
    assert s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"] == config["Rules"]
    assert 'rule-id="r0"' in s3.put_object(Bucket=bucket, Key="a/o", Body=b"x")["Expiration"]
    assert 'rule-id="r0"' in s3.head_object(Bucket=bucket, Key="a/o")["Expiration"]
    assert "Expiration" not in s3.put_object(Bucket=bucket, Key="b/o", Body=b"x")
    s3.delete_bucket_lifecycle(Bucket=bucket)
    assert "Expiration" not in s3.head_object(Bucket=bucket, Key="a/o")


def test_rules_at_the_limits(s3, bucket):
    def put(count, padding=""):
        config = rules(*({"Expiration": {"Days": 3}, "Filter": {"Prefix": f"{i}/{padding}"}} for i in range(count)))
        s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration=config)

    put(1000)
    assert 'rule-id="r999"' in s3.put_object(Bucket=bucket, Key="999/o", Body=b"x")["Expiration"]
    with pytest.raises(s3.exceptions.ClientError, match="MalformedXML.*at most 1000 lifecycle rules"):
        put(1001)
    with pytest.raises(s3.exceptions.ClientError, match="MaxMessageLengthExceeded.*at most 262144 bytes"):
        put(1000, "x" * 200)
    put(1000, "x" * 100)
    cors = {"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["http://" + "x" * 500]}] * 100}
    assert refusal(s3.put_bucket_cors, Bucket=bucket, CORSConfiguration=cors) == ("MaxMessageLengthExceeded", 400)
    assert "Expiration" not in s3.head_object(Bucket=bucket, Key="999/o")


def test_objects_end(fast):
    fast.create_bucket(Bucket="ends")
    for key, tags in (("a/1", ""), ("a/2", "keep=no"), ("b/1", ""), ("b/2", "keep=no")):
        fast.put_object(Bucket="ends", Key=key, Body=b"x", Tagging=tags)
    fast.put_object(Bucket="ends", Key="big", Body=b"x" * 1000)
    fast.create_multipart_upload(Bucket="ends", Key="a/upload")
    fast.put_bucket_lifecycle_configuration(Bucket="ends", LifecycleConfiguration=rules(
        {"Filter": {"Prefix": "a/"}, "Expiration": {"Days": 1}}, {"Filter": {"Tag": {"Key": "keep", "Value": "no"}}, "Expiration": {"Days": 1}},
        {"Filter": {"ObjectSizeGreaterThan": 500}, "Expiration": {"Days": 1}}, {"AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 1}}))
    until("the others to expire", lambda: keys(fast, "ends") == ["b/1"])


def test_versions_end(fast):
    fast.create_bucket(Bucket="versions", ObjectLockEnabledForBucket=True)

    def left():
        r = fast.list_object_versions(Bucket="versions")
        return [(v["Key"], v["VersionId"]) for v in r.get("Versions", [])], len(r.get("DeleteMarkers", []))

    ids = [fast.put_object(Bucket="versions", Key="o", Body=b"x")["VersionId"] for _ in range(5)]
    held = fast.put_object(Bucket="versions", Key="held", Body=b"x", ObjectLockLegalHoldStatus="ON")["VersionId"]
    for key in ("held", "gone"):
        fast.delete_object(Bucket="versions", Key=key)
    fast.put_bucket_lifecycle_configuration(Bucket="versions", LifecycleConfiguration=rules(
        {"NoncurrentVersionExpiration": {"NoncurrentDays": 1, "NewerNoncurrentVersions": 2}, "Filter": {"Prefix": "o"}},
        {"NoncurrentVersionExpiration": {"NoncurrentDays": 1}, "Filter": {"Prefix": "held"}}, {"Expiration": {"ExpiredObjectDeleteMarker": True}}))
    until("old versions to expire", lambda: left() == ([("held", held), ("o", ids[4]), ("o", ids[3]), ("o", ids[2])], 1))
