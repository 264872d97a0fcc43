"""A mirror job beside clients (docs/design/disks.md#a-resilver-is-a-state), and the node after it."""

import collections

import pytest

from lib import pages
from lib.accounts import Account
from lib.cluster import Cluster, Member
from lib.node import BINARY, until

SIZE = 40_000
NAMES = [f"{change}-{i}" for change in ("kept", "written", "deleted", "relabelled") for i in range(6)]


def data_of(text: str) -> bytes:
    return f"<<{text}>>".encode().ljust(SIZE, b".")


def files_of(member: Member) -> collections.Counter[bytes]:
    return collections.Counter(file.read_bytes()[:SIZE] for disk in member.dirs for file in disk.glob("orlop/content/*/" + "?" * 32)
                               if file.read_bytes().startswith(b"<<"))


@pytest.mark.parametrize("history", [pytest.param("new", marks=pytest.mark.own_cluster),
                                     pytest.param("past", marks=pytest.mark.own_cluster(past=True))])
def test_changes_overtake_a_group_and_the_idle_node_writes_nothing(cluster: Cluster, admin: Account, history: str) -> None:
    release = cluster.root / "release"
    for member in cluster.members:
        member.env.update(ORLOP_FAULT="point:store.mirror.grouped:1+:hold", ORLOP_FAULT_RELEASE=str(release))
    cluster.restart_all(BINARY)
    cluster.rebalanced()
    objects = {name: data_of(name) for name in NAMES}
    with admin.wire() as w:
        w.expect(w.create_bucket("late"))
        for name, data in objects.items():
            w.expect(w.put("late", name, data))
        try:
            job = pages.start(cluster, "POST", "/v1/buckets/late", "make-n-copies", 2)
            for member in cluster.members:  # a disk's first group does not depend on its speed
                # A second walk may be held too, with files of its own. Those must be gone in the end.
                until("the groups", lambda m=member: files_of(m) >= collections.Counter(dict.fromkeys(objects.values(), 2)))
            for name in NAMES:
                if name.startswith("written"):
                    objects[name] = data_of("new " + name)
                    w.expect(w.put("late", name, objects[name]))
                elif name.startswith("deleted"):
                    del objects[name]
                    w.expect(w.delete("late", name))
                elif name.startswith("relabelled"):
                    w.expect(w.action("PATCH", w.path("late", name), "", {"label": "new"}))
            assert all("held at the fault point" in member.log() for member in cluster.members)
        finally:
            release.touch()
        assert pages.wait(cluster, job) == ""
        for member in cluster.members:
            until("two files for each object", lambda m=member: files_of(m) == dict.fromkeys(objects.values(), 2))
        assert {name: w.get("late", name)[2] for name in w.names("late")} == objects
        assert "label=new" in str(w.head("late", "relabelled-0")[1])

    def commits() -> list[int]:
        return [pages.metric([member], "store_commit_batches_total") for member in cluster.members]

    def only_the_owner_commits() -> bool:
        """A write advances the clocks of all nodes. The mirror's task counts the objects in each round."""
        before = commits()
        with admin.wire() as w:
            w.expect(w.put("single", "o", b"x"))
        cluster.idle().idle()
        return sum(a != b for a, b in zip(before, commits(), strict=True)) == 1

    admin.orlop("bucket", "create", "ais://single", "--props=redundancy=1")
    until("a round in which the idle nodes write nothing", only_the_owner_commits)
