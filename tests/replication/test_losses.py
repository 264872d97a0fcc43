"""Replication tells the truth after the source has lost a disk or a node."""

import shutil

import pytest

from lib.node import until

FILES = [f"run/1/shard-{i}" for i in range(40)]
MARKERS = [f"run/{step}/.metadata" for step in range(1, 17)]  # some survive any one loss
one_node = pytest.mark.own_cluster(both=1, copies=1)


def write(account, bucket, *names):
    with account.wire() as w:
        for name in names:
            w.expect(w.put(bucket, name, b"weights"))


def lose_disk(admin, member):
    admin.orlop("mountpath", "detach", member.node.dirs[1], "--node", member.ids()["target"], "--give-up")


def lose_node(admin, member):
    target = member.ids()["target"]
    member.kill()
    admin.orlop("cluster", "remove", target, "--lost", "--force")


def follower(cluster):
    return cluster.members[-1] if len(cluster.members) == 1 else next(m for m in cluster.members if m is not cluster.primary())


@one_node
@pytest.mark.parametrize("while_stopped", [False, True])
def test_a_mirror_that_loses_a_disk_sends_everything(cluster, admin, bucket, cloud, replicate, while_stopped):
    (member,) = cluster.members
    admin.orlop("bucket", "props", "set", bucket, "mirror.enabled=true", "mirror.copies=2")
    replicate("--no-deletes", "--last=.metadata")
    cloud.fail()
    write(admin, bucket, *FILES, MARKERS[0])
    if while_stopped:
        member.stop()
        shutil.rmtree(member.node.dirs[1])
        member.start()
    lose_disk(admin, member)
    cloud.recover()
    admin.orlop("replication", "wait", bucket, "--max-wait=90s", *["--until-now"] * while_stopped)
    assert (sorted(cloud.names(bucket)[:-1]), cloud.names(bucket)[-1]) == (sorted(FILES), MARKERS[0])


@pytest.mark.parametrize("lose", [
    pytest.param(lose_disk, marks=one_node, id="disk-of-one-node"),
    pytest.param(lose_disk, marks=pytest.mark.own_cluster(copies=1), id="disk"),
    pytest.param(lose_node, marks=pytest.mark.own_cluster(copies=1), id="node")])
def test_lost_files_withhold_their_markers(cluster, admin, bucket, cloud, replicate, lose):
    def markers():
        return set(cloud.names(bucket)) & set(MARKERS)

    replicate("--no-deletes", "--last=.metadata")
    cloud.fail()
    write(admin, bucket, *FILES, *MARKERS[1:])
    lose(admin, follower(cluster))
    cluster.rebalanced()
    cloud.recover()
    until("a withheld marker", lambda: markers() or "lost with a disk or node" in admin.orlop("health", status=None).stdout, every=1)
    write(admin, bucket, MARKERS[0], "new/shard", "new/.metadata")  # the job has not noticed the loss
    left = set(admin.orlop("ls", "-r", f"ais://{bucket}").stdout.split())
    assert set(FILES) - left
    admin.orlop("replication", "wait", f"ais://{bucket}/new/", "--max-wait=90s")
    until("all markers", lambda: markers() or admin.json("replication", "show", bucket, status=None)["failed"] == len(left & set(MARKERS)), every=1)
    assert not markers() and set(cloud.names(bucket)) >= left - set(MARKERS)

    # After the loss of a node, rewritten shards would hold the marker for 30 minutes (flow/site/unanswered.h).
    write(admin, bucket, MARKERS[0])  # as the error advises for a complete checkpoint
    admin.orlop("replication", "wait", f"ais://{bucket}/run/1/", "--max-wait=90s")
    assert markers() == {MARKERS[0]}


@one_node
def test_markers_wait_for_a_disk_that_returns(cluster, admin, bucket, cloud, replicate):
    (member,) = cluster.members
    disk = member.node.dirs[1]
    replicate("--no-deletes", "--last=.metadata")
    cloud.fail()
    write(admin, bucket, *FILES, *MARKERS)
    member.stop()
    shutil.move(disk, f"{disk}.away")
    cloud.recover()
    member.start()
    admin.orlop("replication", "wait", bucket, "--max-wait=8s", status=1)
    assert not set(cloud.names(bucket)) & set(MARKERS)
    member.stop()
    shutil.rmtree(disk, ignore_errors=True)
    shutil.move(f"{disk}.away", disk)
    member.start()
    admin.orlop("replication", "wait", bucket, "--max-wait=90s")
    assert set(cloud.names(bucket)[len(FILES):]) == set(MARKERS)


@pytest.mark.own_cluster
def test_a_tolerated_loss_costs_no_comparison_and_no_marker(cluster, admin, bucket, cloud, replicate):
    write(admin, bucket, "old")
    replicate("--no-deletes", "--last=.metadata")
    cloud.fail()
    write(admin, bucket, *FILES, MARKERS[0])
    lose_disk(admin, follower(cluster))
    requested = []
    cloud.before = lambda method, name, query: requested.append(name)
    admin.orlop("replication", "wait", bucket, "--max-wait=90s")
    assert cloud.names(bucket)[1 + len(FILES):] == MARKERS[:1] and f"{bucket}/old" not in requested
