"""Gateways while nodes fail. They are without secrets, unless a test says otherwise."""

import contextlib
import http.server
import itertools
import json
import os
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.cluster import Cluster
from lib.node import Node, until
from lib.slow_body import SlowBody
from wiring import KIB, MIB, begin_download, metric, read, write


@pytest.mark.own_cluster
@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_downloads_continue_at_another_holder(cluster, user, bucket, add_gateway, fault):
    cached, uncached = add_gateway(), add_gateway()
    uncached.cache = None
    data = write(user, bucket, {"o": os.urandom(40 * MIB)})["o"]
    for g in (cached, uncached):
        write(user, bucket, {"first": b"reveals the placement"}, g.start())
    downloads = [begin_download(user, cached, f"/s3/{bucket}/o"), begin_download(user, uncached, f"/v1/objects/{bucket}/o")]
    victim = max(cluster.members, key=lambda m: metric(m, "ais_target_get_bytes"))
    getattr(victim, fault)()
    assert all(response.read() == data for response in downloads)
    assert "avoiding" in cached.log() + uncached.log()
    victim.kill()
    write(user, bucket, {f"w{i}": data[:300 * KIB] for i in range(6)}, cached)
    for m in cluster.members:
        m.kill()
    assert b"does not respond" in read(user, cached, f"/s3/{bucket}/o", 503)
    assert metric(cached, "orlop_gateway_failures_total") == 1
    until("the gateway to be unready", lambda: metric(cached, "orlop_gateway_ready") == 0)


def test_spliced_downloads_survive_clients_that_leave_and_a_holder_that_dies():
    """Without TLS and a cache, the data passes through 32 pipes, which downloads use one after another."""
    data = os.urandom(40 * MIB)
    with Cluster(both=3, proxies=0, targets=0, mountpaths=1) as c:
        g = c.rebalanced().add_gateway(trusted=False)
        g.cache = None

        def begin(first, last=""):
            connection = g.wire().conn
            connection.request("GET", "/s3/data/o", headers={"Range": f"bytes={first}-{last}", "Connection": "close"})
            assert (response := connection.getresponse()).status == 206
            return response

        def check(response, first, length):
            with response:
                is_same = response.read(length) == data[first:first + length]
            assert is_same, (first, length)

        with g.start().wire() as w:
            w.expect(w.create_bucket("data", {"redundancy": 3}))
            w.expect(w.put("data", "o", data))
        download = begin(0)
        victim = max(c.members, key=lambda m: metric(m, "ais_target_get_bytes"))
        for first, response in enumerate([begin(first) for first in range(34)]):
            check(response, first, 100 * KIB)
        for first in range(34):
            check(begin(first, (first + 1) * 33_333), first, (first + 1) * 33_333 - first + 1)
        victim.kill()
        check(download, 0, len(data))
        assert g.stop() == 0, g.log()


def test_a_trusted_gateway_releases_the_slices_of_a_write_whose_owner_died() -> None:
    """The gateway writes new slices for the next owner. It has no store of its own to remove the old slices from."""
    data = os.urandom(2 * MIB)
    with Cluster(proxies=1, targets=4, mountpaths=1) as c:
        g = c.rebalanced().add_gateway().start()
        with c.proxies[0].node.wire() as w:
            w.expect(w.create_bucket("data", {"ec": {"enabled": True, "data_slices": 2, "parity_slices": 1}}))
            location = w.expect(w.get("data", "o"), 301, 307)[1]["Location"]
        owner = next(m for m in c.targets if f":{m.port}/" in location)
        with g.wire(120) as w:
            w.conn.request("PUT", "/s3/data/o", data[:MIB], {"Content-Length": str(len(data))})
            body = SlowBody(w.conn, data[MIB:])
            until("a streamed write", lambda: metric(g, 'orlop_write_transfers_total{path="direct"'))
            owner.kill()
            until("the failover", lambda: c.proxies[0].node.declared_down)
            c.rebalanced()
            with body.finish() as response:
                assert response.status == 200, response.read()
            until("only the new slices", lambda: sum(len(list(m.dir.glob("mp0/orlop/content/*/*"))) for m in c.up()) == 3)
            is_same = w.expect(w.get("data", "o"))[2] == data
            assert is_same
        assert g.stop() == 0, g.log()


@pytest.mark.own_cluster
def test_a_planned_stop_fails_no_request(cluster, user, bucket, gateway):
    done = threading.Event()

    def work(api, size):
        with user.wire(gateway) as w:
            for i in itertools.takewhile(lambda _: not done.wait(0.02), itertools.count()):
                path, data = f"/{api}/{bucket}/{size}-{i % 9}", os.urandom(size)
                w.expect(w.request("PUT", path, data))
                assert w.expect(w.request("GET", path))[2] == data
    with ThreadPoolExecutor() as pool:
        clients = [pool.submit(work, *x) for x in (("s3", 10), ("s3", MIB), ("v1/objects", 20), ("v1/objects", 500 * KIB))]
        try:
            until("some requests", lambda: metric(gateway, "orlop_gateway_requests_total") > 20)
            assert cluster.members[0].stop() == 0
            cluster.members[0].start()
            cluster.settle()
        finally:
            done.set()
    for client in clients:
        client.result()


@pytest.mark.own_cluster(both=0, proxies=1, targets=2)
def test_it_follows_redirects_to_nodes_that_are_only_targets(user, bucket, gateway):
    objects = write(user, bucket, {f"o{i}": os.urandom(size) for i, size in enumerate([1, 1, 300 * KIB, 17 * MIB])}, gateway)
    with gateway.node.wire() as w:  # this client follows no redirect
        for _ in range(2):
            assert {name: w.expect(w.get(bucket, name))[2] for name in objects} == objects
        assert objects["o2"] in w.expect(w.request("GET", f"/v1/ml/moss/{bucket}", '{"in": [{"objname": "o2"}]}'))[2]
    assert metric(gateway, 'orlop_host_cache_read_bytes_total{source="cluster"') == sum(map(len, objects.values()))


@contextlib.contextmanager
def in_front_of_a_node_that_fails_once(after):
    """A gateway, and the bodies that its node got. That node closes the first PUT's connection after so many bytes."""
    bodies, closed = [], threading.Event()

    class Handler(http.server.BaseHTTPRequestHandler):
        def respond(self, body=b""):
            self.wfile.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

        def do_GET(self):
            self.respond()

        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.respond(json.dumps({"cluster": "1", "proxies": [url]}).encode())

        def do_PUT(self):
            if self.headers["Expect"]:
                self.wfile.write(b"HTTP/1.1 100 Continue\r\n\r\n")
            bodies.append(self.rfile.read(int(self.headers["Content-Length"]) if bodies else after))
            if len(bodies) > 1:
                self.respond()
            self.connection.shutdown(2)
            closed.set()

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        with Node([], args=["--role", "gateway", "--endpoint", url]) as gateway, gateway.wire() as w:
            yield w, bodies, closed
        server.shutdown()


@pytest.mark.parametrize(("size", "after", "status"), [(100, 100, 503), (MIB, MIB, 503), (16 * MIB, MIB, 200), (17 * MIB, MIB, 503)])
def test_a_write_is_repeated_only_if_its_end_was_never_sent(size, after, status):
    data = os.urandom(size)
    with in_front_of_a_node_that_fails_once(after) as (w, bodies, closed):
        def pieces():
            yield data[:after]
            assert closed.wait(30)
            yield data[after:]
        said = w.expect(w.request("PUT", "/s3/b/o", pieces(), {"Content-Length": str(size)}), status)[2]
    assert bodies[1:] == ([data] if status == 200 else [])
    assert (b"may or may not take effect" in said) == (after == size)
