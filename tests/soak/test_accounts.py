"""Backups and sites carry accounts and their removals beyond the size of one ordinary message."""

import collections
import contextlib
import json
import os
import random
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.cluster import Cluster
from lib.fixtures import Account
from lib.node import PATIENCE, Node, free_port, until
from replication import sites
from soak.gauges import cpu_seconds

LONG = os.environ.get("LONG") == "1"  # The sizes are then the documented limits.


def state(w):
    return json.loads(w.expect(w.request("GET", "/v1/orlop/state?secrets=true"))[2])


def add_history(w, seed, removals, documents):
    """Enters what years of requests would leave."""
    rng = random.Random(seed)
    value = {"documents": documents, "removals": {rng.randbytes(8).hex(): True for _ in range(removals)}}
    w.expect(w.action("POST", "/v1/orlop", "restore-state", value))


@contextlib.contextmanager
def measured(what, nodes):
    began, before = time.monotonic(), sum(map(cpu_seconds, nodes))
    yield
    print(f"{what}: {time.monotonic() - began:.0f} s, and {sum(map(cpu_seconds, nodes)) - before:.1f} s of the nodes' CPU time")


def raft_index(member):
    lines = (member.dir / "state/orlop/control/state.json").read_text().splitlines(keepends=True)
    return max(int(json.loads(line)["index"]) for line in lines if line.startswith("{") and line.endswith("\n"))


def removed_users(count):
    left = {"authn/removed:": {"keys": []}, "user/": {"display_name": ""}}
    return {f"{prefix}former{i}": doc for prefix, doc in left.items() for i in range(count)}


@pytest.mark.own_cluster(both=1)
def test_a_backup_with_many_keys_and_removals_is_restored(admin, bucket, user, colleague, tmp_path, seed):
    w = admin.wire(timeout=5 * PATIENCE)
    w.expect(w.put(bucket, "x", b"data"))
    template = f"authn/s3key:{user.s3_key[0]}"
    admin.orlop("backup", "--all", "--secrets", tmp_path / "early")
    w.expect(w.request("DELETE", f"/v1/authn/users/{colleague.name}"))
    key = state(w)["documents"][template]
    add_history(w, seed, 50_000, {f"authn/s3key:COPY{i:016}": key for i in range(250_000 if LONG else 8000)} | removed_users(100))
    saved = state(w)
    assert min(len(json.dumps(saved[part], separators=(",", ":"))) for part in ("documents", "removals")) > 1 << 20
    admin.orlop("backup", "--all", "--secrets", tmp_path / "late")
    admin.orlop("backup", "check", tmp_path / "late")

    other = Cluster(proxies=0, targets=0, both=2, secure=True, faults=False)
    (other.root / "token.key").write_bytes((admin.cluster.root / "token.key").read_bytes())
    other.access = other.access._replace(token=admin.token)
    with other:
        root, follower = Account(other, "admin", admin.token), next(m for m in other.members if m is not other.primary())
        other.rebalanced()
        root.orlop("restore", tmp_path / "early", "--state")
        with measured("restore", other.members):
            done = root.orlop("restore", tmp_path / "late", "--state", at=follower)
        assert f"user {colleague.name} had been removed before the backup" in done.stderr
        restored = state(root.wire())
        different = [key for part in ("removals", "documents") for key in restored[part].keys() ^ saved[part].keys()]
        assert not different[:10]
        assert root.wire().get(bucket, "x")[2] == b"data"


class MeasuredLink(sites.Link):
    def __init__(self, ports):
        self.lengths, self.streams = [], collections.defaultdict(list)
        super().__init__(ports)

    def alter(self, data):
        self.lengths.extend(map(int, re.findall(rb"(?i)content-length: (\d+)", data)))
        self.streams[threading.current_thread()].append(data)
        return data

    def texts(self):
        return (b"".join(chunks).decode(errors="replace") for chunks in list(self.streams.values()))

    def pages(self):
        """The number of messages with removals that have passed."""
        return sum(text.count('"removals":') for text in self.texts())

    def items(self):
        """The settings and accounts of each message that has passed."""
        for text in self.texts():
            for found in re.finditer('"items":', text):
                with contextlib.suppress(json.JSONDecodeError):  # It is still in transit.
                    yield json.JSONDecoder().raw_decode(text, found.end())[0]


def add_key_to_next_profile(w, user, home):
    key = json.loads(w.expect(w.action("POST", "/v1/orlop", "add-s3-key", {}, user))[2])
    profiles = home / ".aws/credentials"
    profiles.write_text(profiles.read_text().replace(sites.KEY[0], key["access_key"], 1).replace(sites.KEY[1], key["secret_key"], 1))
    return key["access_key"]


def test_a_site_gets_removals_in_pages(tmp_path, seed):
    count = 360_000 if LONG else 12_000  # 360,000 exceed the largest message
    other, port, back_port = Cluster(proxies=0, targets=0, both=1, faults=False), free_port(), free_port()
    link, back = MeasuredLink([port]), MeasuredLink([back_port])
    sites.use_profiles(tmp_path, other=link.port, back=back.port)
    with Node(args=["--s3-listen", f"127.0.0.1:{back_port}"]) as source, other, source.wire(120) as w, other.wire(timeout=120) as there:
        other.args += ["--s3-listen", f"127.0.0.1:{port}"]
        replica = other.join("both")  # It passes all changes to the primary.
        other.settle().rebalanced()
        sites.orlop(replica.port, "user", "add", "site", "--admin")
        add_key_to_next_profile(there, "site", tmp_path)
        w.expect(w.create_bucket("data"))
        there.expect(there.create_bucket("data"))
        add_history(w, seed, count, {})
        with measured("removals", [source, *other.members]):
            sites.orlop(source.port, "replication", "set", "ais://data", "s3://data", "--aws-profile", "other", "--users")
            sites.orlop(source.port, "replication", "wait", "ais://data")
        assert len(state(there)["removals"]) == count and max(link.lengths) < 100_000
        sites.orlop(source.port, "user", "add", "ann", "--admin")
        access = add_key_to_next_profile(w, "ann", tmp_path)
        template = state(w)["documents"][f"authn/s3key:{access}"]
        documents = removed_users(50_000 if LONG else 2600) | {f"authn/s3key:COPY{i:016}": template for i in range(4980 if LONG else 1000)}
        add_history(w, seed + 1, 1, documents)

        def arrived():
            found = state(there)
            # Heartbeats take 11 minutes for all pages of 360,000 removals.
            return (LONG or len(found["removals"]) == count + 1) and found["documents"].keys() >= documents.keys()
        with measured("names and keys", [source, *other.members]):
            until("the next heartbeat", arrived, 3 * PATIENCE, 10 if LONG else 3)
        assert raft_index(replica) < 1000, "the documents must share their commits"
        link.lengths.clear()
        with measured("replication wait", [source, *other.members]):
            sites.orlop(source.port, "replication", "wait", "ais://data")
        assert len(state(there)["removals"]) == count + 1
        assert any(40_000 < n < 100_000 for n in link.lengths), "further pages must not repeat the accounts"

        add_history(w, seed + 2, 0, {"authn/removed:last": {"keys": []}})
        sites.orlop(source.port, "replication", "wait", "ais://data")
        assert not list((documents.keys() | {"authn/removed:last"}) - state(there)["documents"].keys())[:10]
        sent = min((items for items in link.items() if "authn/removed:last" in items), key=len)
        assert sum("former" in key for key in sent) < len(documents) / 20, "the names that both sites have must be omitted"

        sites.orlop(replica.port, "replication", "promote", "ais://data")
        add_history(there, seed + 3, 100, {})
        with measured("failback", [source, *other.members]):
            sites.orlop(replica.port, "replication", "failback", "ais://data", "s3://data", "--aws-profile", "back")
        assert len(state(w)["removals"]) == count + 101
        assert {} in back.items(), "further pages must not repeat the accounts"


@pytest.mark.parametrize("users", [True, False])
def test_failback_steps_are_bounded_and_can_be_repeated(tmp_path, seed, users):
    """Without `users`, the former source has never sent its replication, so none is restored."""
    port, back_port = free_port(), free_port()
    link, back = MeasuredLink([port]), MeasuredLink([back_port])
    sites.use_profiles(tmp_path, other=link.port, back=back.port)
    source, replica = (Node(args=["--s3-listen", f"127.0.0.1:{p}"]) for p in (back_port, port))
    with source, replica, source.wire() as w, replica.wire() as there, ThreadPoolExecutor() as pool:
        w.expect(w.create_bucket("data"))
        there.expect(there.create_bucket("data"))
        if users:
            for node, wire, name in (replica, there, "site"), (source, w, "ann"):
                sites.orlop(node.port, "user", "add", name, "--admin")
                add_key_to_next_profile(wire, name, tmp_path)
            sites.orlop(source.port, "user", "add", "leaver")
            add_history(w, seed, 5000, removed_users(200))
            sites.orlop(source.port, "replication", "set", "ais://data", "s3://data", "--aws-profile", "other", "--users")
            sites.orlop(source.port, "replication", "wait", "ais://data")
        else:
            sites.orlop(replica.port, "replication", "demote", "ais://data", "--force")
        sites.orlop(replica.port, "replication", "promote", "ais://data")
        there.expect(there.put("data", "new", b"data"))
        if users:
            sites.orlop(replica.port, "user", "rm", "leaver")
            add_history(there, seed + 1, 100, {"authn/removed:last": {"keys": []}})

        def take(step):
            with replica.wire(timeout=PATIENCE) as own:
                value = {"profile": "back", "bucket": "data", "state": step}
                return json.loads(own.expect(own.action("POST", "/v1/replication/data", "failback", value))[2])

        step = {}
        while step.get("step") != "done":
            pages = back.pages()
            list(pool.map(take, [step, step]))  # A client repeats a step that is still running, and loses both responses.
            step = take(step)
            assert back.pages() - pages <= 3, "each attempt may send one page of removals"
        assert step["was_writable"]
        assert w.get("data", "new")[2] == b"data"
        w.expect(w.put("data", "later", b"data"))
        assert there.put("data", "refused", b"data")[0] == 403
        if users:
            assert state(w)["removals"].keys() >= state(there)["removals"].keys()
            assert state(w)["documents"].keys() >= {"authn/removed:last", "authn/removed:leaver"}
            assert max(sum("former" in key for key in items) for items in back.items()) < 20, "the names that both sites have must be omitted"
            until("the replication", lambda: there.get("data", "later")[0] == 200)
