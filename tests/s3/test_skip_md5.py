"""Buckets with checksum.skip_md5: ETags that no client takes for an MD5, and checksums that are still verified."""

import base64
import hashlib
import json
import random
import re
import uuid
import zlib

import pytest

from conftest import client, refusal
from lib.orlop import Cluster, Node

MIB = 1 << 20
LARGE = random.Random(1).randbytes(5 * MIB)
SMALL = LARGE[:1000]
RANDOM = re.compile(r'"[0-9a-f]{32}-0"')


def md5(body):
    return base64.b64encode(hashlib.md5(body).digest()).decode()


def set_skip(w, bucket, value):
    return w.action("PATCH", f"/v1/buckets/{bucket}", "set-bprops", {"checksum": {"skip_md5": value}})


@pytest.fixture(scope="module")
def three(options):
    with Cluster(0, 0, both=3, mountpaths=1, args=options[:2], faults=False) as c:
        c.rebalanced().add_gateway().start()
        yield c


@pytest.fixture(scope="module")
def edges(three):
    """A client of each node, and one of the gateway."""
    return [client(m.node.url + "/s3") for m in (*three.members, *three.gateways)]


def create(three, redundancy):
    name = f"b-{uuid.uuid4().hex}"
    with three.wire() as w:
        w.expect(w.create_bucket(name, {"redundancy": redundancy, "checksum": {"skip_md5": True}}))
    return name


@pytest.fixture(params=["1", "3", "2+1"])
def any_layout(request, three):
    return create(three, request.param)


@pytest.fixture
def skipping(three):
    return create(three, "3")


def stored_etag(edges, bucket, key, body):
    """The one ETag that all nodes and the gateway give."""
    got = edges[-1].get_object(Bucket=bucket, Key=key)
    assert got["Body"].read() == body
    listed = edges[0].list_objects_v2(Bucket=bucket, Prefix=key)["Contents"][0]["ETag"]
    assert {listed, *(s3.head_object(Bucket=bucket, Key=key)["ETag"] for s3 in edges)} == {got["ETag"]}
    return listed


def complete(s3, upload, etags):
    parts = [{"PartNumber": n, "ETag": etag} for n, etag in enumerate(etags, 1)]
    return s3.complete_multipart_upload(MultipartUpload={"Parts": parts}, **upload)["ETag"]


def begin(s3, bucket):
    return {"Bucket": bucket, "Key": "o", "UploadId": s3.create_multipart_upload(Bucket=bucket, Key="o")["UploadId"]}


def test_every_put_has_its_own_etag(edges, any_layout):
    seen = set()
    for s3 in edges:
        for body in SMALL, LARGE[:2 * MIB]:
            etag = s3.put_object(Bucket=any_layout, Key="o", Body=body)["ETag"]
            assert RANDOM.fullmatch(etag) and etag not in seen
            assert stored_etag(edges, any_layout, "o", body) == etag
            seen.add(etag)


def test_parts(edges, any_layout):
    s3 = edges[-1]
    s3.put_object(Bucket=any_layout, Key="source", Body=SMALL)
    upload = begin(s3, any_layout)
    replaced = edges[0].upload_part(PartNumber=1, Body=SMALL, **upload)["ETag"]
    etags = [s3.upload_part(PartNumber=1, Body=LARGE, **upload)["ETag"],
             edges[1].upload_part_copy(PartNumber=2, CopySource=f"{any_layout}/source", **upload)["CopyPartResult"]["ETag"]]
    assert all(map(RANDOM.fullmatch, etags))
    assert [part["ETag"] for part in edges[2].list_parts(**upload)["Parts"]] == etags
    for wrong in replaced, etags[0].replace("-0", ""):
        assert refusal(complete, s3=s3, upload=upload, etags=[wrong, etags[1]])[0] == "InvalidPart"
    whole = complete(s3, upload, etags)
    assert RANDOM.fullmatch(whole)
    assert complete(s3, upload, etags) == whole == stored_etag(edges, any_layout, "o", LARGE + SMALL)


@pytest.mark.parametrize("size", [1000, 100_000, 2 * MIB])
def test_checksums_of_the_client_are_verified(edges, any_layout, size):
    body = LARGE[:size]
    put = {"Bucket": any_layout, "Key": "o"}
    crc = base64.b64encode(zlib.crc32(body).to_bytes(4, "big")).decode()
    for s3 in edges[0], edges[-1]:
        upload = begin(s3, any_layout)
        for checksum in {"ChecksumCRC32": crc}, {"ContentMD5": md5(body)}:
            etag = s3.put_object(Body=body, **put, **checksum)["ETag"]
            assert refusal(s3.put_object, Body=body[::-1], **put, **checksum)[0] == "BadDigest"
            assert refusal(s3.upload_part, PartNumber=1, Body=body[::-1], **upload, **checksum)[0] == "BadDigest"
            assert stored_etag(edges, any_layout, "o", body) == etag
        assert etag == f'"{hashlib.md5(body).hexdigest()}"'


def test_an_upload_has_the_usual_etag_only_if_all_parts_have_an_md5(three, edges, skipping):
    s3 = edges[0]
    usual = f'"{hashlib.md5(hashlib.md5(LARGE).digest() + hashlib.md5(SMALL).digest()).hexdigest()}-2"'
    upload = begin(s3, skipping)
    etags = [s3.upload_part(PartNumber=n, Body=body, ContentMD5=md5(body), **upload)["ETag"] for n, body in ((1, LARGE), (2, SMALL))]
    assert complete(s3, upload, etags) == usual

    upload = begin(s3, skipping)
    first = s3.upload_part(PartNumber=1, Body=LARGE, **upload)["ETag"]
    with three.wire() as w:
        w.expect(set_skip(w, skipping, False))
    second = s3.upload_part(PartNumber=2, Body=SMALL, **upload)["ETag"]
    assert second == etags[1]
    assert RANDOM.fullmatch(complete(s3, upload, [first, second]))


def test_conditions_copies_and_appends(edges, skipping):
    s3, at = edges[-1], {"Bucket": skipping, "Key": "o"}
    old = s3.put_object(Body=SMALL, **at)["ETag"]
    new = s3.put_object(Body=SMALL, IfMatch=old, **at)["ETag"]
    assert refusal(s3.put_object, Body=b"late", IfMatch=old, **at)[1] == 412
    assert refusal(s3.get_object, IfMatch=old, **at)[1] == 412
    assert refusal(s3.get_object, IfNoneMatch=new, **at)[1] == 304
    copied = s3.copy_object(Bucket=skipping, Key="copy", CopySource=at, CopySourceIfMatch=new)["CopyObjectResult"]["ETag"]
    assert copied == new == stored_etag(edges, skipping, "copy", SMALL)
    longer = s3.put_object(Body=b"more", WriteOffsetBytes=len(SMALL), IfMatch=new, **at)["ETag"]
    assert RANDOM.fullmatch(longer) and longer != new
    assert stored_etag(edges, skipping, "o", SMALL + b"more") == longer


def test_encrypted(edges, skipping):
    for how in {"ServerSideEncryption": "AES256"}, {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}:
        assert RANDOM.fullmatch(edges[0].put_object(Bucket=skipping, Key="o", Body=SMALL, **how)["ETag"])


def test_refusals_and_a_restart():
    with Node() as node:
        with node.wire() as w:
            w.expect(w.create_bucket("bucket"))
            w.expect(set_skip(w, "bucket", True))
            refused = w.action("PATCH", "/v1/buckets/bucket", "set-bprops", {"checksum": {"type": "md5"}})
            assert refused[0] == 400 and b"checksum.skip_md5" in refused[2], refused
            etag = client(node.url + "/s3").put_object(Bucket="bucket", Key="o", Body=SMALL)["ETag"]
        assert node.stop() == 0
        with node.start().wire() as w:
            assert json.loads(w.expect(w.request("HEAD", "/v1/buckets/bucket"))[1]["Ais-Bucket-Props"])["checksum"]["skip_md5"]
            assert client(node.url + "/s3").head_object(Bucket="bucket", Key="o")["ETag"] == etag
            wrong = {"Ais-Checksum-Type": "md5", "Ais-Checksum-Value": hashlib.md5(b"other").hexdigest()}
            assert w.request("PUT", "/v1/objects/bucket/o", SMALL, wrong)[0] >= 400
