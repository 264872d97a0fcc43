"""The daemons of one event: a cluster of four nodes, and one more node that plays the cloud."""

from __future__ import annotations

import contextlib
import json
import os
import random
import shutil
from collections.abc import Iterator
from typing import Any

from bucket import Bucket
from lib import loopfs, sick
from lib.orlop import PATIENCE, Cluster, Member, Node, Reply, free_port, scratch, until
from model import OK

NODES = 4  # 2+1 erasure coding requires four
LONG = 3 * PATIENCE  # for a rebalance


class World:
    victim_may_leave_service = False  # an event sets it while the disk hangs

    def __init__(self, cluster: Cluster, cloud: Node, victim: Member, fs: loopfs.LoopFs | None):
        self.fs = fs  # of the disk, if it has its own
        self.cluster, self.cloud = cluster, cloud
        self.victim = victim  # the node that the event happens to
        self.disk = victim.dirs[1]  # the disk that it happens to
        self.ports = [m.port for m in cluster.members]  # where clients send requests
        self.victim_id = victim.ids()["target"]
        self.victim_member = victim.ask("/v1/orlop/cluster")["member"]

    def request(self, method: str, path: str, message: Any = None, node: str = "") -> Reply:
        """An administrator's request, at a node other than the victim."""
        member = next(m for m in self.cluster.up() if m is not self.victim)
        with member.wire(PATIENCE) as wire:
            return wire.request(method, path, message and json.dumps(message),
                                {"Ais-Node-Id": node} if node else None)

    def insist(self, method: str, path: str, message: Any = None, node: str = "") -> bytes:
        """Repeats the request until it succeeds, and returns the body."""
        def once() -> Reply:
            reply = self.request(method, path, message, node)
            assert reply[0] < 300, f"{reply[0]} {reply[2][:300]!r}"
            return reply
        return until(f"{method} {path} {message}", once, LONG, 0.5, despite=AssertionError)[2]

    def configure(self, **sections: Any) -> None:
        self.insist("PUT", "/v1/cluster", {"action": "set-config", "value": sections})

    def states(self) -> list[dict[str, Any]]:
        return [m.ask("/v1/orlop/cluster") for m in self.cluster.members if m.port in self.ports]

    def in_service(self) -> list[dict[str, Any]]:
        """The states of the nodes that must be in service. Only a victim with a hung disk may leave it."""
        states = self.states()
        if not self.victim_may_leave_service:
            return states
        members = max(states, key=lambda state: int(state["index"]))["members"]
        is_up = any(m["up"] and m["id"] == self.victim_member for m in members)
        return [state for state in states if is_up or state["member"] != self.victim_member]

    def avoid_victim_if_down(self) -> None:
        """As a load balancer does. Requests to that node would wait for the hung disk."""
        if not self.victim_may_leave_service or self.victim.port not in self.ports:
            return
        if all(s["member"] != self.victim_member for s in self.in_service()):
            self.ports.remove(self.victim.port)

    def wait_for_metadata(self) -> None:
        """Until every node in service has the bucket settings that any node has now."""
        def indexes() -> list[int]:
            return [int(state["index"]) for state in self.in_service()]
        newest = max(until("the nodes' states", indexes))
        until("the same cluster metadata on all nodes", lambda: min(indexes()) >= newest)

    def wait_for_jobs(self, kind: str) -> None:
        def idle() -> bool:
            status, _, body = self.request("GET", "/v1/cluster?what=qryxstats",
                                           {"kind": kind, "show_active": True})
            idle = status == 404 or status == 200 and not any(json.loads(body).values())
            assert idle, f"{status} {body[:1000]!r}"
            return True
        until(f"the end of {kind}", idle, LONG, 0.2, despite=AssertionError)

    def wait_until_stable(self) -> None:
        def settled() -> bool:
            for state in self.states():
                assert state["settled"], state["earlier"]
            return True
        self.cluster.settle()
        until("a complete rebalance", settled, LONG, 0.3, despite=AssertionError)
        for kind in ("rebalance", "resilver"):
            self.wait_for_jobs(kind)

    def create(self, b: Bucket) -> None:
        """Creates the bucket without features, except for its place in the cloud."""
        if "cloud" in b.features:
            with self.cloud.wire() as wire:
                wire.expect(wire.create_bucket(b.client.bucket))

        def created() -> bool:
            chunks = {"chunks": {"objsize_limit": "32KiB", "chunk_size": "32KiB"}} if b.kind.spread else {}
            response = b.client.action("POST", "", "create-bck", {"redundancy": 1, **chunks})
            if response.status == 400 and b"redundancy" in response.body:  # a released version
                response = b.client.action("POST", "", "create-bck")
            assert response.status in (OK, 409), str(response)
            return True
        until(f"bucket {b.client.bucket}", created, despite=AssertionError)
        self.wait_for_metadata()

    def enable(self, b: Bucket, feature: str) -> None:
        """Repeats the request, since jobs and elections can delay a change of settings."""
        def enabled() -> bool:
            response = b.enable(feature)
            assert response.status == OK, str(response)
            return True
        if feature not in b.features:
            until(f"{feature} in {b.client.bucket}", enabled, every=0.5, despite=AssertionError)
            self.wait_for_metadata()


@contextlib.contextmanager
def running(seed: str, own_fs: bool = False) -> Iterator[World]:
    """Changes the environment of this process, from which daemons take the cloud's address."""
    root, port = scratch("orlop-matrix-"), free_port(2)
    master_keys = root / "master-keys"
    master_keys.touch(0o600)
    master_keys.write_text("ab" * 32 + "\n")
    for name in [n for n in os.environ if n.startswith("AWS_") or n.lower().endswith("_proxy")]:
        del os.environ[name]
    os.environ.update(AWS_ENDPOINT_URL=f"http://127.0.0.1:{port + 1}", HOME=str(root),
                      AWS_ACCESS_KEY_ID="cloud-key", AWS_SECRET_ACCESS_KEY="cloud-secret")
    cloud = Node([root / "cloud"], port, args=["--s3-listen", f"127.0.0.1:{port + 1}"],
                 env={"ORLOP_ACCESS_KEY": "cloud-key", "ORLOP_SECRET_KEY": "cloud-secret"})
    # With the smallest memory cache, most reads show what the disks hold.
    sick.allow_rollbacks()
    cluster = Cluster(0, 0, both=NODES, seed=seed, root=root / "cluster",
                      args=["--s3-seal-keys", master_keys, "--cache-size", "4MiB"])
    victim = random.Random(seed).choice(cluster.members)
    victim.dirs.append(victim.dir / "mp2")  # with one disk missing, a mirror still has two
    try:
        with sick.own_file_system(victim, 1, 2048) if own_fs else contextlib.nullcontext() as fs, cloud, cluster:
            world = World(cluster, cloud, victim, fs)
            world.configure(backend={"aws": {}})
            world.wait_until_stable()
            yield world
    finally:
        shutil.rmtree(root, ignore_errors=True)
