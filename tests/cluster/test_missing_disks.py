"""A disk that is not mounted, lost or replaced: no command takes another directory for it, and mirrors become complete again."""

import collections
import shutil

import pytest

from lib.node import until

NAMES = [f"o{i}" for i in range(120)]
MIRROR = "mirror.enabled=true", "mirror.copies=2"


def fill(admin, bucket, *props):
    admin.orlop("bucket", "create", f"ais://{bucket}", *(f"--props={p}" for p in props))
    with admin.wire() as w:
        for name in NAMES:
            w.expect(w.put(bucket, name, name.encode()))


def statuses(admin, bucket):
    with admin.wire() as w:
        return collections.Counter(w.get(bucket, name)[0] for name in NAMES)


def mountpath(admin, member, *words, status=0):
    return admin.orlop("mountpath", *words, "--node", member.ids()["target"], status=status)


def healthy(admin):
    until("a healthy cluster", lambda: admin.orlop("health", status=None).returncode == 0)


def restart(cluster, member, meanwhile):
    assert member.stop() == 0
    meanwhile()
    member.start()
    cluster.settle()


def move(source, destination):
    """The directories stay, because the daemon's sandbox knows them by their inodes."""
    destination.mkdir(exist_ok=True)
    if (source / "orlop").exists():
        (source / "orlop").rename(destination / "orlop")


def unmount(disk):
    """What the mount has hidden appears again."""
    move(disk, disk.with_suffix(".away"))
    move(disk.with_suffix(".hidden"), disk)


def mount(disk):
    move(disk, disk.with_suffix(".hidden"))
    move(disk.with_suffix(".away"), disk)


@pytest.mark.own_cluster
def test_an_enable_refuses_an_empty_mount_point(cluster, admin):
    fill(admin, "single", "redundancy=1")
    member = cluster.members[2]
    disk = member.dirs[1]
    restart(cluster, member, lambda: unmount(disk))
    for force in [], ["--force"]:
        assert "mount the disk" in mountpath(admin, member, "enable", *force, disk, status=1).stderr
    assert "attached already" in mountpath(admin, member, "attach", disk, status=None).stderr
    assert list(disk.iterdir()) == [] and admin.orlop("health", status=None).returncode != 0
    mount(disk)
    mountpath(admin, member, "enable", disk)
    cluster.rebalanced()
    assert statuses(admin, "single") == {200: len(NAMES)}


@pytest.mark.own_cluster(both=1, mountpaths=3)
def test_another_disk_of_the_node_is_not_taken_for_the_missing_one(cluster, admin):
    """Two disks claim one path after a disk was created below its mount point."""
    fill(admin, "single")
    member = cluster.members[0]
    disk, below = member.dirs[1], member.dirs[1].with_suffix(".hidden")
    restart(cluster, member, lambda: unmount(disk))
    mountpath(admin, member, "attach", "--anew", disk)
    cluster.idle()
    restart(cluster, member, lambda: mount(disk))
    assert set(statuses(admin, "single")) == {200, 503}
    assert "another disk" in mountpath(admin, member, "enable", "--force", disk, status=1).stderr
    unmount(disk)
    mountpath(admin, member, "enable", disk)
    assert set(statuses(admin, "single")) == {200, 404}

    restart(cluster, member, lambda: (mount(disk), member.dirs.append(below)))  # the steps of the advisory
    mountpath(admin, member, "detach", below)
    assert statuses(admin, "single") == {200: len(NAMES)}


@pytest.mark.own_cluster(both=1, mountpaths=3)
def test_a_missing_disk_is_awaited_although_another_has_taken_its_path(cluster, admin):
    fill(admin, "single")
    member = cluster.members[0]
    _, second, third = member.dirs
    restart(cluster, member, lambda: (unmount(second), move(third, second)))
    assert set(statuses(admin, "single")) == {200, 503}
    move(second.with_suffix(".away"), third)
    mountpath(admin, member, "enable", third)
    assert statuses(admin, "single") == {200: len(NAMES)}


@pytest.mark.own_cluster(mountpaths=3)
def test_a_mirror_hides_a_lost_disk_after_an_earlier_replacement(cluster, admin):
    member = cluster.members[2]
    fill(admin, "earlier", "redundancy=1")
    mountpath(admin, member, "detach", "--give-up", member.dirs[1])
    mountpath(admin, member, "attach", "--anew", member.dirs[1])
    cluster.rebalanced().idle()
    fill(admin, "new", "redundancy=1", *MIRROR)
    fill(admin, "missed", "redundancy=1")
    assert member.stop() == 0
    cluster.wait_map(lambda smap: len(smap["tmap"]) == 2)
    admin.orlop("bucket", "props", "set", "ais://missed", *MIRROR)
    member.start()
    cluster.settle().rebalanced()
    healthy(admin)
    restart(cluster, member, lambda: shutil.rmtree(member.dirs[2]))
    for bucket in "new", "missed":
        assert statuses(admin, bucket) == {200: len(NAMES)}
        with admin.wire() as w:
            assert sorted(w.names(bucket)) == sorted(NAMES)
