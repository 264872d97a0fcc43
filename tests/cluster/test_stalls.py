"""A blocked log, a silent cloud or a hung disk stalls nothing else."""

import contextlib
import io
import json
import os
import pathlib
import re
import shutil
import sys
import tarfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import loopfs, sick
from lib.cluster import Cluster
from lib.fixtures import Account
from lib.node import DECLARED_DOWN, free_port, until
from lib.wire import DISCONNECTED

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clouds"))
import azure_double
from double import Blob, Double
from place import azure_environment


class Silent(azure_double.Azure):
    """Requests that match the pattern `cloud.modes["silent"]` get no response until `cloud.go_on` is set."""

    def handle_one(self):
        if re.search(self.cloud.modes.get("silent", "^$"), f"{self.command} {self.path}"):
            self.cloud.modes["held"] = True
            assert self.cloud.go_on.wait(300)
        super().handle_one()

    do_GET = do_HEAD = do_PUT = handle_one  # noqa: N815


@pytest.fixture
def cloud(monkeypatch):
    with contextlib.closing(Double(free_port(), Silent, 1)) as double:
        double.buckets["remote"] = {}
        for name, value in azure_environment(double.port).items():
            monkeypatch.setenv(name, value)
        yield double
        double.go_on.set()


def trio(**options):
    return Cluster(0, 0, both=3, secure=True, **options)


def admin_of(cluster, cloud=None):
    admin = Account(cluster.rebalanced(), "admin", cluster.access.token)
    admin.orlop("bucket", "create", "ais://data")
    if cloud:
        cluster.admin("set-config", {"backend": {"azure": {}}})
        admin.orlop("bucket", "create", "az://remote")
    return admin


@contextlib.contextmanager
def blocked_log(member):
    """Nobody reads the daemon's stderr, and the pipe is full."""
    with member.node.reading:
        pipe = os.open(f"/proc/self/fd/{member.node.proc.stderr.fileno()}", os.O_WRONLY | os.O_NONBLOCK)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(pipe, b"\n")
        os.close(pipe)
        yield


def test_a_blocked_log_of_the_primary_stops_nothing():
    with trio() as cluster:
        admin, primary = admin_of(cluster), cluster.primary()
        restarted, other = (m for m in cluster.members if m is not primary)
        with blocked_log(primary), admin.wire(other) as w:
            restarted.kill()
            cluster.wait_map(lambda smap: len(smap["tmap"]) == 2)
            restarted.start()
            cluster.wait_map(lambda smap: len(smap["tmap"]) == 3)
            for i in range(12):
                until("a write", lambda i=i: w.expect(w.put("data", f"o{i}", b"x")))
            flags = re.search(r"flags:\s*(\d+)", pathlib.Path(f"/proc/{primary.pid}/fdinfo/2").read_text())[1]
            assert not int(flags, 8) & os.O_NONBLOCK
        until("the delayed lines", lambda: DECLARED_DOWN in primary.log())
        with blocked_log(primary):
            primary.node.terminate()
            assert primary.node.proc.wait(60) == 0
        primary.stop()


@pytest.mark.parametrize(("silent", "command"), [
    ("GET .*/remote/", "bucket cp az://remote ais://data"),
    ("GET .*/remote/", "prefetch az://remote"),
    ("GET .*comp=list", "bucket cp az://remote ais://data"),
], ids=["reads", "prefetches", "listings"])
def test_a_stopped_job_does_not_wait_for_a_silent_cloud(cloud, silent, command):
    """A request to a silent cloud takes two attempts of 30 s, so the job would need longer than `until` waits."""
    with trio(faults=False) as cluster, (admin := admin_of(cluster, cloud)).wire() as w:
        for i in range(12):
            cloud.put("remote", f"cloud{i}", Blob(b"cloud"))
        cloud.modes["silent"] = silent
        job = admin.json(*command.split())["job"]
        until("a request to the cloud", lambda: cloud.modes.get("held"))
        cluster.admin("stop", {"ID": job})

        def has_ended():
            parts = json.loads(w.expect(w.request("GET", "/v1/cluster?what=qryxstats", json.dumps({"id": job})))[2])
            return all(snap["is_idle"] for snaps in parts.values() for snap in snaps)
        until("the end of all parts", has_ended, 25)


def test_expiry_needs_no_listing_of_uploads_while_a_disk_is_away():
    with trio() as cluster, (admin := admin_of(cluster)).wire() as w:
        admin.orlop("config", "set", "rebalance.enabled=false")
        w.expect(w.put("data", "kept", b"x"))
        admin.s3().put_bucket_lifecycle_configuration(Bucket="data", LifecycleConfiguration={
            "Rules": [{"ID": "r", "Status": "Enabled", "Filter": {"Prefix": "old"}, "Expiration": {"Days": 1}}]})
        sick.empty(cluster.members[2].dirs[1])
        until("the disk to be taken out", lambda: "taken out of service" in cluster.members[2].log())
        admin.orlop("job", "start", "lifecycle", "--wait")


@contextlib.contextmanager
def trio_with_a_disk_to_hang(cloud):
    """Yields the cluster, its administrator, and a member with the file system of one of its disks."""
    if reason := loopfs.why_not("ext4"):
        pytest.skip(reason)
    cluster = trio()
    victim, cluster.keep = cluster.members[2], True
    with contextlib.ExitStack() as undo:
        undo.callback(shutil.rmtree, cluster.root, ignore_errors=True)
        fs = undo.enter_context(sick.own_file_system(victim, 1, 400))
        yield cluster, admin_of(undo.enter_context(cluster), cloud), victim, fs


def test_a_hung_disk_holds_no_reader_of_a_cloud_object(cloud):
    names, old, new = [f"o{i}" for i in range(36)], bytes(300_000), b"new"
    for name in names:
        cloud.put("remote", name, Blob(old))
    with ThreadPoolExecutor(len(names)) as pool, trio_with_a_disk_to_hang(cloud) as (cluster, admin, victim, fs):

        def get(name, timeout=60):
            with contextlib.suppress(*DISCONNECTED), admin.wire(timeout=timeout) as w:
                status, _, body = w.request("GET", f"/s3/remote/{name}")
                return body if status == 200 else None
            return None

        with sick.hung(fs), admin.wire() as w:
            stuck = [name for name, body in zip(names, pool.map(lambda name: get(name, 5), names), strict=True) if body is None]
            assert stuck
            until("the disk to be taken out", lambda: "taken out of service" in victim.log(), 90)
            for name in stuck:
                assert until(f"a read of {name}", lambda name=name: get(name, 10)) == old
                until(f"a write of {name}", lambda name=name: w.expect(w.request("PUT", f"/s3/remote/{name}", new)))
        until("the disk to return", lambda: "is back in service" in victim.log(), 90)
        cluster.idle()
        assert [get(name) for name in stuck] == [new] * len(stuck)


def shard_of(members):
    """The index of many members is too large to be stored inside a metadata record."""
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        for i in range(members):
            info = tarfile.TarInfo(f"{i:090}")
            info.size = 4
            tar.addfile(info, io.BytesIO(b"data"))
    return archive.getvalue()


@pytest.mark.parametrize("cache", ["index", "range"])
def test_a_hung_disk_holds_no_reader_that_writes_a_cache(cloud, cache):
    """The first read of a shard stores its index, and a read of an uncached range stores that piece."""
    shard = shard_of(600)
    names = [f"o{i}.tar" for i in range(48)]
    with ThreadPoolExecutor(len(names)) as pool, trio_with_a_disk_to_hang(cloud) as (_, admin, victim, fs):
        if cache == "index":
            path, headers = f"/v1/objects/data/{{}}?archpath={7:090}", {}
            with admin.wire() as w:
                for name in names:
                    w.expect(w.put("data", name, shard))
        else:
            path, headers = "/s3/remote/{}", {"Range": "bytes=512-515"}
            admin.orlop("bucket", "props", "set", "az://remote", "extra.cold_range=pieces")
            for name in names:
                cloud.put("remote", name, Blob(shard))

        def get(name):
            with admin.wire(timeout=120) as w:
                return w.request("GET", path.format(name), None, headers)

        with sick.hung(fs):
            reads = [pool.submit(get, name) for name in names]
            until("the disk to be taken out", lambda: "taken out of service" in victim.log(), 90)
            until("all readers", lambda: all(read.done() for read in reads))
            assert [read.result()[2] for read in reads] == [b"data"] * len(names)


def test_a_waiting_batch_does_not_hold_up_a_shutdown(monkeypatch):
    """The batch would wait for a minute, but a node that takes 30 s to stop exits with status 3."""
    monkeypatch.setenv("ORLOP_TEST_LEASE", "30")  # The batch must arrive while the node has a lease, and no other is declared down.
    with Cluster(0, 0, both=3, copies=1) as cluster:
        cluster.rebalanced().admin("set-config", {"get_batch": {"max_wait": "1m"}})
        stopped, *others = cluster.members
        names = [f"o{i}" for i in range(60)]
        with stopped.wire(90) as w:
            w.expect(w.create_bucket("data"))
            for name in names:
                w.expect(w.put("data", name, b"x"))
            path = f"/v1/ml/moss/data?tid={stopped.ids()['target']}"
            body = json.dumps({"in": [{"objname": name} for name in names]}).encode()
            w.conn.request("GET", path, None, {"Expect": "100-continue", "Content-Length": str(len(body))})
            assert w.conn.sock.recv(100).startswith(b"HTTP/1.1 100")  # The connection is no longer idle, so a shutdown waits for it.
            for m in others:
                m.kill()
            w.conn.send(body)
            assert stopped.stop() == 0
            assert "some objects of the batch are unavailable" in stopped.log().partition("daemon: stopping")[2]


def test_a_batch_waits_only_once_for_a_lease():
    """A wait of two seconds for each of the node's 40 objects would outlast the 30 s of a shutdown."""
    with Cluster(0, 0, both=3, copies=1) as cluster:
        stopped, *others = cluster.rebalanced().members
        names = [f"o{i}" for i in range(120)]
        with stopped.wire() as w:
            w.expect(w.create_bucket("data"))
            for name in names:
                w.expect(w.put("data", name, b"x"))
            for m in others:
                m.kill()
            until("the end of the lease", lambda: "no lease for" in stopped.log())
            path = f"/v1/ml/moss/data?tid={stopped.ids()['target']}"
            body = json.dumps({"in": [{"objname": name} for name in names]}).encode()
            w.conn.request("GET", path, None, {"Expect": "100-continue", "Content-Length": str(len(body))})
            assert w.conn.sock.recv(100).startswith(b"HTTP/1.1 100")
            w.conn.send(body)
            assert stopped.stop() == 0
            assert "some objects of the batch are unavailable" in stopped.log()
