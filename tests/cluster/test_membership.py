"""Planned changes of membership cause no errors."""

import contextlib
import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from lib.cluster import Cluster
from lib.node import until

NAMES = [f"kept{i:02}" for i in range(30)]


def requests(api, own):
    """One round of (method, path, body, expected statuses). Only this client changes the object `own`."""
    objects = "/s3/data/" if api == "s3" else "/v1/objects/data/"
    native_listing = "/v1/buckets/data?provider=ais", '{"action": "list", "value": {}}'
    listing = ("/s3/data?list-type=2", None) if api == "s3" else native_listing
    for name in NAMES:
        yield "HEAD", objects + name, None, {200}
        yield "GET", objects + name, None, {200}
    yield "PUT", objects + own, b"own", {200}
    yield "DELETE", objects + own, None, {200, 204}
    yield "GET", *listing, {200}


@contextlib.contextmanager
def load(cluster):
    """Clients of both APIs at every proxy. Yields the requests that got another status than expected."""
    ending, failures, counts = threading.Event(), [], []

    def client(member, api):
        with member.wire(60) as w:
            for count in itertools.count():
                for method, path, body, expected in requests(api, f"{member.name}-{api}-{count}"):
                    status, _, reply = w.request(method, path, body)
                    if status not in expected:
                        failures.append((status, method, path, reply))
                        break  # the object may not exist
                    assert status != 200 or "data/" in path or all(name.encode() in reply for name in NAMES), reply
                    time.sleep(0.005)
                if ending.is_set():
                    return counts.append(count)

    with ThreadPoolExecutor(2 * len(cluster.proxies)) as pool:
        clients = [pool.submit(client, member, api) for member in cluster.proxies for api in ("s3", "native")]
        try:
            yield failures
        finally:
            ending.set()
        for done in clients:
            done.result()
    assert min(counts) > 0


def fill(cluster, props=None):
    with cluster.rebalanced().wire() as w:
        w.expect(w.create_bucket("data", props))
        for name in NAMES:
            w.expect(w.put("data", name, b"data"))


def await_rebalance(cluster):
    until("the rebalance", lambda: cluster.proxies[0].ask("/v1/orlop/cluster")["settled"], 120)


def test_twenty_changes_cause_no_client_error():
    with Cluster(0, 0, both=4, mountpaths=1, faults=False) as cluster:
        fill(cluster, {"redundancy": 2})
        target = cluster.members[3].ids()["target"]
        with load(cluster) as failures:
            for action in ["start-maintenance", "stop-maintenance"] * 10:
                cluster.admin(action, {"sid": target})
                await_rebalance(cluster)
        assert not [failure for failure in failures if failure[0] != 503]


def test_one_request_changes_several_targets_with_one_map():
    with Cluster(1, 5, mountpaths=1, faults=False) as cluster:
        fill(cluster)
        targets = [m.ids()["target"] for m in cluster.targets[1:]]

        def epoch():
            return cluster.proxies[0].ask("/v1/orlop/cluster")["placement"]["epoch"]

        with load(cluster) as failures:
            for action in ["start-maintenance", "stop-maintenance"] * 3:
                before = int(epoch())
                cluster.admin(action, {"sids": targets})
                assert int(epoch()) == before + 1
                await_rebalance(cluster)
        assert not [failure for failure in failures if failure[0] != 503 or failure[1] in {"GET", "HEAD"}]
