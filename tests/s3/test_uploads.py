"""Multipart uploads."""

import base64
import hashlib
import io
import os
import socket
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.exceptions import ClientError

from conftest import ACCESS, SECRET, client, refusal
from lib.signer import Request

MIB = 2 ** 20


def upload(s3, bucket, key, parts, **args):
    uid = s3.create_multipart_upload(Bucket=bucket, Key=key, **args)["UploadId"]
    done = [{"PartNumber": n, "ETag": s3.upload_part(Bucket=bucket, Key=key, UploadId=uid, PartNumber=n, Body=body)["ETag"]} for n, body in parts]
    return uid, done


@pytest.mark.skipif(os.environ.get("ORLOP_TEST_ALL") != "1", reason="writes 52 GB: ORLOP_TEST_ALL=1 runs it")
def test_ten_thousand_parts(node):
    s3, rest = client(node[1]), bytes(5 * MIB - 5)
    s3.create_bucket(Bucket="large")
    uid = s3.create_multipart_upload(Bucket="large", Key="o")["UploadId"]

    def part(n):
        return {"PartNumber": n, "ETag": s3.upload_part(Bucket="large", Key="o", UploadId=uid, PartNumber=n, Body=b"%05d" % n + rest)["ETag"]}

    with ThreadPoolExecutor(8) as pool:
        done = list(pool.map(part, range(1, 10_001)))
    whole = s3.complete_multipart_upload(Bucket="large", Key="o", UploadId=uid, MultipartUpload={"Parts": done})
    assert whole["ETag"].endswith('-10000"')
    assert s3.head_object(Bucket="large", Key="o")["ContentLength"] == 10_000 * 5 * MIB
    for n in (1, 2, 5_000, 9_999, 10_000):
        start = (n - 1) * 5 * MIB
        assert s3.get_object(Bucket="large", Key="o", Range=f"bytes={start}-{start + 4}")["Body"].read() == b"%05d" % n
        got = s3.get_object(Bucket="large", Key="o", PartNumber=n)
        assert got["PartsCount"] == 10_000 and got["Body"].read() == b"%05d" % n + rest
    s3.delete_object(Bucket="large", Key="o")
    s3.delete_bucket(Bucket="large")


def test_parts_with_gaps_in_any_order(s3, bucket):
    parts = [(7, b"end"), (1, b"a" * 5 * MIB), (3, b"b" * (5 * MIB + 1))]
    uid, done = upload(s3, bucket, "o", parts, Metadata={"m": "1"}, ContentType="text/x-a")
    listed = s3.list_parts(Bucket=bucket, Key="o", UploadId=uid)["Parts"]
    assert [(p["PartNumber"], p["Size"]) for p in listed] == [(1, 5 * MIB), (3, 5 * MIB + 1), (7, 3)]
    done.sort(key=lambda p: p["PartNumber"])
    first = s3.complete_multipart_upload(Bucket=bucket, Key="o", UploadId=uid, MultipartUpload={"Parts": done})
    body = b"".join(b for _, b in sorted(parts))
    digests = b"".join(hashlib.md5(b).digest() for _, b in sorted(parts))
    assert first["ETag"] == f'"{hashlib.md5(digests).hexdigest()}-3"'
    got = s3.get_object(Bucket=bucket, Key="o")
    assert got["Body"].read() == body and got["Metadata"] == {"m": "1"} and got["ContentType"] == "text/x-a" and got["ETag"] == first["ETag"]
    again = s3.complete_multipart_upload(Bucket=bucket, Key="o", UploadId=uid, MultipartUpload={"Parts": done})
    assert again["ETag"] == first["ETag"]
    second = s3.get_object(Bucket=bucket, Key="o", PartNumber=2)
    assert second["PartsCount"] == 3 and second["Body"].read() == parts[2][1]
    assert refusal(s3.get_object, Bucket=bucket, Key="o", PartNumber=4)[1] == 416


def test_refusals(s3, bucket):
    uid, done = upload(s3, bucket, "o", [(1, b"x"), (2, b"y")])
    complete = lambda parts: refusal(s3.complete_multipart_upload, Bucket=bucket, Key="o", UploadId=uid, MultipartUpload={"Parts": parts})  # noqa: E731
    assert complete(done) == ("EntityTooSmall", 400)
    assert complete(done[::-1]) == ("InvalidPartOrder", 400)
    assert complete([{"PartNumber": 3, "ETag": done[0]["ETag"]}]) == ("InvalidPart", 400)
    assert complete([{"PartNumber": 1, "ETag": done[1]["ETag"]}]) == ("InvalidPart", 400)
    s3.abort_multipart_upload(Bucket=bucket, Key="o", UploadId=uid)
    assert complete(done[:1]) == ("NoSuchUpload", 404)
    assert refusal(s3.head_object, Bucket=bucket, Key="o")[1] == 404


def test_managed_transfers(s3, bucket):
    body = bytes(range(256)) * 100_000
    s3.upload_fileobj(io.BytesIO(body), bucket, "big")
    s3.copy({"Bucket": bucket, "Key": "big"}, bucket, "copy")
    out = io.BytesIO()
    s3.download_fileobj(bucket, "copy", out)
    assert out.getvalue() == body


def test_checksum_of_parts(s3, bucket):
    uid = s3.create_multipart_upload(Bucket=bucket, Key="o", ChecksumAlgorithm="SHA256")["UploadId"]
    parts = []
    for n, body in ((1, b"a" * 5 * MIB), (2, b"b")):
        p = s3.upload_part(Bucket=bucket, Key="o", UploadId=uid, PartNumber=n, Body=body, ChecksumAlgorithm="SHA256")
        parts.append({"PartNumber": n, "ETag": p["ETag"], "ChecksumSHA256": p["ChecksumSHA256"]})
    done = s3.complete_multipart_upload(Bucket=bucket, Key="o", UploadId=uid, MultipartUpload={"Parts": parts})
    assert done["ChecksumSHA256"].endswith("-2")
    assert s3.head_object(Bucket=bucket, Key="o", ChecksumMode="ENABLED")["ChecksumSHA256"] == done["ChecksumSHA256"]
    again = s3.complete_multipart_upload(Bucket=bucket, Key="o", UploadId=uid, MultipartUpload={"Parts": parts})
    assert again.pop("ResponseMetadata") and done.pop("ResponseMetadata") and again == done
    with pytest.raises(ClientError):
        s3.complete_multipart_upload(Bucket=bucket, Key="o", UploadId="nonsense", MultipartUpload={"Parts": parts})


def test_promises_at_the_end(s3, bucket):
    """Checksum and size that come with the completion are the object's; those of the parts stay known."""
    parts = [b"a" * (5 << 20), b"end"]
    up = s3.create_multipart_upload(Bucket=bucket, Key="o", ChecksumAlgorithm="SHA256")["UploadId"]
    done = []
    for i, p in enumerate(parts, 1):
        r = s3.upload_part(Bucket=bucket, Key="o", UploadId=up, PartNumber=i, Body=p, ChecksumAlgorithm="SHA256")
        done.append({"PartNumber": i, "ETag": r["ETag"], "ChecksumSHA256": r["ChecksumSHA256"]})
    whole = base64.b64encode(hashlib.sha256(b"".join(hashlib.sha256(p).digest() for p in parts)).digest()).decode() + "-2"
    end = dict(Bucket=bucket, Key="o", UploadId=up, MultipartUpload={"Parts": done})
    assert refusal(s3.complete_multipart_upload, **end, ChecksumSHA256=whole.replace("-2", "-3")) == ("BadDigest", 400)
    assert refusal(s3.complete_multipart_upload, **end, MpuObjectSize=1) == ("InvalidRequest", 400)
    assert s3.complete_multipart_upload(**end, ChecksumSHA256=whole, MpuObjectSize=(5 << 20) + 3)["ChecksumSHA256"] == whole
    told = s3.get_object_attributes(Bucket=bucket, Key="o", ObjectAttributes=["ObjectParts"], MaxParts=1, PartNumberMarker=1)["ObjectParts"]
    assert told["Parts"] == [{"PartNumber": 2, "Size": 3, "ChecksumSHA256": done[1]["ChecksumSHA256"]}] and told["TotalPartsCount"] == 2 and not told["IsTruncated"]
    assert s3.get_object(Bucket=bucket, Key="o", PartNumber=2)["ChecksumSHA256"] == done[1]["ChecksumSHA256"]


def test_slow_uploads_hold_no_worker(s3, endpoint, bucket):
    """More clients that send next to nothing than there are workers for uploads: others are served meanwhile, and they in the end. Some have long contents,
    which their owner gets as they come."""
    where = urllib.parse.urlsplit(endpoint)
    slow = []
    for i in range(600):
        size = 400000 if i % 20 == 0 else 70000
        r = Request(endpoint, "PUT", f"{where.path}/{bucket}/slow{i}", headers={"Content-Length": str(size)}).sign(ACCESS, SECRET, payload="UNSIGNED-PAYLOAD")
        head = "".join(f"{k}: {v}\r\n" for k, v in r.headers.items())
        s = socket.create_connection((where.hostname, where.port), timeout=30)
        s.sendall(f"PUT {r.path} HTTP/1.1\r\n{head}\r\n".encode() + b"x" * 5000)
        slow.append((s, size))
    for _ in range(3):
        s3.put_object(Bucket=bucket, Key="quick", Body=b"q" * 200000)
        assert len(s3.get_object(Bucket=bucket, Key="quick")["Body"].read()) == 200000
    left = {s: size - 5000 for s, size in slow}
    for at in range(0, len(slow), 50):
        for s, _ in slow[at:at + 50]:
            s.sendall(b"x" * left.pop(s))
        for s in left:  # storing all can take over 10 s, after which less than 1 KiB/s rightly gets 408
            s.sendall(b"x" * 5800)
            left[s] -= 5800
        for s, _ in slow[at:at + 50]:
            got = s.recv(1000)
            assert got.startswith(b"HTTP/1.1 200 "), got
            s.close()
    for i in (0, 599):
        assert s3.get_object(Bucket=bucket, Key=f"slow{i}")["Body"].read() == b"x" * slow[i][1]
