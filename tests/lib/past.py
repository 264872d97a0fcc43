"""Gives a new cluster the past of a real one, for `Cluster(past=True)`.

The previous release creates the cluster and stores mirrored objects. Each target with several disks has its last disk
replaced. Then all nodes restart with this release, and finish the upgrade. The objects are checked and deleted, so a
test finds no bucket, and the same paths and primary as in a new cluster."""

from __future__ import annotations

import json
import shutil
import subprocess
from typing import TYPE_CHECKING

from lib import idle
from lib.node import BINARY, PATIENCE, ROOT, until
from lib.releases import PREVIOUS, released
from lib.wire import JSON

if TYPE_CHECKING:
    from lib.cluster import Cluster, Member

OBJECTS = {f"o{i}": bytes([i]) * (40_000 if i % 2 else 400) for i in range(12)}


def first_binary() -> str:
    """A copy of the source without its history cannot build a release. The past then has no upgrade."""
    known = subprocess.run(["git", "-C", ROOT, "cat-file", "-e", PREVIOUS], capture_output=True, check=False).returncode == 0
    return released(PREVIOUS) if known else BINARY


def _replace_last_disk(member: Member) -> None:
    disk, to = member.dirs[-1], {"Ais-Node-Id": member.ids()["target"], **JSON}
    with member.cluster.wire(timeout=60) as w:
        def change(method: str, action: str, query: str) -> None:
            w.expect(w.request(method, f"/v1/reverse/daemon/mountpaths?{query}", json.dumps({"action": action, "value": str(disk)}), to))

        change("DELETE", "detach-mp", "dntres=true")
        shutil.rmtree(disk / "orlop")
        change("PUT", "attach-mp", "anew=true")


def _await_calm(cluster: Cluster) -> None:
    """Health knows of every resilver and rebalance that is due, so this needs no pause like Cluster.rebalanced()."""
    def is_calm() -> bool:
        with cluster.wire() as w:
            health = json.loads(w.expect(w.request("GET", "/v1/orlop/health?objects=false"))[2])
            settled = json.loads(w.expect(w.request("GET", "/v1/orlop/cluster"))[2])["settled"]
            if left := [*health["problems"], *(text for text in health["warnings"] if "resilver" in text), *idle.jobs(w, "")]:
                raise LookupError(left)  # until() shows it if the wait fails
        return bool(settled)
    until("the cluster to become calm", is_calm, 2 * PATIENCE)


def _fill(cluster: Cluster, bucket: str, mirrored: bool) -> None:
    with cluster.wire(timeout=60) as w:
        w.expect(w.create_bucket(bucket, {"mirror": {"enabled": True, "copies": 2}} if mirrored else None))
        for name, data in OBJECTS.items():
            w.expect(w.put(bucket, name, data))


def _elect_first(cluster: Cluster) -> None:
    """Any voter can win the election after a restart, and a test that makes the last node's disks hang must not stop Raft."""
    first = cluster.members[0]

    def leads() -> bool:
        if cluster.primary() is first:
            return True
        with cluster.wire() as w:
            w.expect(w.request("PUT", f"/v1/cluster/proxy/{first.ids()['proxy']}"))
        return False
    until("the first node to be the primary", leads)


def live_through(cluster: Cluster) -> None:
    """The cluster runs first_binary(). That release may not trust a mirror that follows a replacement, and this one must."""
    has_disks = all(len(m.dirs) > 1 for m in cluster.targets)
    _await_calm(cluster)
    _fill(cluster, "before", has_disks)
    if has_disks:
        for member in cluster.targets:
            _replace_last_disk(member)
        _await_calm(cluster)
    _fill(cluster, "after", has_disks)
    cluster.restart_all(BINARY)
    _elect_first(cluster)
    with cluster.wire(timeout=60) as w:
        until("the end of the upgrade", lambda: w.action("POST", "/v1/orlop", "finish-upgrade")[0] == 200)
        _await_calm(cluster)
        for bucket in "before", "after":
            assert {name: w.expect(w.get(bucket, name))[2] for name in w.names(bucket)} == OBJECTS
            w.expect(w.action("DELETE", f"/v1/buckets/{bucket}", "destroy-bck"))
