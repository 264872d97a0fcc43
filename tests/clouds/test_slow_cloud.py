"""A long transfer to or from a cloud keeps its S3 client, by sending spaces. Other responses keep their status.

The cloud holds a transfer until the client has received enough spaces, so no time limit of a client is involved.
test_real_writers.py has real clients."""

import contextlib
import re
import time

import pytest

import azure_double
from double import Blob, Double
from lib.cluster import Cluster
from lib.node import free_port
from place import azure_environment

DATA = b"the data" * 1000
SPACES = 8


class Slow(azure_double.Azure):
    """The data of an object named "slow" moves only while `cloud.go_on` is set."""

    def handle_one(self):
        if re.search("/slow($|[?])", self.path):
            assert self.cloud.go_on.wait(60)
        super().handle_one()

    do_GET = do_PUT = handle_one  # noqa: N815


@pytest.fixture(scope="module")
def cloud():
    with contextlib.closing(Double(free_port(), Slow, 1)) as double:
        yield double


@pytest.fixture(scope="module")
def shared_cluster(cloud):
    with pytest.MonkeyPatch.context() as patch:
        for name, value in azure_environment(cloud.port).items():
            patch.setenv(name, value)
        with Cluster(0, 0, both=2, secure=True, faults=False) as started:
            started.admin("set-config", {"backend": {"azure": {}}})
            started.rebalanced()
            for trusted in False, True:
                started.add_gateway(trusted).start()
            yield started


@pytest.fixture
def remote(cloud, admin, bucket):
    name = f"remote-{bucket}"
    cloud.buckets[name] = {}
    admin.orlop("bucket", "create", f"az://{name}")
    return name


def begin_upload(w, path):
    return f"{path}?uploadId=" + re.search("<UploadId>(.*?)<", w.expect(w.request("POST", path + "?uploads"))[2].decode())[1]


def completion_of(w, path):
    target = begin_upload(w, path)
    etag = w.expect(w.request("PUT", target + "&partNumber=1", DATA))[1]["ETag"]
    return target, f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"


def held(cloud, w, method, target, body=None, headers=None):
    """The result of a request whose transfer ends only after SPACES spaces, which other requests get after 55 seconds."""
    cloud.go_on.clear()
    w.conn.request(method, target, body, {"Authorization": f"Bearer {w.access.token}", **(headers or {})})
    response = w.conn.getresponse()
    assert response.status == 200 and response.readline().startswith(b"<?xml")
    assert response.read(SPACES) == b" " * SPACES
    cloud.go_on.set()
    return response.read().strip()


def test_a_completion(cloud, cluster, admin, remote):
    for at in *cluster.members, *cluster.gateways:
        with admin.wire(at, timeout=15) as w:
            received = cloud.received
            w.expect(w.request("DELETE", f"/s3/{remote}/slow"), 204)
            assert held(cloud, w, "POST", *completion_of(w, f"/s3/{remote}/slow")).startswith(b"<CompleteMultipartUploadResult")
            assert cloud.buckets[remote]["slow"].data == DATA and cloud.received - received < 1.1 * len(DATA)


def test_copies(cloud, cluster, admin, bucket, remote):
    for at in cluster.members:
        with admin.wire(at, timeout=15) as w:
            w.expect(w.request("PUT", f"/s3/{bucket}/local", DATA))
            assert held(cloud, w, "PUT", f"/s3/{remote}/slow", None, {"x-amz-copy-source": f"{bucket}/local"}).startswith(b"<CopyObjectResult")
            assert cloud.buckets[remote]["slow"].data == DATA
            cloud.put(remote, "from/slow", Blob(DATA[1:]))
            source = {"x-amz-copy-source": f"{remote}/from/slow"}
            assert held(cloud, w, "PUT", f"/s3/{bucket}/copy", None, source).startswith(b"<CopyObjectResult")
            assert w.request("GET", f"/s3/{bucket}/copy")[2] == DATA[1:]
            assert held(cloud, w, "PUT", begin_upload(w, f"/s3/{bucket}/parts") + "&partNumber=1", None, source).startswith(b"<CopyPartResult")


def test_a_slow_refusal_keeps_its_status(cloud, cluster, admin, remote):
    cloud.put(remote, "taken", Blob(b"first"))
    for at in cluster.members:
        with admin.wire(at) as w:
            completion = completion_of(w, f"/s3/{remote}/taken")
            cloud.meanwhile.append(("HEAD .*/taken", lambda: time.sleep(1.5)))
            w.expect(w.request("POST", *completion, {"If-None-Match": "*"}), 412)
            assert not cloud.meanwhile and cloud.buckets[remote]["taken"].data == b"first"


@pytest.mark.parametrize("options", [(), ("--part-size", "5MiB")], ids=["whole", "parts"])
def test_the_command_waits_beyond_its_timeout(cloud, admin, remote, tmp_path, options):
    """The native API sends no spaces, so the client allows for the object's size: a minute here."""
    data = DATA * 750
    (tmp_path / "large").write_bytes(data)
    received = cloud.received
    cloud.meanwhile.append(("PUT .*/large", lambda: time.sleep(6)))
    admin.orlop("put", "--timeout", "5s", *options, str(tmp_path / "large"), f"az://{remote}/large")
    assert not cloud.meanwhile and cloud.buckets[remote]["large"].data == data
    assert cloud.received - received < 1.1 * len(data)


def test_native_conditions_and_uploads(cloud, admin, bucket):
    """In a cloud's bucket that S3 does not serve, because an ais bucket has its name."""
    cloud.buckets[bucket] = {}
    admin.orlop("bucket", "create", f"az://{bucket}")
    path = f"/v1/objects/{bucket}/o?provider=azure"
    with admin.wire() as w:
        stale = w.expect(w.request("PUT", path, b"ours", {"If-None-Match": "*"}))[1]["ETag"]
        cloud.put(bucket, "o", Blob(b"theirs"))
        for method, false in ("PUT", {"If-None-Match": "*"}), ("PUT", {"If-Match": stale}), ("DELETE", {"If-Match": stale}):
            w.expect(w.request(method, path, None, false), 412)
        current = w.expect(w.request("HEAD", path + "&props=etag"))[1]["ETag"]
        current = w.expect(w.request("PUT", path, b"next", {"If-Match": current}))[1]["ETag"]
        assert cloud.buckets[bucket]["o"].data == b"next"
        w.expect(w.request("DELETE", path, None, {"If-Match": current}))
        assert not cloud.buckets[bucket]
        w.expect(w.action("POST", path, "mpt-upload"))
    assert f"{bucket}/o" in admin.orlop("uploads", "rm", "-r", f"az://{bucket}").stdout
