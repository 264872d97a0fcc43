"""Repairs on real nodes: what a comparison sends, and what is repaired while a zone is down."""

import pathlib
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.cluster import Cluster
from lib.fixtures import Account
from lib.node import until
from lib.used_disk import used_disk


def fill(cluster, bucket, names):
    def put(part):
        with cluster.wire() as w:
            for name in part:
                w.expect(w.put(bucket, name, b"data"))

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(put, (names[i::4] for i in range(4))))


@pytest.fixture
def root():
    with used_disk() as folder:
        yield folder


def test_repairs_stop_at_the_low_watermark_while_a_zone_is_down(root):
    cluster = Cluster(0, 4, both=1, mountpaths=1, secure=True, root=root)
    for member, zone in zip(cluster.members, "abcdd"):
        member.label = f"zone={zone}"
    with cluster:
        cluster.rebalanced()
        admin = Account(cluster, "admin", cluster.access.token)
        admin.orlop("config", "set", "space.cleanupwm=1", "space.lowwm=2")
        for bucket, copies in ("two", 2), ("three", 3):
            admin.orlop("bucket", "create", f"ais://{bucket}", "-p", f"redundancy={copies}")
            fill(cluster, bucket, [f"{i:02}" for i in range(40)])
        assert "space.lowwm" not in admin.orlop("health", status=None).stdout
        for member in cluster.members[3:]:
            member.stop()
        cluster.wait_map(lambda smap: len(smap["tmap"]) == 3)
        admin.orlop("config", "set", "redundancy.repair_delay=0s")

        def counts():
            report = admin.json("health", status=None)
            return {row["bucket"]: row for row in report["buckets"]}, str(report["repair"]["blockers"])

        until("the repair of the last copies", lambda: counts()[0]["ais://two"]["healthy"] == 40, None, 0.5)
        buckets, blockers = counts()
        assert buckets["ais://three"]["degraded"] > 0
        assert "has reached space.lowwm while the failure domain zone=d is down" in blockers
        status = admin.json("cluster", "rebalance", "status")
        assert status["waiting"] and "seconds_left" not in status
        text = admin.orlop("cluster", "rebalance", "status").stdout
        assert text.startswith("waiting: ") and "repair: about" not in text

        admin.orlop("config", "set", "space.lowwm=75")
        until("the repair of the others", lambda: counts()[0]["ais://three"]["healthy"] == 40, None, 0.5)


def test_a_second_failure_ends_the_delay_on_nodes_that_have_just_started():
    with Cluster(0, 4, both=1, mountpaths=1, secure=True) as cluster:
        cluster.rebalanced()
        admin = Account(cluster, "admin", cluster.access.token)
        admin.orlop("config", "set", "redundancy.repair_delay=1h")
        admin.orlop("bucket", "create", "ais://data")
        fill(cluster, "data", [f"{i:02}" for i in range(60)])
        assert cluster.members[1].stop() == 0
        cluster.members[1].start()
        cluster.settle().rebalanced()
        for member in cluster.members[3:]:
            member.kill()
        cluster.wait_map(lambda smap: len(smap["tmap"]) == 3)
        until("the repair", lambda: admin.json("health", status=None)["buckets"][0]["healthy"] == 60, None, 0.5)


def bytes_sent(member):
    devices = pathlib.Path(f"/proc/{member.pid}/net/dev").read_text().splitlines()[2:]
    return sum(int(line.partition(":")[2].split()[8]) for line in devices)


@pytest.mark.parametrize("nodes", [4, 16])
def test_a_crash_sends_each_name_only_to_its_holders(nodes):
    """Six times for each pass. The bound allows for the passes of two epochs, a health scan and the other traffic."""
    count, length = 1500, 1000
    with Cluster(0, nodes - 1, both=1, mountpaths=1, netns=True) as cluster:
        cluster.rebalanced()
        with cluster.wire() as w:
            w.expect(w.create_bucket("data"))
        fill(cluster, "data", [f"{i:04}".ljust(length, "x") for i in range(count)])
        cluster.rebalanced()
        before = sum(map(bytes_sent, cluster.members))
        cluster.members[-1].kill()
        cluster.members[-1].start()
        cluster.settle().rebalanced()
        times = (sum(map(bytes_sent, cluster.members)) - before) / count / length
        print(f"{nodes} nodes sent each name {times:.1f} times")
        assert 6 <= times < 22
