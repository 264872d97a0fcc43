"""The estimate of how much more data fits (docs/operate/disks.md#usable-space), on small file systems. It requires root."""

import concurrent.futures
import itertools
import os
import re
import shutil

import pytest

from lib.node import until
from lib.small_disks import MIB, small_cluster

DATA = os.urandom(MIB)


def usable(account, bucket="data"):
    return account.json("bucket", "head", f"ais://{bucket}")["usable"]


def write(account, names, bucket="data"):
    """Writes objects of 1 MiB until the first 507, and returns their size."""
    refused = []

    def writer(_):
        stored = 0
        with account.wire() as w:
            while not refused and (name := next(names, None)) is not None:
                if w.expect(w.put(bucket, f"o{name}", DATA), 200, 507)[0] == 507:
                    refused.append(name)
                else:
                    stored += len(DATA)
        return stored

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        return sum(pool.map(writer, range(2)))


@pytest.mark.parametrize(("redundancy", "sizes", "by_size"), [
    ("3", [800, 1000, 1000, 1000], False),
    ("4+2", [300, 330, 360, 360, 390, 390, 420], True)])
def test_the_announced_bytes_fit(redundancy, sizes, by_size):
    """Node IDs are random. With these sizes, a target's share of the objects has a standard deviation of 2%.

    The watermark is lowered, because the reserve of so small a disk stops writes before 90%."""
    with small_cluster(sizes, by_size=by_size) as admin:
        admin.orlop("config", "set", "space.cleanupwm=50", "space.lowwm=60", "space.highwm=70")
        admin.orlop("bucket", "create", "ais://data", "--props", f"redundancy={redundancy}")
        write(admin, iter(range(-20, 0)))
        announced = usable(admin)
        (row,) = admin.json("status")["usable"]
        assert (row["redundancy"], row["bytes"]) == (redundancy, pytest.approx(announced["bytes"], rel=0.02))

        stored = write(admin, iter(range(announced["bytes_below_highwm"] // MIB)))
        disks = [shutil.disk_usage(m.dirs[0]) for m in admin.cluster.targets]
        fullest = max(100 * disk.used / disk.total for disk in disks)
        stored += write(admin, itertools.count(10**6))
        print(f"{redundancy}: announced {announced['bytes'] // MIB} MiB, stored {stored // MIB} MiB; {fullest:.1f}% at the watermark")
        assert stored == pytest.approx(announced["bytes"], rel=0.1)
        assert fullest == pytest.approx(70, rel=0.1)
        left = usable(admin)
        assert left["bytes"] < 0.02 * stored and left["bytes_below_highwm"] == 0


def test_targets_on_one_disk_share_its_room():
    with small_cluster([600], targets_per_disk=3) as admin:
        assert [row["redundancy"] for row in admin.json("status")["usable"]] == ["3"]
        admin.orlop("bucket", "create", "ais://data")
        announced = usable(admin)["bytes"]
        assert write(admin, itertools.count()) == pytest.approx(announced, rel=0.1)


def test_each_redundancy_in_use_is_shown(admin, bucket):
    admin.orlop("bucket", "create", "ais://sliced", "--props", "redundancy=2+1")
    admin.orlop("bucket", "create", "ais://mirrored", "--props", "mirror.enabled=true", "--props", "mirror.copies=2")
    rows = {(row["redundancy"], row["mirror"]): row["bytes"] for row in admin.json("status")["usable"]}
    copies = rows["3", 1]
    assert rows == {("3", 1): copies, ("2+1", 1): pytest.approx(2 * copies), ("3", 2): pytest.approx(copies / 2)}
    text = admin.orlop("status").stdout
    assert "usable space (estimate" in text
    assert re.search(r"^  redundancy 3, mirror 2 +about [\d.]+ \w+ more, [\d.]+ \w+ below space.highwm$", text, re.M)

    def metrics():
        text = admin.wire(admin.cluster.primary()).request("GET", "/metrics")[2].decode()
        found = dict(re.findall(r'^orlop_health_usable_(\w+)\{redundancy="2\+1",mirror="1"\} (\d+)$', text, re.M))
        return found and int(found["bytes"]) > int(found["below_highwm_bytes"])

    until("the metrics", metrics)


def test_quotas_limit_the_figure_of_a_bucket(admin, user, bucket, gateway):
    assert not usable(user, bucket)["limited_by_quota"]
    admin.orlop("quota", "set", f"ais://{bucket}", "--size=10MiB", "--objects=50")
    write(user, iter(range(3)), bucket)
    found = usable(user, bucket)
    assert (found["bytes"], found["objects"], found["limited_by_quota"]) == (7 * MIB, 47, True)
    assert re.search(r"\(estimate\): about 7(.0)? MiB more within the quota", user.orlop("bucket", "head", f"ais://{bucket}", at=gateway).stdout)
    admin.orlop("quota", "set", f"role:{user.name}", "--size=4MiB")
    assert usable(user, bucket)["bytes"] == MIB
    stranger = admin.add_user("--bucket=other=rw")
    assert stranger.wire().action("GET", f"/v1/buckets/{bucket}", "usable-space")[0] == 403


@pytest.mark.own_cluster
def test_the_figure_is_unknown_without_a_target(cluster, admin, bucket):
    next(m for m in cluster.members[1:] if m is not cluster.primary()).kill()

    def figures():
        return admin.json("status", status=None)["usable"]

    unknown = [{"redundancy": "3", "mirror": 1, "bytes": None, "bytes_below_highwm": None}]
    assert figures() == unknown
    until("the node to be down", lambda: "is down" in admin.orlop("health", status=None).stdout)
    assert figures() == unknown
    assert "unknown: a target is unavailable" in admin.orlop("status", status=None).stdout
    found = until("the bucket's figure", lambda: usable(admin, bucket), despite=AssertionError)
    assert found["bytes"] is None and found["reported_bytes_below_highwm"] is not None
