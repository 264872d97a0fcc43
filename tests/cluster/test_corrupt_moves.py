"""Corrupt objects with one copy can be deleted and overwritten while their node is being emptied."""

import json
import shutil

import pytest
from botocore.exceptions import ClientError

from lib import sick
from lib.cluster import Cluster
from lib.fixtures import Account
from lib.node import until

BAD = 20_000  # the offset of the damage


class World:
    """Three nodes. The last one has the objects that a test damages, and is then decommissioned."""

    def __init__(self, cluster):
        self.cluster, self.leaving = cluster, cluster.members[2]
        self.admin = Account(cluster.rebalanced(), "admin", cluster.access.token)
        self.s3 = self.admin.s3()

    def create(self, *props):
        self.admin.orlop("bucket", "create", "ais://data", "-p", "redundancy=1", *(word for p in props for word in ("-p", p)))

    @staticmethod
    def data(name, size=50_000):
        return f"<<{name}>>".encode().ljust(size, b".")

    def files(self, name):
        return [file for disk in self.leaving.dirs for file in disk.glob("orlop/content/*/*")
                if f"<<{name}>>".encode() in file.read_bytes()[:9000]]

    def store(self, stem, size=50_000, **options):
        """Returns the name and the response of a new object of the leaving node."""
        for i in range(100):
            stored = self.s3.put_object(Bucket="data", Key=(name := f"{stem}{i}"), Body=self.data(name, size), **options)
            if self.files(name):
                return name, stored
        raise AssertionError("the node owns no object")

    def flip(self, *names):
        for name in names:
            for file in self.files(name):
                sick.flip(file, BAD)

    def decommission(self, *corrupt):
        assert self.leaving.stop() == 0  # the node's cache has intact data
        self.flip(*corrupt)
        self.leaving.start()
        self.cluster.settle().rebalanced()
        self.admin.orlop("cluster", "decommission", self.leaving.ids()["target"], "--force")
        for name in corrupt:
            until(f"the log to name {name}", lambda name=name: f"data/{name} could not be moved" in self.leaving.log())

    def await_departure(self):
        until("the node to leave", lambda: not self.leaving.alive(), 120)

    def read(self, name, **options):
        return self.s3.get_object(Bucket="data", Key=name, **options)["Body"].read()


def status_of(call, **arguments):
    with pytest.raises(ClientError) as refusal:
        call(**arguments)
    return refusal.value.response["ResponseMetadata"]["HTTPStatusCode"]


@pytest.fixture
def world():
    with Cluster(0, 0, both=3, secure=True) as cluster:
        yield World(cluster)


@pytest.mark.parametrize("props", [(), ("mirror.enabled=true", "mirror.copies=2")], ids=["plain", "mirrored"])
def test_deletes_and_overwrites_let_the_node_leave(world, props):
    world.create(*props)
    s3 = world.s3
    (intact, _), (deleted, first), (restored, _) = (world.store(stem) for stem in ("intact", "deleted", "restored"))
    large, stored = world.store("large", 5 << 20)
    world.decommission(deleted, restored, large)
    until("the intact object to move", lambda: not world.files(intact))
    report = world.admin.orlop("--json", "health", status=None).stdout
    assert "cannot move the corrupt objects" in " ".join(json.loads(report)["repair"]["blockers"]) and deleted in report

    assert status_of(s3.put_object, Bucket="data", Key=deleted, Body=b"new", IfNoneMatch="*") == 412
    assert status_of(s3.put_object_tagging, Bucket="data", Key=deleted, Tagging={"TagSet": [{"Key": "a", "Value": "b"}]}) >= 500
    assert status_of(world.read, name=deleted) == 500 and world.files(deleted)

    with world.admin.wire() as w:
        w.expect(w.head("data", deleted))
        w.expect(w.request("DELETE", f"/s3/data/{deleted}", None, {"If-Match": '"other"'}), 412)
        w.expect(w.request("DELETE", f"/s3/data/{deleted}", None, {"If-Match": first["ETag"]}), 204)
        w.expect(w.put("data", restored, world.data(restored)))
        w.expect(w.request("PUT", f"/s3/data/{large}", b"new", {"If-Match": stored["ETag"]}))
    world.await_departure()
    assert status_of(world.read, name=deleted) == 404
    assert [world.read(name) for name in (intact, restored, large)] == [world.data(intact), world.data(restored), b"new"]


def test_a_refused_change_loses_no_data_that_can_be_repaired(world):
    world.create()
    name, _ = world.store("kept")
    world.decommission(name)
    assert status_of(world.s3.put_object, Bucket="data", Key=name, Body=b"new", IfNoneMatch="*") == 412
    world.flip(name)
    world.await_departure()
    assert world.read(name) == world.data(name)


def test_locks_apply_and_versions_stay_listed(world):
    world.create()
    s3 = world.s3
    s3.put_bucket_versioning(Bucket="data", VersioningConfiguration={"Status": "Enabled"})
    s3.put_object_lock_configuration(Bucket="data", ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
    locked, first = world.store("locked", ObjectLockLegalHoldStatus="ON")
    noncurrent, old = world.store("noncurrent")
    s3.put_object(Bucket="data", Key=noncurrent, Body=b"current")
    world.decommission(locked, noncurrent)
    assert f"its noncurrent version {old['VersionId']} is damaged" in world.leaving.log()
    assert status_of(s3.delete_object, Bucket="data", Key=locked, VersionId=first["VersionId"]) == 403
    assert world.files(locked)
    s3.put_object(Bucket="data", Key=locked, Body=b"new")
    s3.delete_object(Bucket="data", Key=noncurrent, VersionId=old["VersionId"])
    world.await_departure()
    listed = {version["VersionId"] for version in s3.list_object_versions(Bucket="data")["Versions"]}
    assert first["VersionId"] in listed and old["VersionId"] not in listed
    assert status_of(world.read, name=locked, VersionId=first["VersionId"]) == 500
    assert (world.read(locked), world.read(noncurrent)) == (b"new", b"current")


def test_damage_is_not_proven_while_a_disk_is_away(world):
    """The disk may have an intact mirror copy."""
    world.create("mirror.enabled=true", "mirror.copies=2")
    name, _ = world.store("mirrored")
    world.admin.orlop("config", "set", "rebalance.enabled=false")
    assert world.leaving.stop() == 0
    here, there = world.files(name)
    sick.flip(here, BAD)
    away = next(disk for disk in world.leaving.dirs if disk in there.parents)
    shutil.move(away, away.with_name("away"))
    world.leaving.start()
    world.cluster.settle()
    world.cluster.admin("start-maintenance", {"sid": world.leaving.ids()["target"]})
    assert status_of(world.s3.delete_object, Bucket="data", Key=name) >= 500
    assert here.exists()
