"""Buckets with the customer's keys, and buckets whose policy requires a header."""

import hashlib
import json
import os
import re

import pytest

import profiled
from double import Blob, Refused
from profiles import KEY_ARN, KEY_ID, OWNER_ACL, PROFILES
from s3_store import SSE, SSE_KEY

KMS, POLICY, MINIO, PLAIN, GOOGLE = (PROFILES[name] for name in ("kms", "policy", "minio-kms", "plain", "google-kms"))
MD5 = f'"{hashlib.md5(b"data").hexdigest()}"'


@pytest.fixture(scope="module")
def clouds():
    with profiled.running(2) as started:
        yield started


def ok(reply):
    assert reply[0] < 300, reply
    return reply[1]


def multipart(clouds, path, headers):
    status, _, body = clouds.request("POST", path + "?uploads", b"", headers)
    assert status == 200, body
    path += "?uploadId=" + re.search(r"<UploadId>(.*?)<", body.decode())[1]
    etag = ok(clouds.request("PUT", path + "&partNumber=1", b"data"))["ETag"]
    reply = clouds.request("POST", path, f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>")
    assert b"<CompleteMultipartUploadResult" in reply[2], reply


# -- ETags

def test_responses_name_the_encryption(clouds):
    name = clouds.added_bucket(KMS)
    etag = clouds.store(KMS, name, "a", b"data").headers["ETag"]
    for method, key, body, headers in (("HEAD", "a", None, {}), ("GET", "a", None, {"Range": "bytes=0-1"}), ("GET", "a", None, {}),
                                       ("GET", "a", None, {}), ("HEAD", "a", None, {}), ("PUT", "b", b"data", {}), ("GET", "b", None, {})):
        got = ok(clouds.request(method, f"/s3/{name}/{key}", body, headers))
        assert (got["ETag"], got.get_all(SSE), got[SSE_KEY]) == (etag, ["aws:kms"], KEY_ARN), method


@pytest.mark.parametrize("p", [KMS, PLAIN], ids=["kms", "plain"])
def test_a_local_copy_has_an_md5_or_a_dash(clouds, p):
    name = clouds.added_bucket(p)
    clouds.store(p, name, "job", b"data")
    clouds.orlop("bucket", "cp", "--wait", f"s3://{name}", f"ais://of-{name}")
    ok(clouds.request("PUT", f"/s3/of-{name}/s3", b"", {"x-amz-copy-source": f"/{name}/job"}))
    clouds.orlop("cp", f"s3://{name}/job", f"ais://of-{name}/native")
    listing = clouds.request("GET", f"/s3/of-{name}?list-type=2")[2].decode()
    for key in "job", "s3", "native":
        got = ok(clouds.request("GET", f"/s3/of-{name}/{key}"))
        assert SSE not in got and ("-" in got["ETag"] if p is KMS else got["ETag"] == MD5)
        assert listing.count(got["ETag"].strip('"')) == 3


def test_a_plaintext_import_has_a_dash(clouds):
    name = clouds.new_bucket(KMS)
    etag = clouds.store(KMS, name, "a", b"data").headers["ETag"]
    for counts in "1 copied", "1 unchanged":
        assert counts in clouds.orlop("import", KMS.endpoint, name, "--no-encryption", "--verify", env={"AWS_PROFILE": KMS.name})
        assert ok(clouds.request("GET", f"/s3/{name}/a"))["ETag"] == etag[:-1] + '-0"'


def test_a_listing_makes_no_head(clouds):
    name = clouds.added_bucket(KMS)
    clouds.store(KMS, name, "a", b"data")
    seen = clouds.s3.modes["seen"] = []
    ok(clouds.request("GET", f"/s3/{name}?list-type=2"))
    assert seen and not [path for _, _, path in seen if path.endswith("/a")]


@pytest.mark.parametrize("validates", [False, True])
def test_google_lists_the_etag_that_is_served(clouds, validates):
    name = clouds.added_bucket(GOOGLE)
    clouds.orlop("bucket", "props", "set", f"gs://{name}", f"versioning.validate_warm_get={str(validates).lower()}")
    clouds.doubles["gcp"].put(name, "a", Blob(b"data", md5=hashlib.md5(b"data").digest()))
    etags = {ok(clouds.request("HEAD", f"/s3/{name}/a"))["ETag"]}
    for _ in "uncached", "cached":
        listed = re.search(r"<ETag>(?:&quot;|\")([\w-]+)", clouds.request("GET", f"/s3/{name}?list-type=2")[2].decode())[1]
        etags |= {f'"{listed}"', ok(clouds.request("GET", f"/s3/{name}/a", None, {"If-Match": f'"{listed}"'}))["ETag"]}
    assert len(etags) == 1
    assert len([path for path, _ in clouds.doubles["gcp"].given if name in path]) == 1
    assert clouds.request("GET", f"/s3/{name}/a", None, {"If-Match": '"1-0"'})[0] == 412


def test_a_read_accepts_the_generation_of_an_object_with_an_md5(clouds, monkeypatch):
    """A listing shows that ETag whenever it lacks the MD5, also if it names no key."""
    monkeypatch.setitem(clouds.doubles["gcp"].modes, "kms", False)
    name = clouds.added_bucket(GOOGLE)
    blob = clouds.doubles["gcp"].put(name, "a", Blob(b"data", md5=hashlib.md5(b"data").digest()))
    assert ok(clouds.request("GET", f"/s3/{name}/a", None, {"If-Match": f'"{blob.version}-0"'}))["ETag"] == MD5
    assert clouds.request("GET", f"/s3/{name}/a", None, {"If-Match": f'"{blob.version - 1}-0"'})[0] == 412


# -- orlop sync

def test_sync_copies_an_object_once(clouds, tmp_path):
    name = clouds.added_bucket(KMS)
    clouds.store(KMS, name, "a", b"data")

    def copied(source, destination):
        clouds.orlop("evict", "--wait", f"s3://{name}/")
        return json.loads(re.search(r"^{.*}$", clouds.orlop("--json", "sync", source, destination), re.M | re.S)[0])["copied"]
    assert copied(f"s3://{name}", tmp_path) == 1
    os.utime(tmp_path / "a")
    assert copied(f"s3://{name}", tmp_path) == 0
    os.utime(tmp_path / "a", (1000, 1000))
    assert copied(tmp_path, f"s3://{name}") == 0
    clouds.store(KMS, name, "a", b"DATA")
    assert copied(f"s3://{name}", tmp_path) == 1


def test_sync_counts_failures(clouds, tmp_path):
    name = clouds.added_bucket(POLICY)
    for key in "a", "b":
        (tmp_path / key).write_text(key)
    clouds.orlop("bucket", "props", "set", f"s3://{name}", "extra.aws.kms_key_id=other")
    assert "0 removed, 2 failed" in clouds.orlop("sync", tmp_path, f"s3://{name}", status=None)
    clouds.orlop("bucket", "props", "set", f"s3://{name}", f"extra.aws.kms_key_id={KEY_ID}")
    clouds.store(POLICY, name, "kept", b"data")
    clouds.s3.once += [("DELETE .*/kept", Refused(403, "AccessDenied"))] * 5
    assert re.search(r'"failed": ?1\b', clouds.orlop("--json", "sync", "--delete", tmp_path, f"s3://{name}", status=None))
    clouds.s3.once.clear()


def test_a_missing_key_is_no_missing_object(clouds, monkeypatch):
    name = clouds.added_bucket(MINIO)
    clouds.store(MINIO, name, "a", b"data")
    monkeypatch.setitem(clouds.s3.modes, "key lost", True)
    assert [clouds.request(method, f"/s3/{name}/a")[0] for method in ("HEAD", "GET")] == [403, 403]
    assert "kms:KeyNotFound" in clouds.orlop("cat", f"s3://{name}/a", status=None)
    assert "kms:KeyNotFound" in clouds.orlop("import", MINIO.endpoint, f"{name}=of-{name}", status=None)
    ok(clouds.request("DELETE", f"/s3/{name}/a"))
    assert not clouds.s3.buckets[name]


# -- headers that a policy requires

@pytest.mark.parametrize(("p", "key"), [(POLICY, ""), (POLICY, KEY_ID), (POLICY, KEY_ARN), (MINIO, "arn:aws:kms:my-key")], ids=["none", "id", "arn", "minio"])
def test_headers_that_agree_are_accepted(clouds, p, key):
    name = clouds.added_bucket(p)
    headers = {SSE: "aws:kms", "x-amz-acl": OWNER_ACL, **({SSE_KEY: key} if key else {})}
    assert ok(clouds.request("PUT", f"/s3/{name}/put", b"data", headers))[SSE_KEY] == p.key
    for target in "copy", "put":
        ok(clouds.request("PUT", f"/s3/{name}/{target}", b"", {**headers, "x-amz-copy-source": f"/{name}/put"}))
    multipart(clouds, f"/s3/{name}/parts", headers)
    assert {key: blob.headers["x-amz-acl"] for key, blob in clouds.s3.buckets[name].items()} == dict.fromkeys(("put", "copy", "parts"), OWNER_ACL)
    ok(clouds.request("PUT", f"/s3/{name}/put", b"more", {SSE: "aws:kms", "x-amz-write-offset-bytes": "4"}))


@pytest.mark.parametrize("name", ["google-kms", "azure"])
def test_other_clouds_accept_the_acl_of_the_owner(clouds, name):
    ok(clouds.request("PUT", f"/s3/{clouds.added_bucket(PROFILES[name])}/a", b"data", {"x-amz-acl": OWNER_ACL}))


@pytest.mark.parametrize(("p", "headers", "status", "text"), [
    (POLICY, {SSE: "AES256"}, 400, "extra.aws.encryption=aws:kms"),
    (POLICY, {SSE: "aws:kms", SSE_KEY: KEY_ID[1:]}, 400, "extra.aws.kms_key_id"),
    (PLAIN, {SSE: "aws:kms"}, 501, "set the bucket property extra.aws.encryption"),
    (GOOGLE, {SSE: "AES256"}, 501, "omit x-amz-server-side-encryption"),
    (PLAIN, {"x-amz-acl": "public-read"}, 501, "ACL"),
    (GOOGLE, {"x-amz-tagging": "a=b"}, 501, "tags"),
], ids=["kind", "key", "no property", "google", "acl", "tags"])
def test_an_upload_is_refused_at_its_start(clouds, p, headers, status, text):
    name = clouds.added_bucket(p)
    for method, query in ("PUT", ""), ("POST", "?uploads"):
        got, _, body = clouds.request(method, f"/s3/{name}/a{query}", b"", headers)
        assert got == status and text in body.decode(), body
    assert not clouds.doubles[p.provider].buckets[name]


def test_invalid_properties_are_refused(clouds):
    name = clouds.added_bucket(PLAIN)
    for settings, text in ((["encryption=kms"], "expecting AES256"), (["kms_key_id=k"], "requires extra.aws.encryption"),
                           (["encryption=aws:kms", "kms_key_id=a b"], "without spaces"), (["addressing_style=auto"], "expecting path or virtual")):
        assert text in clouds.orlop("bucket", "props", "set", f"s3://{name}", *(f"extra.aws.{one}" for one in settings), status=None)
    assert "only to s3://" in clouds.orlop("bucket", "create", "ais://local", "-p", "extra.aws.encryption=AES256", status=None)
