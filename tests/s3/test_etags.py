"""Entity tags are the MD5 of what was sent, also where many uploads are summed side by side."""

import base64
import concurrent.futures
import contextlib
import hashlib
import http.client
import random
import urllib.parse

import pytest

from conftest import ACCESS, SECRET, refusal
from lib.signer import Request

KIB = 1024
SIZES = [256 * KIB - 1, 256 * KIB, 256 * KIB + 1, 320 * KIB + 63, 1000 * KIB, 1024 * KIB,
         2048 * KIB - 64, 3000 * KIB + 7, 5120 * KIB, 700_001]
BODIES = [random.Random(n).randbytes(n) for n in SIZES]


def tag(body):
    return f'"{hashlib.md5(body).hexdigest()}"'


@pytest.fixture
def company(endpoint, bucket):
    """Uploads that are under way all along, and never end."""
    with contextlib.ExitStack() as stack:
        for i in range(12):
            path = f"{urllib.parse.urlsplit(endpoint).path}/{bucket}/never-{i}"
            r = Request(endpoint, "PUT", path).sign(ACCESS, SECRET, payload="UNSIGNED-PAYLOAD")
            c = stack.enter_context(contextlib.closing(http.client.HTTPConnection(r.netloc)))
            c.request("PUT", path, bytes(300 * KIB), {**r.headers, "Content-Length": "4000000"})
        yield


def side_by_side(call):
    with concurrent.futures.ThreadPoolExecutor(len(BODIES)) as pool:
        return list(pool.map(call, range(len(BODIES)), BODIES))


def test_objects(s3, bucket, company):
    told = side_by_side(lambda i, body: s3.put_object(Bucket=bucket, Key=f"o{i}", Body=body))
    for i, body in enumerate(BODIES):
        got = s3.get_object(Bucket=bucket, Key=f"o{i}")
        assert told[i]["ETag"] == got["ETag"] == tag(body)
        assert got["Body"].read() == body


def test_parts_and_their_copies(s3, bucket, company):
    upload = {"Bucket": bucket, "Key": "o"}
    upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
    told = side_by_side(lambda i, body: s3.upload_part(PartNumber=i + 1, Body=body, **upload))
    assert [t["ETag"] for t in told] == [tag(body) for body in BODIES]

    whole = max(BODIES, key=len)
    s3.put_object(Bucket=bucket, Key="whole", Body=whole)
    told = side_by_side(lambda i, body: s3.upload_part_copy(
        PartNumber=i + 1, CopySource=f"{bucket}/whole", CopySourceRange=f"bytes=0-{len(body) - 1}",
        **upload))
    assert [t["CopyPartResult"]["ETag"] for t in told] == [tag(whole[:n]) for n in SIZES]
    s3.abort_multipart_upload(**upload)


def test_encrypted(s3, bucket, company):
    told = s3.put_object(Bucket=bucket, Key="o", Body=BODIES[4], ServerSideEncryption="AES256")
    assert told["ETag"] == tag(BODIES[4])


def test_a_promised_md5_is_the_tag_if_it_is_right(s3, bucket):
    body, other = BODIES[:2]
    promised = base64.b64encode(hashlib.md5(body).digest()).decode()
    put = {"Bucket": bucket, "Key": "o", "ContentMD5": promised}
    assert s3.put_object(Body=body, **put)["ETag"] == tag(body)
    assert refusal(s3.put_object, Body=other, **put)[0] == "BadDigest"
    got = s3.get_object(Bucket=bucket, Key="o")
    assert (got["ETag"], got["Body"].read()) == (tag(body), body)
