"""Archived objects, throttling and slow transfers of a cloud, on three nodes and through both kinds of gateway."""

import concurrent.futures
import contextlib
import json
import re
import socket
import ssl
import time

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError

import aws_double
from double import Blob, Delayed, Double
from hardships import ArchiveTier, Glacier, SlowCompletion, Throttle, Throttling
from lib.cluster import Cluster
from lib.node import free_port, until
from place import azure_environment

LARGE = bytes(range(256)) * (17 << 12)  # 17 MiB, which is uploaded in parts
FOREVER = 1 << 30
INTERIM = b"HTTP/1.1 100 Continue\r\nOrlop-Waiting: yes "


class Amazon(Glacier, SlowCompletion, Throttling):
    """Records requests in modes["seen"], and keeps the parts of different uploads apart."""

    def check(self):
        self.cloud.modes.setdefault("seen", []).append((self.command, self.path, self.headers, len(self.body)))
        super().check()

    def upload(self, upload):
        if upload:
            super().upload(upload)
        else:
            self.answer(200, f"<InitiateMultipartUploadResult><UploadId>{self.path_parts[1]}</UploadId></InitiateMultipartUploadResult>".encode())


@pytest.fixture(scope="module")
def doubles():
    with contextlib.closing(Double(free_port(), Amazon, 1)) as s3, contextlib.closing(Double(free_port(), ArchiveTier, 1)) as az:
        yield {"s3": s3, "az": az}


@contextlib.contextmanager
def cloud_cluster(doubles, home, nodes):
    keys = aws_double.give(doubles["s3"], "e")
    environment = {"HOME": str(home), "AWS_ENDPOINT_URL": f"http://127.0.0.1:{doubles['s3'].port}", "AWS_ACCESS_KEY_ID": keys["AccessKeyId"],
                   "AWS_SECRET_ACCESS_KEY": keys["SecretAccessKey"], "AWS_SESSION_TOKEN": keys["SessionToken"],
                   **azure_environment(doubles["az"].port)}
    with contextlib.ExitStack() as stack:
        with pytest.MonkeyPatch.context() as patch:
            for name, value in environment.items():
                patch.setenv(name, value)
            started = stack.enter_context(Cluster(0, 0, both=nodes, mountpaths=1, secure=nodes > 1, faults=nodes == 1))
        started.admin("set-config", {"backend": {"aws": {}, "azure": {}}})
        yield started.rebalanced()


@pytest.fixture(scope="module")
def shared_cluster(doubles, tmp_path_factory):
    with cloud_cluster(doubles, tmp_path_factory.mktemp("home"), 3) as started:
        for trusted in False, True:
            started.add_gateway(trusted).start()
        yield started


def add_bucket(doubles, admin, scheme, name):
    doubles[scheme].modes.clear()
    doubles[scheme].buckets[name] = {}
    admin.orlop("bucket", "create", f"{scheme}://{name}")
    return name


@pytest.fixture
def cloud(doubles):
    return doubles["s3"]


@pytest.fixture
def remote(doubles, admin, bucket):
    return add_bucket(doubles, admin, "s3", f"remote-{bucket}")


def seen(cloud, method, text):
    return [request for request in list(cloud.modes.get("seen", ())) if request[0] == method and text in request[1]]


def throttle(cloud, *arguments):
    cloud.modes.setdefault("throttles", []).append(added := Throttle(*arguments))
    return added


def failure(admin, *words):
    done = admin.orlop(*words, status=None)
    assert done.returncode != 0, done
    return done.stdout + done.stderr


def send(admin, at, method, target, body=b"", agent="aiobotocore/3", lines="", version="1.1"):
    """Returns the socket, on which the response is still to come."""
    context = ssl.create_default_context(cafile=admin.ca_file)
    sock = context.wrap_socket(socket.create_connection((at.host, at.port), 120), server_hostname=at.host)
    sock.sendall(f"{method} {target} HTTP/{version}\r\nHost: {at.host}\r\nUser-Agent: {agent}\r\nAuthorization: Bearer {admin.token}\r\n"
                 f"Orlop-Relay: always\r\nContent-Length: {len(body)}\r\n{lines}\r\n".encode() + body)
    return sock


# ---- archived objects ----


@pytest.mark.parametrize("scheme", ["s3", "az"])
def test_archived_objects(doubles, cluster, admin, bucket, scheme):
    cloud, remote = doubles[scheme], add_bucket(doubles, admin, scheme, f"cold-{bucket}")
    cloud.modes["archived"] = {"o00": "GLACIER", "o07": "DEEP_ARCHIVE" if scheme == "s3" else "GLACIER"}
    for i in range(60):
        cloud.put(remote, f"o{i:02}", Blob(b"data" * (20000 if i == 7 else 1)))
    readable = sorted(set(cloud.buckets[remote]) - set(cloud.modes["archived"]))

    for at in *cluster.members, *cluster.gateways:
        s3 = admin.s3(at)
        classes = {o["Key"]: o["StorageClass"] for o in s3.list_objects_v2(Bucket=remote)["Contents"]}
        assert classes == {**dict.fromkeys(readable, "STANDARD"), **cloud.modes["archived"]}
        assert s3.head_object(Bucket=remote, Key="o00")["StorageClass"] == "GLACIER"
        with pytest.raises(ClientError, match="InvalidObjectState.*must be restored"):
            s3.get_object(Bucket=remote, Key="o00")
        with pytest.raises(ClientError, match="InvalidObjectState"):
            s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{remote}/o00")
    assert s3.get_object_attributes(Bucket=remote, Key="o00", ObjectAttributes=["StorageClass"])["StorageClass"] == "GLACIER"

    assert "hint: restore it" in failure(admin, "cat", f"{scheme}://{remote}/o00")
    assert "is archived" in failure(admin, "bucket", "cp", "--wait", f"{scheme}://{remote}", f"ais://{bucket}")
    assert [o["Key"] for o in s3.list_objects_v2(Bucket=bucket)["Contents"]] == readable
    with admin.wire() as w:
        message = {"tobck": {"name": bucket, "provider": "ais"}, "archname": "all.tar", "template": ""}
        provider = "aws" if scheme == "s3" else "azure"
        job = w.expect(w.action("PUT", f"/v1/buckets/{remote}?provider={provider}", "archive", message))[2].decode()
        assert re.search(r'"o0[07]" was not packed: .*is archived', failure(admin, "job", "wait", job))
        assert w.get(bucket, "all.tar")[2].count(b"ustar") == len(readable)
    assert "is archived" in failure(admin, "prefetch", "--wait", f"{scheme}://{remote}/")
    cloud.given.clear()
    for name in readable:
        assert s3.get_object(Bucket=remote, Key=name)["Body"].read() == b"data"
    assert not cloud.given


def test_a_restored_object(cloud, admin, bucket, remote):
    cloud.modes.update(archived={"o": "GLACIER"}, restored={"o"})
    cloud.put(remote, "o", Blob(b"data"))
    s3 = admin.s3()
    assert 'ongoing-request="false"' in s3.head_object(Bucket=remote, Key="o")["Restore"]
    s3.copy_object(Bucket=bucket, Key="o", CopySource=f"{remote}/o")
    assert s3.get_object(Bucket=remote, Key="o")["Body"].read() == b"data"
    for name in bucket, remote:  # neither the copy nor the cached object is archived
        assert [o["StorageClass"] for o in s3.list_objects_v2(Bucket=name)["Contents"]] == ["STANDARD"]


# ---- transient responses ----


@pytest.mark.parametrize("code", ["ThrottlingException", "KMS.ThrottlingException", "RequestTimeout", "NeverHeardOf"])
def test_a_transient_400(cloud, admin, remote, code):
    s3 = admin.s3()
    if code != "NeverHeardOf":
        cloud.put(remote, "read", Blob(b"data"))
        throttle(cloud, "GET .*/read", 1, 400, code)
        assert s3.get_object(Bucket=remote, Key="read")["Body"].read() == b"data"
    throttle(cloud, "PUT .*/written", 1, 400, code)
    for body in b"first", b"second":
        s3.put_object(Bucket=remote, Key="written", Body=body)
    assert ["If-Match" in r[2] or "If-None-Match" in r[2] for r in seen(cloud, "PUT", "/written")] == [True] * 3


# ---- slow transfers ----


def test_who_gets_an_interim_response(cloud, cluster, admin, remote):
    others = [{"agent": "aws-sdk-cpp/1.11"}, {"version": "1.0"}, {"lines": "Via: 1.1 proxy\r\n"}, {"lines": "Forwarded: for=a\r\n"},
              {"lines": "X-Forwarded-For: 127.0.0.2\r\n"}, {"lines": "X-Forwarded-Proto: https\r\n"}, {"lines": "X-Real-IP: 127.0.0.2\r\n"},
              {"agent": "python-requests/2.32"}]
    known = [(f"/s3/{remote}/{{}}", b"small"), (f"/s3/{remote}/{{}}", b"x" * 300000), (f"/v1/objects/{remote}/{{}}?provider=aws", b"x" * 100000)]
    held, silent, waiting = [], [], []

    def hold(at, target, body, **options):
        name = f"held{len(held)}x"
        held.append(Delayed(f"PUT .*/{name}", breaks=False))
        cloud.delayed.append(held[-1])
        sock = send(admin, at, "PUT", target.format(name), body, **options)
        assert held[-1].held.wait(60)
        return sock

    for at in cluster.members[0], *cluster.gateways:
        silent += [hold(at, *known[0], **options) for options in others]
    for at in *cluster.members, *cluster.gateways:
        waiting += [hold(at, *request, agent="ais/python/2" if "/v1/" in request[0] else "aiobotocore/3").makefile("rb") for request in known]
    for response in waiting:
        assert response.read(len(INTERIM) + 1) == INTERIM + b" "
    for request in held:
        request.go.set()
    for response in waiting:
        assert (response.readline().strip(), response.readline(), response.readline()) == (b"", b"\r\n", b"HTTP/1.1 200 OK\r\n")
    for sock in silent:
        assert sock.makefile("rb").readline() == b"HTTP/1.1 200 OK\r\n"


def test_everything_outlasts_the_timeouts(cloud, cluster, admin, bucket, remote):
    """The cloud throttles for longer than clients wait in silence (60 s), and than nodes wait for each other (30 s)."""
    def client(at):
        return boto3.client("s3", endpoint_url=f"{at.node.url}/s3", region_name="us-east-1", verify=admin.ca_file,
                            aws_access_key_id=admin.s3_key[0], aws_secret_access_key=admin.s3_key[1],
                            config=Config(retries={"total_max_attempts": 1}))

    def silence(at, agent):
        """A proxy that hides itself must see no interim response until the client is about to time out."""
        start = time.monotonic()
        with send(admin, at, "PUT", f"/s3/{remote}/raw-{at.port}-{agent[:3]}", b"raw", agent) as sock, sock.makefile("rb") as response:
            assert response.read(len(INTERIM)) == INTERIM
            return time.monotonic() - start

    node, gateway, trusted = clients = [client(at) for at in (cluster.members[0], *cluster.gateways)]
    node.put_object(Bucket=bucket, Key="local", Body=b"local")
    cloud.modes["spaces"] = [2] * 32
    parts = throttle(cloud, "PUT .*/large.*partNumber=2", FOREVER)
    small = [throttle(cloud, f"PUT .*/small{i}", FOREVER) for i in range(4)]
    throttle(cloud, "PUT .*/raw-", FOREVER)
    with concurrent.futures.ThreadPoolExecutor(24) as pool:
        try:
            silences = [(pool.submit(silence, at, agent), least) for at in (cluster.members[0], *cluster.gateways)
                        for agent, least in (("Boto3/1", 50), ("ais/python/2", 10))]
            running = [pool.submit(trusted.put_object, Bucket=remote, Key="large", Body=LARGE),
                       pool.submit(gateway.put_object, Bucket=remote, Key="completed", Body=LARGE),
                       pool.submit(admin.orlop, "cp", f"ais://{bucket}/local", f"s3://{remote}/small3")]
            running += [pool.submit(c.put_object, Bucket=remote, Key=f"small{i}", Body=b"small") for i, c in enumerate(clients)]
            until("throttled uploads", lambda: all(t.refused for t in (parts, *small)) and seen(cloud, "POST", "/completed?uploadId"))
            running += [pool.submit(trusted.delete_object, Bucket=remote, Key="small0"),
                        pool.submit(gateway.delete_object, Bucket=remote, Key="small1"),
                        pool.submit(trusted.delete_objects, Bucket=remote, Delete={"Objects": [{"Key": "small2"}]})]
            assert not concurrent.futures.wait(running[3:], 63, concurrent.futures.FIRST_COMPLETED).done
            for measured, least in silences:
                assert measured.result() >= least
        finally:
            cloud.modes["throttles"], cloud.modes["spaces"] = [], []
        for done in running:
            done.result()
    assert {name: blob.data for name, blob in list(cloud.buckets[remote].items()) if not name.startswith("raw-")} == {
        "large": LARGE, "completed": LARGE, "small3": b"local"}
    assert len(seen(cloud, "PUT", "/large?partNumber=1")) == len(seen(cloud, "POST", "/completed?uploadId")) == 1


def test_retries_end_when_nobody_waits(cloud, cluster, admin, bucket, remote):
    ways = {"gateway": cluster.gateways[0], "trusted": cluster.gateways[1]}
    throttles = [throttle(cloud, f"PUT .*/{name}.*partNumber=2", FOREVER) for name in (*ways, "job")]
    admin.s3().put_object(Bucket=bucket, Key="job", Body=LARGE)
    job = admin.json("bucket", "cp", f"ais://{bucket}", f"s3://{remote}")
    with send(admin, ways["gateway"], "PUT", f"/v1/objects/{remote}/gateway?provider=aws", LARGE), \
            send(admin, ways["trusted"], "PUT", f"/s3/{remote}/trusted", LARGE):
        until("throttled uploads", lambda: all(t.refused for t in throttles))
    admin.orlop("job", "stop", job["job"])
    until("aborted uploads", lambda: all(seen(cloud, "DELETE", f"/{name}?uploadId") for name in (*ways, "job")), timeout=120)
    assert not cloud.buckets[remote]


def test_a_shutdown_does_not_wait_for_the_cloud(doubles, cloud, tmp_path):
    cloud.buckets["silent"] = {}
    cloud.delayed.append(held := Delayed("PUT /silent/held", breaks=False))
    throttled = throttle(cloud, "PUT /silent/throttled", FOREVER)
    with cloud_cluster(doubles, tmp_path, 1) as c, contextlib.ExitStack() as stack:
        with c.wire() as w:
            w.expect(w.request("HEAD", "/v1/buckets/silent?provider=aws"))
        for method, name in ("PUT", "held"), ("PUT", "throttled"), ("DELETE", "held"):
            stack.enter_context(c.wire()).conn.request(method, f"/s3/silent/{name}", b"")
            assert held.held.wait(60)
        until("a throttled upload", lambda: throttled.refused)
        assert c.members[0].stop(timeout=120) == 0
    held.go.set()


def test_a_read_does_not_wait_for_an_upload(cloud, cluster, admin, remote):
    cloud.put(remote, "o", Blob(b"the old data"))
    throttled = throttle(cloud, "PUT .*/o$", FOREVER)
    with send(admin, cluster.members[0], "PUT", f"/s3/{remote}/o", b"new", agent="test") as upload:
        until("a throttled upload", lambda: throttled.refused)
        for prefetches in False, True:
            job = prefetches and admin.json("prefetch", f"s3://{remote}/")
            for at in cluster.members[0], *cluster.gateways:
                s3 = admin.s3(at)
                assert s3.get_object(Bucket=remote, Key="o")["Body"].read() == b"the old data"
                assert s3.get_object(Bucket=remote, Key="o", Range="bytes=4-6")["Body"].read() == b"old"
            with admin.wire() as w:
                assert w.expect(w.request("GET", f"/v1/objects/{remote}/o?provider=aws"))[2] == b"the old data"
                batch = json.dumps({"in": [{"objname": "o"}], "mime": ".tar", "strm": True})
                assert b"the old data" in w.expect(w.request("GET", f"/v1/ml/moss/{remote}?provider=aws", batch))[2]
        with admin.wire() as w:
            w.expect(w.request("HEAD", f"/v1/objects/{remote}/o?provider=aws&presence=2"), 404)
        throttled.count = 0
        assert upload.makefile("rb").readline() == b"HTTP/1.1 200 OK\r\n"
    admin.orlop("job", "wait", job["job"])
    for at in *cluster.members, *cluster.gateways:
        assert admin.s3(at).get_object(Bucket=remote, Key="o")["Body"].read() == b"new"


# ---- smaller faults ----


def test_metadata_that_local_buckets_take(doubles, admin, bucket):
    remote = add_bucket(doubles, admin, "az", f"meta-{bucket}")
    metadata, disposition = {f"k{i}": "v" for i in range(60)}, 'attachment; filename="résumé.pdf"'
    lines = "".join(f"x-amz-meta-{k}: {v}\r\n" for k, v in metadata.items()) + f"Content-Disposition: {disposition}\r\n"
    for name in bucket, remote:
        with send(admin, admin.cluster.members[0], "PUT", f"/s3/{name}/o", b"data", "test", lines) as sock:
            assert sock.makefile("rb").readline() == b"HTTP/1.1 200 OK\r\n"
    admin.orlop("evict", "--wait", f"az://{remote}/o")
    local, there = (admin.s3().head_object(Bucket=name, Key="o") for name in (bucket, remote))
    assert there["Metadata"] == metadata and there["ContentDisposition"] == local["ContentDisposition"]


def test_the_part_size(cloud, admin, remote):
    admin.orlop("bucket", "props", "set", f"s3://{remote}", "extra.aws.multipart_size=5MiB")
    admin.s3().put_object(Bucket=remote, Key="parts", Body=LARGE)
    assert sorted(r[3] >> 20 for r in seen(cloud, "PUT", "/parts?partNumber")) == [2, 5, 5, 5]
    assert cloud.buckets[remote]["parts"].data == LARGE


def test_a_leased_blob(doubles, admin, bucket):
    remote = add_bucket(doubles, admin, "az", f"leased-{bucket}")
    doubles["az"].put(remote, "o", Blob(b"data"))
    doubles["az"].modes["leased"] = {"o"}
    for change in admin.s3().put_object, admin.s3().delete_object:
        with pytest.raises(ClientError, match="AccessDenied.*holds a lease"):
            change(Bucket=remote, Key="o")
