"""The response to a write is true: no header is ignored if that would store wrong data or break a condition."""

import re

import pytest

DATA = b"the data"


@pytest.fixture(scope="module")
def gateways(shared_cluster):
    return [shared_cluster.add_gateway(trusted).start() for trusted in (False, True)]


@pytest.fixture
def wires(cluster, admin, gateways):
    """Clients at every node, so that one is at the owner, and at both kinds of gateway."""
    opened = [admin.wire(at) for at in (*cluster.members, *gateways)]
    yield opened
    for w in opened:
        w.close()


def field(reply, name):
    return re.search(f"<{name}>(.*?)</{name}>", reply[2].decode())[1]


def read(w, path):
    return w.expect(w.request("GET", path))[2]


@pytest.mark.parametrize("header", ["x-amz-rdma-token", "X-Minio-Rdma-Request"])
def test_a_write_by_rdma_is_declined(wires, bucket, header):
    path, rdma = f"/s3/{bucket}/model.pt", {header: "0102030405060708:00100000"}
    wires[0].expect(wires[0].request("PUT", path, DATA))
    upload = field(wires[0].request("POST", path + "?uploads"), "UploadId")
    for w in wires:
        for target in path, f"{path}?uploadId={upload}&partNumber=1":
            _, head, body = w.expect(w.request("PUT", target, b"", rdma), 501)
            assert (head["x-amz-rdma-reply"], head["ETag"]) == ("501", None) and b"RDMA" in body
        w.expect(w.request("PUT", f"/v1/objects/{bucket}/model.pt", b"", rdma), 501)
        _, head, body = w.expect(w.request("GET", path, None, rdma))
        assert (head["x-amz-rdma-reply"], body) == (None, DATA)
    assert b"<Part>" not in read(wires[0], f"{path}?uploadId={upload}")


def test_headers_that_must_not_be_ignored(wires, bucket):
    s3, native = f"/s3/{bucket}/o", f"/v1/objects/{bucket}/o"
    since, piece = {"If-Unmodified-Since": "Sat, 01 Jan 2000 00:00:00 GMT"}, {"Content-Range": "bytes 4-6/8"}
    copy = {"x-amz-copy-source": f"{bucket}/other"}
    refused = [("PUT", s3, b"new", since), ("PUT", s3, b"new", piece), ("PUT", s3, b"new", {"Content-Range": "bytes 0-2/8"}),
               ("PUT", s3, b"", {**copy, **since}), ("PUT", s3, b"", {**copy, "x-amz-copy-source-range": "bytes=0-1"}),
               ("DELETE", s3, None, since), ("DELETE", s3, None, {"If-None-Match": "*"}), ("POST", s3 + "?uploads", None, since),
               ("PUT", s3 + "?tagging", b"<Tagging><TagSet/></Tagging>", {"If-Match": '"0"'}),
               ("PUT", native, b"new", piece), ("PUT", native, b"", copy), ("PUT", native, b"new", {"x-amz-write-offset-bytes": "8"}),
               ("PUT", native, b"new", {"x-amz-server-side-encryption": "AES256"}),
               ("PUT", native, b"new", {"x-amz-object-lock-legal-hold": "ON"}), ("DELETE", native, None, {"x-amz-if-match-size": "1"})]
    wires[0].expect(wires[0].request("PUT", f"/s3/{bucket}/other", b"other"))
    for w in wires:
        for path in s3, native:  # these headers change nothing
            w.expect(w.request("PUT", path, DATA, {"Content-Range": "bytes 0-7/8", "x-amz-unknown": "1", "x-minio-source-mtime": "1"}))
        for request in refused:
            status, _, body = w.request(*request)
            assert status == 501 and list(request[3])[-1].encode() in body, (request, body)
        assert read(w, s3) == DATA


def test_the_start_of_an_upload_checks_its_condition(wires, bucket):
    """MinIO's SDKs send it only there."""
    path, w = f"/s3/{bucket}/o", wires[0]
    w.expect(w.request("POST", path + "?uploads", None, {"If-None-Match": "*"}))
    etag = w.expect(w.request("PUT", path, DATA))[1]["ETag"]
    for w in wires:
        for condition, status in ({"If-None-Match": "*"}, 412), ({"If-Match": '"0"'}, 412), ({"If-Match": etag}, 200):
            w.expect(w.request("POST", path + "?uploads", None, condition), status)
