"""A job outlives any node, also the one that it was told about."""

import contextlib
import json
import os
import pickle
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
import torch
from torch.utils.data import DataLoader

import orlop
import orlop.torch as ot
from lib.node import is_blocked
from lib.orlop import ROOT, Cluster, Node, free_port, make_cert, scratch, until
from lib.tokens import token
from orlop._client import _streams

COMMAND = ROOT / "build/release/orlop"
CODED = {"enabled": True, "data_slices": 1, "parity_slices": 1}


@pytest.fixture(scope="module")
def cluster():
    root = scratch("orlop-python-")
    with Cluster(proxies=0, targets=0, both=4, mountpaths=1, root=root, copies=1) as c:
        yield c
    shutil.rmtree(root)


def url(member):
    return f"http://{member.host}:{member.port}"


@pytest.fixture(scope="module")
def names(cluster):
    bucket = orlop.Bucket("ais://b", endpoint=url(cluster.proxies[0])).create(ec=CODED)
    for i in range(60):
        bucket.put(f"s/{i:02}", b"%d" % i)
    return bucket.names()


@contextlib.contextmanager
def restarted_afterwards(cluster):
    try:
        yield
    finally:
        for member in cluster.proxies:
            if not member.alive():
                member.start()
        cluster.settle().rebalanced()


def test_the_endpoint_dies_during_an_epoch(cluster, names):
    victim = cluster.proxies[1]
    data = ot.Samples("ais://b", names, batch_size=2, request=2, endpoint=url(victim))
    seen = []
    with restarted_afterwards(cluster):
        for batch in DataLoader(data, batch_size=None, num_workers=2):
            seen += map(int, batch)
            if len(seen) == 6:
                victim.kill()
        assert sorted(seen) == list(range(60))
        # A spawned worker, and a handle that is new, know the other nodes too.
        loader = DataLoader(data, batch_size=None, num_workers=1, multiprocessing_context="spawn")
        assert sorted(int(s) for batch in loader for s in batch) == list(range(60))
        bucket = orlop.Bucket("ais://b", endpoint=url(victim))
        assert [int(bucket.get(name)) for name in bucket.names("s/")] == list(range(60))
        for i in range(8):
            bucket.put(f"t/{i}", b"x")
            bucket.delete(f"t/{i}")


def test_endpoint_and_owner_die_during_a_checkpoint(cluster, names, monkeypatch):
    monkeypatch.setattr(_streams, "PART", 1 << 20)
    wire = cluster.wire()
    wire.expect(wire.put("b", "m.pt", b"old"))
    location = wire.head("b", "m.pt")[1]["Ais-Location"]
    (owner,) = [m for m in cluster.targets if f"t[{m.ids()['target']}]" in location]
    send = _streams._Parts._send_part

    def kill_and_send(self, number, data):
        if number == 3 and owner.alive():
            owner.kill()
        send(self, number, data)

    monkeypatch.setattr(_streams._Parts, "_send_part", kill_and_send)
    state = torch.rand(2 << 20)
    with restarted_afterwards(cluster):
        ot.save(state, "ais://b/m.pt", endpoint=url(owner))
        assert not owner.alive()
        assert torch.equal(ot.load("ais://b/m.pt", endpoint=url(owner)), state)


def test_failover_with_tls_and_a_token(tmp_path, monkeypatch):
    monkeypatch.setattr(_streams, "PART", 1 << 20)
    cert, key = make_cert(tmp_path)
    secret = tmp_path / "secret"
    secret.touch(0o600)
    secret.write_text("s" * 40)
    admin = token("s" * 40, admin=True)

    def member(*how):
        secure = ["--tls-cert", cert, "--tls-key", key, "--token-key", secret]
        return Node(args=[*secure, "--cluster-listen", f"127.0.0.1:{free_port()}", *how])

    def command(*words):
        whole = [COMMAND, "--endpoint", first.url, "--ca-file", cert, *words]
        return subprocess.check_output(whole, env={"ORLOP_TOKEN": admin}, text=True).strip()

    def voters():
        asked = orlop.Bucket("ais://b", **options)._core.fetch("/v1/orlop/cluster", "")
        return sum(m["votes"] and m["up"] for m in json.loads(asked)["members"])

    with contextlib.ExitStack() as nodes:
        first = nodes.enter_context(member("--init"))
        options = {"endpoint": first.url, "ca_file": str(cert), "token": admin}
        for _ in range(2):
            nodes.enter_context(member("--join", command("cluster", "token")))
        until("three voters", lambda: voters() == 3)
        options["endpoint"] += "/"  # to liborlop another list of endpoints, which reads the cluster map at once
        bucket = orlop.Bucket("ais://b", **options).create()
        for i in range(12):
            bucket.put(f"s/{i}", b"%d" % i)
        data = ot.Samples("ais://b/s", request=2, **options)
        bucket.put("m.jsonl", "\n".join(json.dumps({"s": f"s/{i}"}) for i in range(13)).encode())
        table = orlop.freeze("ais://b/m.jsonl", "ais://b/m.frozen", unit="lines", **options)
        manifest = ot.Samples(table, objects="s", request=1, ahead=1, batch_size=2, skip_bad=True)
        begun = next(batches := iter(manifest))
        first.kill()
        assert {int(s) for batch in [begun, *batches] for s in batch["s"]} == set(range(12)) and manifest.skipped == 1
        assert sorted(map(int, data)) == list(range(12))
        state = torch.rand(1 << 20)
        ot.save(state, "ais://b/m.pt", **options)
        assert torch.equal(ot.load("ais://b/m.pt", **options), state)


def test_a_restart_is_waited_for(node, bucket):
    bucket.put("a", b"1")
    jobs = [
        lambda: bucket.get("a"),
        lambda: bucket.get_many(["a"]),
        lambda: bucket.names(),
        lambda: bucket.put("b", b"2"),
        lambda: orlop.Bucket("ais://made-late", endpoint=node.url).create(),
    ]
    node.stop()
    with ThreadPoolExecutor(len(jobs)) as pool:
        running = [pool.submit(job) for job in jobs]
        with pytest.raises(orlop.Unreachable, match=r"refused \(retried for 0.3 s, 1 endpoint known\)$"):
            orlop.Bucket(bucket.uri, endpoint=node.url, patience=0.3).get("a")
        node.start()
    assert [f.exception() for f in running] == [None] * len(jobs)


def test_several_endpoints(node):
    endpoints = f"http://127.0.0.1:{free_port()},{node.url}"
    subprocess.run([COMMAND, "--endpoint", endpoints, "bucket", "create", "two"], check=True)
    bucket = orlop.Bucket("ais://two", endpoint=endpoints.split(","))
    bucket.put("a", iter([b"not ", b"repeatable"]))
    assert pickle.loads(pickle.dumps(bucket)).get("a") == b"not repeatable"
    with pytest.raises(orlop.Invalid, match="ftp://x"):
        orlop.Bucket("ais://two", endpoint=f"{node.url},ftp://x")


def test_another_cluster_at_a_learned_address_is_not_used(node, bucket):
    endpoints = f"http://127.0.0.1:{free_port()},{node.url}#another-uuid"
    with pytest.raises(orlop.Unreachable):
        orlop.Bucket(bucket.uri, endpoint=endpoints).put("a", b"1")
    assert bucket.names() == []


def test_the_command_waits_if_asked_to():
    late = Node(port=free_port())
    environment = {
        **os.environ,
        "ORLOP_ENDPOINT": f"http://127.0.0.1:{late.port}",
        "ORLOP_RETRY": "1m",
    }
    command = subprocess.Popen([COMMAND, "bucket", "create", "b"], env=environment)
    until("the pause after a failed connection", lambda: is_blocked(command.pid))
    with late:
        assert command.wait() == 0
