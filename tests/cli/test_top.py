"""`orlop top` and the dashboard's metrics agree with the bytes that clients exchange with the nodes, however they read or write."""

import io
import json
import os
import re
import subprocess
import tarfile
from unittest import mock

import pytest

from lib.cluster import Cluster
from lib.fixtures import Account
from lib.namespaces import etl_rules
from lib.node import until

MIB = 1 << 20
SMALL, LARGE = os.urandom(MIB // 8), os.urandom(20 * MIB)
NAMES = [f"small{i}" for i in range(8)]


def shard():
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name in NAMES:
            info = tarfile.TarInfo(name)
            info.size = len(SMALL)
            tar.addfile(info, io.BytesIO(SMALL))
    return out.getvalue()


def dashboard(admin):
    """The sums of the metrics in the panel "Throughput": read, written."""
    text = "".join(admin.wire(m).request("GET", "/metrics")[2].decode() for m in admin.cluster.members)
    return [sum(map(int, re.findall(rf"^(?:{names})(?:\{{.*\}})? (\d+)$", text, re.M)))
            for names in ("ais_target_get_bytes|orlop_batch_bytes_total|orlop_trusted_gateway_read_bytes_total",
                          "ais_target_put_bytes|orlop_trusted_gateway_written_bytes_total")]


def top(admin, *options):
    return subprocess.Popen(["orlop", "top", "--every=100ms", "--count=600", *options], env=admin.env(), stdout=subprocess.PIPE, text=True)


def shown(admin, work):
    """Returns the bytes that `orlop top` shows as read and written while `work` runs, and the result of `work`."""
    before = dashboard(admin)
    with top(admin, "--json") as running:
        try:
            running.stdout.readline()
            result = work()
            until("the bytes in the metrics", lambda: sum(dashboard(admin)) - sum(before) >= 0.9 * (len(result) if isinstance(result, bytes) else MIB))
            admin.wire().delete("data", "missing")  # This error marks the last reading that could lack bytes.
            rows = []
            while not any(row["errors_per_s"] for row in rows):
                rows += json.loads(running.stdout.readline()).values()
            rows += json.loads(running.stdout.readline()).values()
        finally:
            running.terminate()
    sums = [sum(row[f"{op}_bytes_per_s"] * row["seconds"] for row in rows) for op in ("get", "put")]
    assert sums == pytest.approx([after - earlier for after, earlier in zip(dashboard(admin), before)], rel=0.01)
    return sums, result


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory):
    rules = tmp_path_factory.mktemp("etl") / "etl.json"
    rules.write_text(json.dumps(etl_rules("cat")))
    with Cluster(both=3, proxies=0, targets=0, secure=True, faults=False, args=["--etl", rules]) as started:
        yield started.rebalanced()


@pytest.fixture(scope="module")
def filled(shared_cluster):
    admin = Account(shared_cluster, "admin", shared_cluster.access.token)
    admin.orlop("bucket", "create", "ais://data")
    admin.orlop("bucket", "create", "ais://sliced", "--props", "redundancy=2+1")
    admin.orlop("etl", "add", "same", "cat")
    w = admin.wire()
    for name, data in [*((name, SMALL) for name in NAMES), ("shard.tar", shard())]:
        w.expect(w.put("data", name, data))
    w.expect(w.put("sliced", "large", LARGE))


def command(*words):
    return lambda who, at: who.orlop(*words, stdin=b"", at=at).stdout


def get(path, body=None):
    return lambda who, at: who.wire(at).request("GET", path, body and json.dumps(body).encode())[2]


READS = {
    "object": command("cat", "ais://data/shard.tar"),
    "s3": lambda who, at: who.s3(at).get_object(Bucket="data", Key="shard.tar")["Body"].read(),
    "range": lambda who, at: who.s3(at).get_object(Bucket="sliced", Key="large", Range=f"bytes=5-{MIB}")["Body"].read(),
    "slices": command("cat", "ais://sliced/large"),
    "batch": command("get-batch", "ais://data", "-", *NAMES),
    "batch of slices": command("get-batch", "ais://sliced", "-", "large"),
    "batch of members": get("/v1/ml/moss/data", {"in": [{"objname": "shard.tar", "archpath": name} for name in NAMES], "strm": True}),
    "member": get("/v1/objects/data/shard.tar?archpath=small3"),
    "members": get("/v1/objects/data/shard.tar?archregx=small&archmode=prefix"),
    "etl": command("cat", "--etl=same", "ais://data/shard.tar"),
    "batch with etl": command("get-batch", "--etl=same", "ais://data", "-", *NAMES),
}


def parts(who, at):
    s3, where = who.s3(at), {"Bucket": "data", "Key": "parts"}
    upload = s3.create_multipart_upload(**where)["UploadId"]
    etag = s3.upload_part(**where, UploadId=upload, PartNumber=1, Body=LARGE[:MIB])["ETag"]
    s3.complete_multipart_upload(**where, UploadId=upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})


WRITES = {
    "object": lambda who, at: who.orlop("put", "-", "ais://data/new", stdin=LARGE[:MIB], at=at),
    "slices": lambda who, at: who.s3(at).put_object(Bucket="sliced", Key="new", Body=LARGE[:MIB]),
    "parts": parts,
    "append": lambda who, at: who.orlop("append", "-", "ais://data/log", stdin=LARGE[:MIB], at=at),
    "member": lambda who, at: who.wire(at).request("PUT", "/v1/objects/data/grown.tar?archpath=a", LARGE[:MIB]),
}


@pytest.mark.parametrize("through", ["node", "gateway", "trusted gateway"])
def test_each_way_is_counted(filled, admin, add_gateway, through):
    """The gateways have no cache, so all bytes come from the nodes."""
    at = None
    if through != "node":
        at = add_gateway(trusted=through != "gateway")
        at.cache = None
        with mock.patch.object(admin.cluster, "args", admin.cluster.args[2:]):  # Gateways run no ETL.
            at.start()
    assert admin.s3_key
    wrong = {}
    for name, read in READS.items():
        (got, put), data = shown(admin, lambda read=read: read(admin, at))
        assert len(data) >= len(SMALL), (name, data)
        if got != pytest.approx(len(data), rel=0.1) or put > 0:
            wrong[f"read {name}"] = got, put, len(data)
    for name, write in WRITES.items():
        (got, put), _ = shown(admin, lambda write=write: write(admin, at))
        if put != pytest.approx(MIB, rel=0.1) or got > 0:
            wrong[f"write {name}"] = got, put
    assert not wrong, "\n".join(map(str, wrong.items()))
    if through == "trusted gateway":
        assert re.search(r"^gateways .* - +-\nall ", admin.orlop("top", "--every=100ms").stdout, re.M)


def test_batches_are_load_and_no_jobs(filled, admin):
    with top(admin) as running:
        running.stdout.readline()
        READS["batch"](admin, None)
        until("the line about batches", lambda: re.match(r"batches: [\d.]+/s, with \d+ objects/s", running.stdout.readline()), every=0)
        running.terminate()
    assert "get-batch" not in admin.orlop("job", "ls").stdout
    assert "get-batch" in admin.orlop("job", "ls", "--json").stdout
    assert "get-batch" in admin.orlop("job", "ls", "--kind=get-batch").stdout
