"""A resilver that is due stays due until it has finished, and blocks nothing while its node is down."""

import contextlib
import json
import os
import pathlib
import shutil
import sys

import pytest

from lib import sick
from lib.cluster import Cluster
from lib.fixtures import Account
from lib.node import free_port, until
from lib.slow_syncs import SlowSyncs
from lib.used_disk import used_disk

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clouds"))
import azure_double
from double import Blob, Double
from place import azure_environment

COUNT, DATA = 12, b"<<mirrored>>".ljust(40_000, b".")


class Silent(azure_double.Azure):
    """Sends the data of objects only while `cloud.go_on` is set."""

    def do_GET(self):  # noqa: N802
        if "/source/" in self.path:
            self.cloud.modes["asked"] = self.cloud.modes.get("asked", 0) + 1
            assert self.cloud.go_on.wait(120)
        self.handle_one()


@pytest.fixture
def cloud(monkeypatch):
    with contextlib.closing(Double(free_port(), Silent, 1)) as double:
        double.buckets["source"] = {}
        for i in range(30):
            double.put("source", f"o{i}", Blob(b"cloud"))
        for name, value in azure_environment(double.port).items():
            monkeypatch.setenv(name, value)
        yield double
        double.go_on.set()


@contextlib.contextmanager
def started(nodes=3, last_disk=None, **options):
    """Nodes with four disks each, and a mirrored bucket that has all of its objects on each node."""
    cluster = Cluster(0, 0, both=nodes, mountpaths=4, secure=True, past=True, **options)
    if last_disk:
        cluster.members[-1].dirs[-1] = last_disk
    with cluster:
        cluster.rebalanced()
        admin = Account(cluster, "admin", cluster.access.token)
        admin.past_jobs = admin.orlop("--json", "job", "ls").stdout
        admin.orlop("bucket", "create", "ais://mirrored", "-p", "mirror.enabled=true", "-p", "mirror.copies=2")
        fill(admin, "mirrored")
        yield cluster, admin, cluster.members[-1]


def fill(admin, bucket):
    with admin.wire() as w:
        for i in range(COUNT):
            w.expect(w.put(bucket, f"o{i}", DATA))


def copies(member):
    def is_copy(file):
        with contextlib.suppress(FileNotFoundError):
            return b"<<mirrored>>" in file.read_bytes()[:16384]
        return False
    return sum(is_copy(file) for disk in member.dirs for file in disk.glob("orlop/content/*/*"))


def fullest_disk(member):
    return max(member.dirs, key=lambda disk: len(list(disk.glob("orlop/content/*/*"))))


def health(admin, part):
    with admin.wire() as w:
        return " ".join(json.loads(w.expect(w.request("GET", "/v1/orlop/health?objects=false"))[2])[part])


def jobs(admin, kind):
    rows = map(json.loads, admin.orlop("--json", "job", "ls", "--kind", kind).stdout.splitlines())
    return [row for row in rows if row["snap"]["id"] not in admin.past_jobs]


def start_copy(cluster, admin, cloud):
    cluster.admin("set-config", {"backend": {"azure": {}}})
    admin.orlop("bucket", "create", "az://source")
    job = admin.json("bucket", "cp", "az://source", "ais://copy")["job"]
    until("the job to wait for the cloud", lambda: cloud.modes.get("asked", 0) >= len(cluster.members))
    return job


def test_a_copy_job_pauses_for_the_resilver_of_a_failed_disk(cloud):
    with started() as (cluster, admin, member):
        job = start_copy(cluster, admin, cloud)
        sick.empty(fullest_disk(member))
        assert copies(member) < 2 * COUNT
        until("the resilver to be due", lambda: "resilver" in health(admin, "warnings") or jobs(admin, "resilver"))
        cloud.go_on.set()
        admin.orlop("job", "wait", job)
        assert "pauses for a resilver" in member.log()
        until("the resilver", lambda: [row["state"] for row in jobs(admin, "resilver")][:1] == ["finished"])
        until("the copies", lambda: copies(member) == 2 * COUNT)
        with admin.wire() as w:
            assert len(w.names("copy")) == 30


def test_a_resilver_stays_due_while_it_is_disabled_and_across_a_restart():
    with started(1) as (cluster, admin, member):
        admin.orlop("config", "set", "resilver.enabled=false")
        sick.empty(fullest_disk(member))
        until("the warning", lambda: "resilver.enabled is false" in health(admin, "warnings"))
        member.kill()
        member.start()
        cluster.idle()
        assert "resilver.enabled is false" in health(admin, "warnings") and copies(member) < 2 * COUNT
        admin.orlop("config", "set", "resilver.enabled=true")
        until("the copies", lambda: copies(member) == 2 * COUNT)
        cluster.idle()
        earlier = {row["snap"]["id"] for row in jobs(admin, "resilver")}
        assert member.stop() == 0
        member.start()
        cluster.idle()
        assert {row["snap"]["id"] for row in jobs(admin, "resilver")} <= earlier


def test_a_disk_that_is_missing_at_the_start_is_resilvered():
    with started(1) as (_, _, member):
        assert member.stop() == 0
        shutil.rmtree(fullest_disk(member))
        member.start()
        until("the copies", lambda: copies(member) == 2 * COUNT)


def test_a_resilver_waits_for_more_space():
    with used_disk() as root, used_disk() as new, started(1, new, root=root) as (cluster, admin, member):
        admin.orlop("config", "set", "space.cleanupwm=9", "space.lowwm=10", "space.highwm=11", "space.out_of_space=12")
        with admin.wire() as w:
            for i in range(40):
                w.expect(w.put("mirrored", f"large{i}", bytes(300_000)))
        admin.orlop("config", "set", "resilver.enabled=false")
        for action in "detach", "attach":
            admin.orlop("mountpath", action, new, "--node", member.ids()["target"])
        with open(new.parent / "filler", "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, 150 << 20)
        until("the node to be full", lambda: "out of space" in health(admin, "problems"))
        admin.orlop("config", "set", "resilver.enabled=true")
        until("the problem", lambda: "waits for free space" in health(admin, "problems"))
        cluster.idle()
        assert len(jobs(admin, "resilver")) == 1
        admin.orlop("job", "start", "cleanup-store", "--wait")
        (new.parent / "filler").unlink()
        until("the next run", lambda: "finished" in [row["state"] for row in jobs(admin, "resilver")])
        assert "resilver" not in health(admin, "problems") + health(admin, "warnings")


def test_missing_copies_leave_space_for_clients_and_follow_a_new_disk():
    """The remaining disks have room for the mirror only after a later bucket has moved to the new disk."""
    with contextlib.ExitStack() as stack:
        cluster = Cluster(0, 0, both=1, mountpaths=3, secure=True)
        member = cluster.members[0]
        *member.dirs, new = [stack.enter_context(used_disk()) for _ in range(4)]
        admin = Account(stack.enter_context(cluster), "admin", cluster.access.token)
        admin.orlop("bucket", "create", "ais://mirrored", "-p", "mirror.enabled=true", "-p", "mirror.copies=2")
        admin.orlop("bucket", "create", "ais://later")
        admin.orlop("config", "set", "resilver.enabled=false")
        with admin.wire() as w:
            for i in range(100):
                w.expect(w.put("mirrored", f"o{i}", DATA))
            admin.orlop("mountpath", "detach", "--give-up", member.dirs[2])
            for i in range(2000):
                w.expect(w.put("later", f"o{i}", bytes(200_000)))
            usage = max((shutil.disk_usage(disk) for disk in member.dirs[:2]), key=lambda usage: usage.used)
            limit = 100 * usage.used // usage.total + 2
            admin.orlop("config", "set", "space.cleanupwm=1", "space.lowwm=2", "space.highwm=3", f"space.out_of_space={limit}",
                        "resilver.enabled=true")
            until("the problem", lambda: "waits for free space" in health(admin, "problems"))
            w.expect(w.put("later", "client", bytes(1 << 20)))
        admin.orlop("mountpath", "attach", new)
        until("a healthy node", lambda: health(admin, "problems") == "")
        member.dirs[2] = new
        assert copies(member) == 200


def test_a_cluster_is_healthy_only_when_it_has_repaired_a_lost_mirror_disk():
    """The mirror has every object, but the node cannot know that before it has asked the others."""
    with started() as (cluster, admin, member):
        admin.orlop("bucket", "create", "ais://two", "-p", "redundancy=2", "-p", "mirror.enabled=true", "-p", "mirror.copies=2")
        fill(admin, "two")
        admin.orlop("mountpath", "detach", "--give-up", fullest_disk(member), "--node", member.ids()["target"])
        until("a healthy cluster", lambda: health(admin, "problems") == "")
        cluster.members[1].kill()
        cluster.wait_map(lambda smap: len(smap["tmap"]) == 2)
        with admin.wire() as w:
            assert len(w.names("two")) == COUNT
            assert all(w.expect(w.get("two", f"o{i}"))[2] == DATA for i in range(COUNT))


def test_the_resilver_of_a_node_that_is_down_blocks_no_job(monkeypatch, tmp_path):
    slow = SlowSyncs(tmp_path)
    monkeypatch.setenv("LD_PRELOAD", str(slow.library))
    with started() as (cluster, admin, member):
        new, target = fullest_disk(member), member.ids()["target"]
        admin.orlop("config", "set", "resilver.enabled=false")
        for action in "detach", "attach":
            admin.orlop("mountpath", action, new, "--node", target)
        with slow.of([member.pid], 1000):
            job = admin.json("job", "start", "resilver", "--node", target)["job"]
            assert job in admin.orlop("bucket", "cp", "ais://mirrored", "ais://copy", status=1).stderr
            member.kill()
        cluster.wait_map(lambda smap: len(smap["tmap"]) == 2)
        for command in "stop", "show", "wait":
            assert "its node is down" in admin.orlop("job", command, job, status=3).stderr
            assert "there is no job" in admin.orlop("job", command, "unknown", status=3).stderr
        admin.orlop("bucket", "cp", "ais://mirrored", "ais://copy", "--wait")
        admin.orlop("config", "set", "resilver.enabled=true")
        member.start()
        cluster.settle()
        until("the resilver", lambda: "finished" in [row["state"] for row in jobs(admin, "resilver")])
        assert list(new.glob("orlop/content/*/*")) and "resilver" not in health(admin, "warnings")


def test_a_target_that_has_missed_a_mirror_job_makes_its_copies():
    with started() as (cluster, admin, member):
        admin.orlop("bucket", "create", "ais://late")
        fill(admin, "late")
        assert member.stop() == 0
        cluster.wait_map(lambda smap: len(smap["tmap"]) == 2)
        admin.orlop("bucket", "props", "set", "ais://late", "mirror.enabled=true", "mirror.copies=2")
        until("the job to end", lambda: {row["state"] for row in jobs(admin, "make-n-copies")} == {"finished"})
        member.start()
        until("the copies", lambda: copies(member) == 4 * COUNT)
