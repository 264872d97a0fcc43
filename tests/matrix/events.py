"""What happens to the cluster. Each event is a generator that yields the stages it passes through.

The test compares all buckets at every stage and writes during the first. When the generator ends,
the cluster must become stable without further help."""

from __future__ import annotations

import dataclasses
import shutil
import time
from collections.abc import Callable, Iterator

from bucket import Stage
from kinds import DISK, FILE, NODE
from lib import sick
from lib.orlop import until
from world import LONG, NODES, World

# Other targets take writes for a node that is down only after some seconds. A shorter wait would
# test less, but would not fail.
TAKEOVER_SECONDS = 6
MOUNTPATHS = "/v1/reverse/daemon/mountpaths"


@dataclasses.dataclass(frozen=True)
class DeclaredLost:
    """Yielded before the operator gives data up. Until then, no object may be reported absent."""


Steps = Iterator[Stage | DeclaredLost]


def take_down(w: World, kill: bool) -> None:
    w.ports.remove(w.victim.port)
    if kill:
        w.victim.kill()
    else:
        assert w.victim.stop() == 0, w.victim.log()[-2000:]


def wait_for_takeover(w: World) -> None:
    w.cluster.wait_map(lambda smap: len(smap["tmap"]) == NODES - 1)
    time.sleep(TAKEOVER_SECONDS)


def bring_up(w: World) -> None:
    w.victim.start()
    w.cluster.settle()
    w.ports.append(w.victim.port)


def nothing(w: World) -> Steps:
    yield Stage("no event", stable=True)


def node_stopped(w: World) -> Steps:
    take_down(w, kill=False)
    wait_for_takeover(w)
    yield Stage("node stopped", NODE)
    bring_up(w)
    yield Stage("node back")


def node_lost(w: World) -> Steps:
    take_down(w, kill=True)
    wait_for_takeover(w)
    yield Stage("node killed", NODE)
    yield DeclaredLost()
    w.insist("DELETE", f"/v1/orlop/members/{w.victim_id}?lost=true")


def node_lost_before_repair(w: World) -> Steps:
    w.configure(rebalance={"enabled": False})
    take_down(w, kill=True)
    wait_for_takeover(w)
    yield DeclaredLost()
    w.insist("DELETE", f"/v1/orlop/members/{w.victim_id}?lost=true")
    yield Stage("node removed, not repaired", NODE, lists=False)
    w.configure(rebalance={"enabled": True})


def disk_away(w: World) -> Steps:
    away = w.disk.with_name("away")
    take_down(w, kill=False)
    w.disk.rename(away)
    bring_up(w)
    yield Stage("disk away", DISK, lists=False)
    take_down(w, kill=False)
    shutil.rmtree(w.disk)
    away.rename(w.disk)
    bring_up(w)
    yield Stage("disk back")


def disk_lost(w: World) -> Steps:
    take_down(w, kill=True)
    shutil.rmtree(w.disk)
    bring_up(w)
    yield Stage("disk empty", DISK, lists=False)
    yield DeclaredLost()
    for method, action in (("DELETE", "detach-mp"), ("PUT", "attach-mp")):
        w.insist(method, MOUNTPATHS, {"action": action, "value": str(w.disk)}, w.victim_id)


def damaged_files(w: World) -> Steps:
    assert sick.damage_data(w.disk), f"{w.disk} has no object data to damage"
    yield Stage("files damaged")


def disk_full(w: World) -> Steps:
    def is_full() -> bool:
        return b"out of space" in w.insist("GET", "/v1/orlop/health?objects=false")
    assert w.fs
    until("the disk's reserve", lambda: sick.has_reserve(w.disk))
    with sick.full(w.fs):
        until("the node to be out of space", is_full)
        yield Stage("disk full", full=True)
    until("the node to have space", lambda: not is_full())


def disk_hung(w: World) -> Steps:
    assert w.fs
    w.victim_may_leave_service = True
    with sick.hung(w.fs):
        yield Stage("disk hung", DISK)
    sick.return_disks(w.cluster, w.victim, replace=False)
    w.victim_may_leave_service = False
    if w.victim.port not in w.ports:
        w.ports.append(w.victim.port)


def disk_emptied(w: World) -> Steps:
    sick.empty(w.disk)
    yield Stage("disk emptied", DISK, sick=True)
    sick.return_disks(w.cluster, w.victim, replace=True)


def metadata_damaged(w: World) -> Steps:
    take_down(w, kill=False)
    sick.damage_metadata(w.disk, w.cluster.rng)
    bring_up(w)
    yield Stage("metadata damaged", DISK, sick=True)
    sick.return_disks(w.cluster, w.victim, replace=True)


def node_stale(w: World) -> Steps:
    """A complete rebalance would purge the tombstones of the first stage. That stage can last for
    minutes, and without allow_rollbacks() a node refuses to start from such an old snapshot."""
    w.configure(rebalance={"enabled": False})
    snapshot = sick.Snapshot(w.victim)
    yield Stage("after the snapshot", brief=True)
    take_down(w, kill=True)
    snapshot.restore()
    w.configure(rebalance={"enabled": True})
    bring_up(w)
    yield Stage("node stale")


def node_repaired(w: World) -> Steps:
    take_down(w, kill=False)
    assert sick.damage_data(w.disk), f"{w.disk} has no object data to damage"
    sick.fsck_repair(w.victim)
    bring_up(w)
    yield Stage("node after fsck")


def join(w: World) -> Steps:
    w.configure(rebalance={"enabled": False})
    w.ports.append(w.cluster.join("both").port)
    yield Stage("node joined, nothing moved")
    w.configure(rebalance={"enabled": True})
    yield Stage("rebalance")


def decommission(w: World) -> Steps:
    if w.cluster.primary() is w.victim:  # the primary cannot be decommissioned
        heir = next(m for m in w.cluster.up() if m is not w.victim)
        w.insist("PUT", f"/v1/cluster/proxy/{heir.ids()['proxy']}")
    w.ports.remove(w.victim.port)
    w.insist("PUT", "/v1/cluster", {"action": "decommission-node",
                                    "value": {"sid": w.victim_id, "rm_user_data": True}})
    yield Stage("node leaving", brief=True)
    until("the node to exit", lambda: not w.victim.alive(), LONG)


@dataclasses.dataclass(frozen=True)
class Event:
    name: str
    text: str
    steps: Callable[[World], Steps]
    affects: str = NODE  # keys are chosen so that the victim, or its disk, stores them
    partial: bool = False  # a partial failure, which only buckets with copies on other nodes must hide
    own_fs: bool = False  # the disk is a loop device, which requires root


EVENTS = {e.name: e for e in (
    Event("none", "Nothing happens.", nothing),
    Event("node-stopped", "A node is stopped, and started again later.", node_stopped),
    Event("node-lost", "A node is killed, and later removed with `--lost`.", node_lost),
    Event("node-lost-early", "A node is killed and removed before any repair has run.",
          node_lost_before_repair),
    Event("disk-away", "A node starts without one disk, and later with it again.", disk_away, DISK),
    Event("disk-lost", "A disk is replaced by an empty one.", disk_lost, DISK),
    Event("damage", "One bit changes in every file of object data on one disk.", damaged_files, FILE),
    Event("disk-full", "Another program fills a disk. Writes may get 507.", disk_full, DISK, partial=True, own_fs=True),
    Event("disk-hung", "All writes to a disk block.", disk_hung, DISK, partial=True, own_fs=True),
    Event("disk-emptied", "All files of a disk are deleted while its node runs.", disk_emptied, DISK, partial=True),
    Event("metadata-damaged", "One bit changes in a disk's metadata.", metadata_damaged, DISK, partial=True),
    Event("node-stale", "A node restarts without the writes of its last seconds.", node_stale, partial=True),
    Event("node-repaired", "`fsck --repair` drops the damaged objects of a disk.", node_repaired, DISK, partial=True),
    Event("join", "A node joins.", join),
    Event("decommission", "A node is decommissioned.", decommission),
)}
