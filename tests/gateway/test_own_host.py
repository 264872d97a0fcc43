"""A gateway without secrets in a network namespace of its own. These tests need root."""

import json
import os
import subprocess

import pytest

from lib.cluster import Cluster
from lib.node import ROOT, Node
from lib.wire import Wire
from wiring import KIB, shard_of, write

EPOCHS = """
import pathlib, sys
from orlop.torch import Samples

def traffic():
    return sum(int(pathlib.Path(f"/sys/class/net/eth0/statistics/{way}_bytes").read_text()) for way in ("rx", "tx"))

members = [(f"shards/{i}.tar", f"{i}-{k}.jpg") for i in range(4) for k in range(64)]
for source in ([f"{sys.argv[1]}/files"], [sys.argv[1], members]):
    data = Samples(*source, batch_size=64, seed=1, decode=lambda x: len(bytes(x)), collate=sum)
    for epoch in range(2):
        before = traffic()
        print(sum(data), traffic() - before)
"""


@pytest.fixture(scope="module")
def shared_cluster(master_keys):
    with Cluster(both=3, proxies=0, targets=0, secure=True, netns=True, args=["--s3-seal-keys", master_keys]) as started:
        yield started.rebalanced()


def on_host(g, *command, **options):
    return subprocess.check_output(["ip", "netns", "exec", g.ns, *map(str, command)], text=True, **options)


def test_a_second_epoch_moves_under_two_percent_of_its_bytes(cluster, admin, user, bucket, tmp_path):
    rule = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}
    admin.s3().put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": [rule]})
    write(user, bucket, {f"files/{i}.jpg": os.urandom(32 * KIB) for i in range(256)})
    write(user, bucket, {f"shards/{i}.tar": shard_of({f"{i}-{k}.jpg": os.urandom(32 * KIB) for k in range(64)}) for i in range(4)})
    python = subprocess.check_output([ROOT / "python/tests/environment"], text=True).strip()
    subprocess.run([ROOT / "python/build-in-place", tmp_path], check=True)
    g = cluster.add_gateway(trusted=False).start()
    env = {**user.env(g), "PYTHONPATH": str(tmp_path), "ORLOP_CACHE": str(tmp_path / "cache")}
    printed = on_host(g, python, "-c", EPOCHS, f"ais://{bucket}", env=env)
    print(printed)
    sizes, traffic = zip(*(map(int, line.split()) for line in printed.splitlines()), strict=True)
    assert sizes == (256 * 32 * KIB,) * 4
    assert min(traffic[::2]) > 0.9 * sizes[0] and max(traffic[1::2]) < 0.02 * sizes[0]


def test_one_reachable_node_is_enough(cluster, user, bucket):
    g = cluster.add_gateway(trusted=False)
    cluster.part([g], cluster.members[1:])
    objects = write(user, bucket, {f"o{i}": os.urandom(300 * KIB) for i in range(9)}, g.start())
    with user.wire(g) as w:
        for api in ("v1/objects", "s3"):
            assert {name: w.request("GET", f"/{api}/{bucket}/{name}")[2] for name in objects} == objects
    assert g.ask("/v1/gateways/self")["hit_bytes"] == 9 * 300 * KIB


def test_only_loopback_counts_as_a_secure_transport(cluster, admin, user, bucket):
    write(user, bucket, {"o": b"data"})
    deny = {"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*",
            "Condition": {"Bool": {"aws:SecureTransport": "false"}}}
    admin.s3().put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [deny]}))
    g = cluster.add_gateway(trusted=False)
    g.tls = False
    g.start("--listen", f"0.0.0.0:{g.port}")
    for path in (f"/s3/{bucket}/o", f"/v1/objects/{bucket}/o"):
        assert on_host(g, "curl", "-s", "--noproxy", "*", "--oauth2-bearer", user.token, f"http://127.0.0.1:{g.port}{path}") == "data"
        with Wire(g.port, host=g.host) as w:
            w.expect(w.request("GET", path, None, {"Authorization": f"Bearer {user.token}"}), 403)


def test_it_does_not_expose_a_node_without_credentials(cluster):
    host = cluster.add_gateway(trusted=False)
    inside = ["ip", "netns", "exec", host.ns]
    with Node(prefix=inside) as node:
        for options, status in (([], 403), (["--insecure"], 200)):
            with Node([], args=["--role", "gateway", "--endpoint", node.url, *options], host=host.host, prefix=inside) as g, g.wire() as w:
                w.expect(w.request("GET", "/s3/"), status)
