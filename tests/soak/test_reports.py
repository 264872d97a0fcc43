"""Health and metrics match what reading shows."""

import os
import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.node import until
from lib.sick import damage_data
from soak.gauges import metric
from soak.test_history import fill


def health(cluster, bucket, query=""):
    report = cluster.members[0].ask(f"/v1/orlop/health{query}", 60)
    return report, next(row for row in report["buckets"] if row["bucket"] == f"ais://{bucket}")


def restart_all(cluster, meanwhile=lambda member: None):
    with ThreadPoolExecutor() as pool:
        assert set(pool.map(lambda m: m.stop(), cluster.members)) == {0}
        list(pool.map(meanwhile, cluster.members))
        list(pool.map(lambda m: m.start(), cluster.members))
    cluster.settle()


def damage(member):
    for disk in member.dirs:
        damage_data(disk)


@pytest.mark.own_cluster
def test_a_read_that_finds_no_intact_copy_is_remembered(cluster, admin):
    buckets, w = {"one": 1, "three": 3}, admin.wire()
    for bucket, copies in buckets.items():
        admin.orlop("bucket", "create", f"ais://{bucket}", "-p", f"redundancy={copies}")
        for name, size in ("a", 40_000), ("b", 2_000_000), ("intact", 10):
            w.expect(w.put(bucket, name, os.urandom(size)))
    restart_all(cluster, damage)
    cluster.rebalanced()
    for bucket in buckets:
        assert [w.get(bucket, name)[0] for name in ("a", "b", "intact")] == [500, 500, 200]
    restart_all(cluster)
    cluster.rebalanced()
    for bucket in buckets:
        report, row = health(cluster, bucket)
        assert not report["healthy"]
        assert (row["unavailable"], sorted(row["unavailable_names"]), row["healthy"] + row["unprotected"]) == (2, ["a", "b"], 1)
        w.expect(w.put(bucket, "a", b"new"))
        w.expect(w.delete(bucket, "b"))
    assert health(cluster, "one")[0]["problems"] == []


@pytest.mark.own_cluster
def test_damage_that_a_read_finds_while_the_other_holders_are_away_is_repaired(cluster, admin, bucket):
    """Every copy on two nodes is corrupt, and the third node is stopped."""
    objects = {"a": os.urandom(40_000), "b": os.urandom(2_000_000)}
    with admin.wire() as w:
        for name, data in objects.items():
            w.expect(w.put(bucket, name, data))
    *damaged, intact = cluster.members
    restart_all(cluster, lambda member: member is intact or damage(member))
    cluster.rebalanced()
    assert intact.stop() == 0
    cluster.wait_map(lambda smap: len(smap["tmap"]) == 2, "the failover")
    with damaged[0].wire() as w:
        assert all(w.get(bucket, name)[0] in (500, 503) for name in objects)
    assert sum("2 corrupt objects" in problem for problem in health(cluster, bucket)[0]["problems"]) == 2
    intact.start()
    cluster.settle().rebalanced()
    until("the repair", lambda: health(cluster, bucket)[0]["healthy"], every=1)
    assert intact.stop() == 0
    cluster.wait_map(lambda smap: len(smap["tmap"]) == 2, "the failover")
    with damaged[0].wire() as w:
        assert all(w.expect(w.get(bucket, name))[2] == data for name, data in objects.items())
    assert "corrupt" not in str(health(cluster, bucket)[0]["problems"])


def test_partial_scans_add_up_and_continue(cluster, bucket):
    fill(cluster, bucket, [f"{i:04}" for i in range(900)])
    rows = [health(cluster, bucket, "?scan_time=1ns")[1] for _ in range(4)]
    assert all(row["unchecked"] > 0 and row["healthy"] + row["unchecked"] == 900 for row in rows), rows
    assert health(cluster, bucket, "?scan_time=50s")[1]["healthy"] == 900

    with cluster.wire() as w:
        last = "0700-late"
        w.expect(w.put(bucket, last, os.urandom(40_000)))
        for member in cluster.members:
            damage(member)
        w.expect(w.get(bucket, last), 500)
    assert any(health(cluster, bucket, "?scan_time=1ns")[1]["unavailable_names"] == [last] for _ in range(12))


@pytest.mark.own_cluster(both=1)
def test_a_rebalance_counts_as_job_throughput(cluster, admin, bucket):
    with admin.wire() as w:
        for i in range(20):
            w.expect(w.put(bucket, str(i), bytes(1000)))
    cluster.join()
    cluster.rebalanced()
    assert sum(metric(member, 'jobs_bytes_total{kind="rebalance"}') for member in cluster.members) == 20_000


@pytest.mark.own_cluster(mountpaths=4)
def test_objects_that_lose_chunks_at_every_holder_are_named(cluster, admin):
    admin.orlop("bucket", "create", "ais://spread", "-p", "chunks.objsize_limit=40KiB", "-p", "chunks.chunk_size=34KiB")
    w, names = admin.wire(), [str(i) for i in range(40)]
    for name in names:
        w.expect(w.put("spread", name, os.urandom(4 * 34 * 1024)))
    restart_all(cluster, lambda member: shutil.rmtree(member.dirs[1] / "orlop"))
    for member in cluster.members:
        admin.orlop("mountpath", "detach", member.dirs[1], "--node", member.ids()["target"], "--give-up")
    cluster.rebalanced()
    row = health(cluster, "spread", "?scan_time=50s")[1]
    unreadable = {name for name in names if w.get("spread", name)[0] not in (200, 404)}
    assert unreadable and set(row["unavailable_names"]) == unreadable
    assert row["unavailable"] == len(unreadable)
