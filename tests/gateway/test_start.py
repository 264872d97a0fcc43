"""Both kinds of gateway start after ordinary events, and say what is wrong."""

import os
import shutil
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.exceptions import ClientError

from lib.cluster import Cluster
from lib.fixtures import Account
from lib.node import BINARY, PATIENCE, Node, until
from wiring import KIB, metric, read, write

# Passes its standard input on as systemd passes a socket.
ACTIVATE = "import os, sys; os.dup2(0, 3); os.execve(sys.argv[1], sys.argv[1:], {**os.environ, 'LISTEN_FDS': '1', 'LISTEN_PID': str(os.getpid())})"


def test_several_disks_are_used_and_may_be_lost(user, bucket, either):
    objects = write(user, bucket, {f"o{i}": os.urandom(100 * KIB) for i in range(24)})
    second = either.dir / "nvme/a,b"

    def errors_of_a_run():
        either.start("--cache", second)
        assert {name: read(user, either, f"/s3/{bucket}/{name}") for name in objects} == objects
        errors = metric(either, "orlop_host_cache_errors_total")
        assert either.stop() == 0
        return errors
    assert errors_of_a_run() == 0 and all(any(disk.glob("orlop-cache/*/*")) for disk in (either.cache, second))
    shutil.rmtree(second.parent)
    second.parent.symlink_to("/proc")  # like an empty mount point, where nobody may create anything
    assert errors_of_a_run() > 0 and str(second) in either.log()
    second.parent.unlink()
    objects = write(user, bucket, objects)  # the old versions are all on the first disk now, and stay there
    assert errors_of_a_run() == 0 and any(second.glob("orlop-cache/*/*"))


@pytest.mark.own_cluster(both=1)
def test_they_start_before_the_cluster_and_without_its_first_node(cluster, admin, bucket, add_gateway):
    first, plain, trusted = cluster.members[0], add_gateway(), add_gateway(True)
    write(admin, bucket, {"o": b"x"})
    first.stop()
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(trusted.start)
        assert b"cannot use its cluster" in read(admin, plain.start(), f"/s3/{bucket}/o", 503)
        read(admin, plain, "/v1/health?readiness=true", 503)
        until("the trusted gateway to wait", lambda: "waiting for the cluster" in trusted.log())
        first.start()
        waiting.result()
    last = [cluster.join("both") for _ in range(2)][-1]
    cluster.settle().rebalanced()
    for g, port in ((plain, last.port), (trusted, last.cluster_port)):
        until("the addresses to be saved", lambda g=g, port=port: f":{port}" in (g.cache / "orlop-gateway/proxies").read_text())
        g.kill()
    first.stop()
    for g in (plain, trusted):
        g.start()
        assert until("a read", lambda g=g: read(admin, g, f"/s3/{bucket}/o")) == b"x"
    plain.stop()
    plain.endpoint = f"https://localhost:{first.port}"  # the saved addresses may be another cluster's
    read(admin, plain.start(), f"/s3/{bucket}/o", 503)


def test_a_hundred_start_at_once():
    with Cluster(both=1, proxies=0, targets=0) as c:
        kinds = [["--endpoint", c.members[0].node.url], ["--join", c.add_gateway().token]]
        command = [BINARY, "--role", "gateway", "--listen", "127.0.0.1:0", "--loops", "1", "--memory", "32MiB", "--log-level", "warn"]
        started = [subprocess.Popen([*command, *kinds[i % 2]]) for i in range(100)]
        try:
            until("all to report", lambda: len(c.members[0].ask("/v1/gateways")) == 100, 3 * PATIENCE, 0.5)
        finally:
            for p in started:
                p.terminate()
        assert [p.wait(PATIENCE) for p in started] == [0] * 100


def test_with_a_socket_unit_a_restart_refuses_no_connection(user, bucket, either):
    write(user, bucket, {"o": b"x"})
    with socket.create_server((either.host, either.port)) as listener, ThreadPoolExecutor() as pool:
        def activate(command):
            return subprocess.Popen([sys.executable, "-c", ACTIVATE, *command], stdin=listener, stderr=subprocess.PIPE)
        for _ in range(2):
            waiting = [pool.submit(read, user, either, f"/s3/{bucket}/o") for _ in range(3)]
            with Node([], either.port, args=either.args(), host=either.host, spawn=activate):
                assert [x.result() for x in waiting] == [b"x"] * 3
        assert b"the socket unit listens on" in activate([BINARY, "--listen", "127.0.0.1:0", *either.args()]).communicate(timeout=PATIENCE)[1]


def test_a_trusted_gateway_says_that_it_lacks_the_root_key(monkeypatch):
    key = {"ORLOP_ACCESS_KEY": "the-root-key", "ORLOP_SECRET_KEY": "its-long-secret"}
    for name, value in key.items():
        monkeypatch.setenv(name, value)
    with Cluster(both=1, proxies=0, targets=0, secure=True) as c:
        root = Account(c, "root", "")
        root.s3_key = tuple(key.values())
        complete = c.add_gateway().start()
        monkeypatch.undo()
        lacking, plain = c.add_gateway().start(), c.add_gateway(trusted=False).start()
        for g in (complete, plain):
            assert root.s3(g).list_buckets()["Buckets"] == [] and "lacks" not in g.log()
        with pytest.raises(ClientError, match="lacks the root keys.*ORLOP_ACCESS_KEY"):
            root.s3(lacking).list_buckets()
        assert "lacks the root keys" in lacking.log()


@pytest.mark.parametrize(("options", "message"), [
    ("--role gateway", "requires --endpoint"),
    ("--endpoint http://127.0.0.1:1", "requires --role gateway"),
    ("--role gateway --endpoint 127.0.0.1:1", "--endpoint"),
    ("--role gateway --endpoint http://127.0.0.1:1/s3", "without a path"),
    ("--role gateway --endpoint http://127.0.0.1:1,https://127.0.0.1:2", "all URLs or none"),
    ("--role gateway --endpoint http://127.0.0.1:1 --token-key k", "--token-key has no effect"),
    ("--role gateway --endpoint https://127.0.0.1:1 --ca-file absent.pem", "--ca-file"),
])
def test_wrong_options_are_refused(options, message):
    done = subprocess.run([BINARY, "--check", *options.split()], capture_output=True, text=True)
    assert done.returncode != 0 and message in done.stderr


def test_a_wrong_endpoint_is_named(cluster, user, gateway):
    node = cluster.members[0].node.url
    for options, message in (([node], b"certificate"), ([gateway.node.url, "--ca-file", user.ca_file], b"this is a gateway")):
        with Node([], args=["--role", "gateway", "--endpoint", *options]) as lost, lost.wire() as w:
            assert message in w.expect(w.get("b", "o"), 503)[2]
