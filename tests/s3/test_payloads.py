"""Checksums that parts do not bring, and hashes of bodies that signatures do not list."""

import base64
import datetime
import hashlib
import json
import urllib.parse
import zlib

import pytest

from conftest import ACCESS, SECRET, refusal
from lib.orlop import Node
from lib.signer import Request, mac

HASH = "x-amz-content-sha256"


def crc(data):
    return base64.b64encode(zlib.crc32(data).to_bytes(4, "big")).decode()


def sha256(data):
    return hashlib.sha256(data).hexdigest()


def put(endpoint, bucket, body, query=None):
    return Request(endpoint, "PUT", f"{urllib.parse.urlsplit(endpoint).path}/{bucket}/o", query, body=body)


@pytest.mark.parametrize("kind", ["FULL_OBJECT", "COMPOSITE"])
def test_presigned_parts_get_their_checksum(s3, endpoint, bucket, kind):
    parts, key = [b"a" * (5 << 20), b"the end"], {"Bucket": bucket, "Key": "o"}
    upload = key | {"UploadId": s3.create_multipart_upload(**key, ChecksumAlgorithm="CRC32", ChecksumType=kind)["UploadId"]}
    for number, data in enumerate(parts, 1):
        query = {"uploadId": upload["UploadId"], "partNumber": str(number)}
        assert put(endpoint, bucket, data, query).presign(ACCESS, SECRET, life=900).send()[0] == 200
    listed = s3.list_parts(**upload)["Parts"]
    assert [part["ChecksumCRC32"] for part in listed] == [crc(data) for data in parts]
    upload["MultipartUpload"] = {"Parts": [{"PartNumber": part["PartNumber"], "ETag": part["ETag"]} for part in listed]}
    assert refusal(s3.complete_multipart_upload, **upload, ChecksumCRC32=crc(b"other")) == ("BadDigest", 400)
    whole = crc(b"".join(parts)) if kind == "FULL_OBJECT" else crc(b"".join(base64.b64decode(crc(data)) for data in parts)) + "-2"
    s3.complete_multipart_upload(**upload, ChecksumCRC32=whole)
    assert s3.head_object(**key, ChecksumMode="ENABLED")["ChecksumCRC32"] == whole


def test_a_part_with_another_algorithm_is_refused_at_once(s3, bucket):
    key = {"Bucket": bucket, "Key": "o"}
    key["UploadId"] = s3.create_multipart_upload(**key, ChecksumAlgorithm="SHA256")["UploadId"]
    assert refusal(s3.upload_part, **key, PartNumber=1, Body=b"x", ChecksumAlgorithm="CRC32") == ("InvalidRequest", 400)
    assert "Parts" not in s3.list_parts(**key)
    s3.abort_multipart_upload(**key)


def test_anonymous_chunks_without_the_header_of_the_hash():
    """pyarrow sends these headers if it has no credentials."""
    headers = {"Content-Encoding": "aws-chunked", "x-amz-decoded-content-length": "5", "x-amz-trailer": "x-amz-checksum-crc32"}
    with Node(env={"ORLOP_ACCESS_KEY": "", "ORLOP_SECRET_KEY": ""}) as node, node.wire() as w:
        w.create_bucket("open")
        for data, status in (b"hello", 200), (b"wrong", 400):
            body = b"5\r\n%s\r\n0\r\nx-amz-checksum-crc32:%s\r\n\r\n" % (data, crc(b"hello").encode())
            assert w.request("PUT", "/s3/open/o", body, headers)[0] == status
        _, stored, data = w.request("GET", "/s3/open/o")
        assert data == b"hello" and "Content-Encoding" not in stored


def sign(rq, payload, service="s3", presigned=False):
    """Signs for any service. Of the request's headers, only the host, the date and the payload's hash are listed."""
    when = datetime.datetime.now(datetime.UTC).strftime("%Y%m%dT%H%M%SZ")
    scope = f"{when[:8]}/us-east-1/{service}/aws4_request"
    names = ["host"] if presigned else ["host", *([HASH] if HASH in rq.headers else []), "x-amz-date"]
    if presigned:
        rq.query |= {"X-Amz-Algorithm": "AWS4-HMAC-SHA256", "X-Amz-Credential": f"{ACCESS}/{scope}", "X-Amz-Date": when,
                     "X-Amz-Expires": "900", "X-Amz-SignedHeaders": "host"}
    else:
        rq.headers["x-amz-date"] = when
    key = b"AWS4" + SECRET.encode()
    for text in [*scope.split("/"), "\n".join(["AWS4-HMAC-SHA256", when, scope, sha256(rq.canonical(names, payload).encode())])]:
        key = mac(key, text)
    if presigned:
        rq.query["X-Amz-Signature"] = key.hex()
    else:
        rq.headers["Authorization"] = f"AWS4-HMAC-SHA256 Credential={ACCESS}/{scope}, SignedHeaders={';'.join(names)}, Signature={key.hex()}"
    return rq


def send(rq, **headers):
    rq.headers |= {name.replace("_", "-"): value for name, value in headers.items()}
    return rq.send()[:2]


@pytest.mark.parametrize("presigned", [False, True])
def test_the_hash_header_need_not_be_listed(s3, endpoint, bucket, presigned):
    def attempt(body, header, signed=None, **more):
        payload = "UNSIGNED-PAYLOAD" if presigned else signed or header
        return send(sign(put(endpoint, bucket, body), payload, presigned=presigned), **{HASH: header}, **more)

    assert attempt(b"one", "UNSIGNED-PAYLOAD") == (200, "")
    assert attempt(b"two", sha256(b"two")) == (200, "")
    assert attempt(b"bad", sha256(b"two")) == (400, "XAmzContentSHA256Mismatch")
    assert attempt(b"bad", sha256(b"bad"), x_amz_meta_a="b") == (403, "AccessDenied")
    if not presigned:
        for header in sha256(b"bad"), "UNSIGNED-PAYLOAD":
            assert attempt(b"bad", header, signed=sha256(b"two")) == (403, "SignatureDoesNotMatch")
    assert s3.get_object(Bucket=bucket, Key="o")["Body"].read() == b"two"


def test_an_added_hash_is_no_signed_payload_for_a_policy(s3, endpoint, bucket):
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [{
        "Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{bucket}/*",
        "Condition": {"StringEquals": {f"s3:{HASH}": "UNSIGNED-PAYLOAD"}}}]}))
    digest = sha256(b"x")
    assert send(sign(put(endpoint, bucket, b"x"), "UNSIGNED-PAYLOAD", presigned=True), **{HASH: digest}) == (403, "AccessDenied")
    assert send(sign(put(endpoint, bucket, b"x"), digest), **{HASH: digest}) == (200, "")


@pytest.mark.parametrize(("service", "form"), [("sts", b"Action=GetCallerIdentity&Version=2011-06-15"),
                                               ("iam", b"Action=ListUsers&Version=2010-05-08")])
def test_the_body_of_sts_and_iam_is_verified(node, service, form):
    def post(body):
        return Request(node[1], "POST", "/", None, {"Content-Type": "application/x-www-form-urlencoded"}, body)

    usual = send(sign(post(form), sha256(form), service))
    assert usual[1] != "SignatureDoesNotMatch"
    assert send(sign(post(form), sha256(form), service), **{HASH: sha256(form)}) == usual
    assert send(sign(post(form + b"&More=1"), sha256(form), service), **{HASH: sha256(form)}) == (403, "SignatureDoesNotMatch")
    changed = post(form + b"&More=1")
    changed.headers[HASH] = sha256(form)
    assert send(sign(changed, sha256(form), service)) == (403, "SignatureDoesNotMatch")
    for headers in {}, {HASH: sha256(form)}:
        rq = sign(post(form), "UNSIGNED-PAYLOAD", service, presigned=True)
        rq.headers |= headers
        status, _, text = rq.send()
        assert status == 403 and b"must cover the body" in text
