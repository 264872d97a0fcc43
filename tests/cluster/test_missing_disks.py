"""A disk that is not mounted, lost or replaced: no command takes another directory for it, and mirrors become complete again."""

import collections
import shutil

import pytest

from lib import sick
from lib.node import BINARY, until

NAMES = [f"o{i}" for i in range(120)]
MANY_NAMES = [f"o{i}" for i in range(1100)]
MIRROR = "mirror.enabled=true", "mirror.copies=2"


def fill(admin, bucket, *props, names=NAMES):
    admin.orlop("bucket", "create", f"ais://{bucket}", *(f"--props={p}" for p in props))
    with admin.wire() as w:
        for name in names:
            w.expect(w.put(bucket, name, name.encode()))


def statuses(admin, bucket, names=NAMES):
    with admin.wire() as w:
        return collections.Counter(w.get(bucket, name)[0] for name in names)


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
    """The files that the mount has hidden appear again."""
    move(disk, disk.with_suffix(".away"))
    move(disk.with_suffix(".hidden"), disk)


def mount(disk):
    move(disk, disk.with_suffix(".hidden"))
    move(disk.with_suffix(".away"), disk)


@pytest.mark.own_cluster(past=True)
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


@pytest.mark.own_cluster(both=1, mountpaths=3, past=True)
def test_a_disabled_disk_stays_disabled_while_it_is_not_mounted(cluster, admin):
    fill(admin, "single")
    member = cluster.members[0]
    disk = member.dirs[2]
    mountpath(admin, member, "disable", disk)
    cluster.idle()
    restart(cluster, member, lambda: unmount(disk))
    restart(cluster, member, lambda: None)
    assert list(disk.iterdir()) == []
    assert "mount the disk" in mountpath(admin, member, "enable", disk, status=1).stderr
    assert f"may remain on {disk}" in admin.orlop("job", "start", "cleanup-store", "--erase", "--wait", status=1).stderr
    with admin.wire() as w:
        assert w.get("single", "never-written")[0] == 404
    mount(disk)
    mountpath(admin, member, "enable", disk)
    cluster.idle()
    assert statuses(admin, "single") == {200: len(NAMES)}


@pytest.mark.own_cluster(both=1, mountpaths=3, past=True)
def test_another_disk_of_the_node_is_not_taken_for_the_missing_one(cluster, admin):
    """Two disks claim one path after a disk was created below its mount point."""
    fill(admin, "single")
    member = cluster.members[0]
    disk, below = member.dirs[1], member.dirs[1].with_suffix(".hidden")
    restart(cluster, member, lambda: unmount(disk))
    assert "are now lost" in mountpath(admin, member, "attach", "--anew", disk).stdout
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


@pytest.mark.own_cluster(both=1, mountpaths=3, past=True)
def test_a_missing_disk_is_awaited_although_another_has_taken_its_path(cluster, admin):
    fill(admin, "single")
    member = cluster.members[0]
    _, second, third = member.dirs
    restart(cluster, member, lambda: (unmount(second), move(third, second)))
    assert set(statuses(admin, "single")) == {200, 503}
    restart(cluster, member, lambda: move(second, third))
    assert set(statuses(admin, "single")) == {200, 503}
    restart(cluster, member, lambda: move(third, second))
    move(second.with_suffix(".away"), third)
    mountpath(admin, member, "enable", third)
    assert statuses(admin, "single") == {200: len(NAMES)}


@pytest.mark.own_cluster(mountpaths=3, past=True)
def test_a_mirror_hides_a_lost_disk_after_an_earlier_replacement(cluster, admin):
    member = cluster.members[2]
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


def row_of(admin, bucket):
    report = admin.json("health", status=None)
    return report, next(row for row in report["buckets"] if row["bucket"] == f"ais://{bucket}")


def counts_of(admin, bucket):
    row = row_of(admin, bucket)[1]
    return row["healthy"] + row["unprotected"], row["unavailable"], row["estimated"]


def mirror_error(admin, bucket):
    done = admin.orlop("job", "start", "mirror", f"ais://{bucket}", "--wait", status=None)
    assert done.returncode != 0, done
    return done.stdout + done.stderr


def stop_mirror_job(cluster, admin, bucket):
    """The job stops after at most 256 records of each disk."""
    release = cluster.root / "release"
    for member in cluster.members:
        member.env.update(ORLOP_FAULT="point:store.walk.step:1+:hold", ORLOP_FAULT_RELEASE=str(release))
    cluster.restart_all(BINARY)
    cluster.rebalanced()
    try:
        with admin.wire() as w:
            job = w.expect(w.action("POST", f"/v1/buckets/{bucket}", "make-n-copies", 2))[2].decode().strip('"\n')
        until("the first steps", lambda: all(m.log().count("held at the fault point") == len(m.dirs) for m in cluster.members))
        assert "lack mirror copies" in admin.orlop("health", status=1).stdout
        admin.orlop("job", "stop", job)
        until("the stop", lambda: all(f"[{job}] is stopping" in m.log() for m in cluster.members))
    finally:
        release.touch()
    cluster.idle()


@pytest.mark.own_cluster(past=True)
def test_health_reports_a_mirror_whose_job_was_stopped(cluster, admin):
    fill(admin, "late", "redundancy=1")
    stop_mirror_job(cluster, admin, "late")
    report, row = row_of(admin, "late")
    assert '"orlop job start mirror ais://late"' in " ".join(report["problems"]) and not report["healthy"]
    assert row["redundancy"] == "mirror 1/2" and row["mirror"] == {"copies": 2, "in_effect": 1}
    with admin.wire() as w:
        brief = w.expect(w.request("GET", "/v1/orlop/health?objects=false"))[2]
    assert b"job start mirror" in brief and b"ais://late" not in brief
    admin.orlop("job", "start", "mirror", "ais://late", "--wait")
    report, row = row_of(admin, "late")
    assert report["healthy"] and row["redundancy"] == "mirror 2" and row["unprotected"] > 0  # A lost node still loses them.


@pytest.mark.own_cluster(both=1, mountpaths=3, past=True)
def test_health_tells_a_complete_mirror_from_an_unfinished_one(cluster, admin):
    fill(admin, "complete", *MIRROR)
    fill(admin, "late", names=MANY_NAMES)
    stop_mirror_job(cluster, admin, "late")
    assert row_of(admin, "complete")[1]["healthy"] == len(NAMES)
    admin.orlop("config", "set", "resilver.enabled=false")
    member = cluster.members[0]
    sick.empty(member.dirs[1])
    until("the disk to leave", lambda: "taken out of service" in member.log())
    for step in (lambda: None), (lambda: restart(cluster, member, lambda: None)), (lambda: admin.orlop("config", "set", "resilver.enabled=true")):
        step()
        assert counts_of(admin, "complete") == (len(NAMES), 0, False)
        found = statuses(admin, "late", MANY_NAMES)
        assert set(found) == {200, 503} and counts_of(admin, "late") == (found[200], found[503], False)
    cluster.idle()
    assert counts_of(admin, "late") == (found[200], found[503], False)
    with admin.wire() as w:
        w.expect(w.put("late", "new", b""))
    assert counts_of(admin, "late") == (found[200] + 1, found[503], True) and row_of(admin, "late")[1]["at_most"]
    said = admin.orlop("health", status=1).stdout
    assert f"at most {found[503]} objects are unavailable" in said and "** at most" in said
    assert "may have the only copy of objects: bring it back, or replace it and lose them" in mirror_error(admin, "late")
    report, complete = row_of(admin, "complete")
    assert (complete["healthy"], complete["unavailable"], complete["incomplete"]) == (len(NAMES), 0, False)
    assert "ais://complete" not in str([report["problems"], report["notes"], report["repair"]])
    late = row_of(admin, "late")[1]
    assert late["unavailable"] > 0 and late["incomplete"] and "only copy of objects of ais://late" in str(report["repair"])
    admin.orlop("bucket", "rm", "--force", "ais://late")
    assert "mirrors have its objects" in str(row_of(admin, "complete")[0]["repair"])


@pytest.mark.own_cluster(past=True)
def test_a_working_disk_that_a_mirror_needs_leaves_only_by_force(cluster, admin):
    fill(admin, "mirrored", *MIRROR)
    working, failed = cluster.members[1:]
    for words in ["detach", "--dry-run"], ["detach"], ["disable"]:
        assert "mirror.copies=2 needs" in mountpath(admin, working, *words, working.dirs[1], status=1).stderr
    mountpath(admin, working, "detach", "--dry-run", "--give-up", working.dirs[1])
    mountpath(admin, working, "disable", "--force", working.dirs[1])
    assert "too few disks" in mirror_error(admin, "mirrored")
    mountpath(admin, working, "enable", working.dirs[1])
    healthy(admin)
    restart(cluster, failed, lambda: unmount(failed.dirs[1]))
    mountpath(admin, failed, "detach", "--dry-run", failed.dirs[1])
    mountpath(admin, failed, "detach", failed.dirs[1])


def listing_status(admin, bucket: str) -> int:
    with admin.wire() as w:
        return w.request("GET", f"/s3/{bucket}?list-type=2")[0]


@pytest.mark.own_cluster(both=1, mountpaths=4, past=True)
def test_two_missing_disks_are_counted_and_return_one_by_one(cluster, admin) -> None:
    fill(admin, "two", *MIRROR)
    fill(admin, "three", "mirror.enabled=true", "mirror.copies=3")
    member = cluster.members[0]
    first, second = member.dirs[1:3]
    restart(cluster, member, lambda: (unmount(first), unmount(second)))
    cluster.idle()
    found = statuses(admin, "two")
    assert counts_of(admin, "two") == (found[200], found[503], False)
    assert (listing_status(admin, "two"), listing_status(admin, "three")) == (503, 200)
    restart(cluster, member, lambda: mount(first))
    for bucket in "two", "three":
        assert counts_of(admin, bucket) == (len(NAMES), 0, False) and listing_status(admin, bucket) == 200


@pytest.mark.own_cluster(both=1, mountpaths=4, past=True)
def test_a_missing_disk_is_awaited_after_another_was_declared_lost(cluster, admin) -> None:
    fill(admin, "two", *MIRROR)
    member = cluster.members[0]
    first, second = member.dirs[1:3]
    restart(cluster, member, lambda: (unmount(first), unmount(second)))
    cluster.idle()
    mountpath(admin, member, "detach", "--give-up", first)
    assert 404 not in statuses(admin, "two") and listing_status(admin, "two") == 503

    move(second.with_suffix(".away"), first)  # The second disk returns at another path.
    mountpath(admin, member, "attach", first)
    assert statuses(admin, "two") == {200: len(NAMES)} and listing_status(admin, "two") == 200
    healthy(admin)
    restart(cluster, member, lambda: None)
    assert str(second) not in admin.orlop("mountpath", "ls").stdout and list(second.iterdir()) == []


@pytest.mark.own_cluster(both=1, past=True)
def test_the_advice_for_a_mirror_with_too_few_disks_works(cluster, admin) -> None:
    fill(admin, "lowered-early", *MIRROR)
    fill(admin, "lowered-late", *MIRROR)
    member = cluster.members[0]
    restart(cluster, member, lambda: unmount(member.dirs[1]))
    assert "only after the missing disk was declared lost" in admin.orlop("health", status=1).stdout
    admin.orlop("bucket", "props", "set", "ais://lowered-early", "mirror.copies=1", "--wait")
    assert counts_of(admin, "lowered-early") == (len(NAMES), 0, False)
    mountpath(admin, member, "detach", "--give-up", member.dirs[1])
    admin.orlop("bucket", "props", "set", "ais://lowered-late", "mirror.copies=1", "--wait")
    healthy(admin)
    for bucket in "lowered-early", "lowered-late":
        assert statuses(admin, bucket) == {200: len(NAMES)} and listing_status(admin, bucket) == 200
