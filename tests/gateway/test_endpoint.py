"""What is at a gateway's --endpoint: another cluster, a load balancer, or a node that is slow."""

import contextlib
import http.server
import itertools
import json
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.node import PATIENCE, Node, free_port, until
from wiring import Relay, call, gateway_at

READY = "GET", "/v1/health?readiness=true"
REPORTED = 200, {}, json.dumps({"cluster": "1", "proxies": []}).encode()


@contextlib.contextmanager
def serving(respond):
    """A server whose responses are respond(request, body): a status, headers and a body. Yields its URL."""
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def serve(self):
            status, headers, body = respond(self, self.rfile.read(int(self.headers.get("Content-Length", 0))))
            self.send_response_only(status)
            for name, value in {**headers, "Content-Length": len(body)}.items():
                self.send_header(name, str(value))
            with contextlib.suppress(OSError):
                self.end_headers()
                self.wfile.write(body)
        do_GET = do_PUT = do_POST = serve

    with http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://localhost:{server.server_port}"
        finally:
            server.shutdown()


@pytest.fixture
def clusters():
    with Node() as old, Node() as new:
        assert [call(x, "PUT", "/s3/data")[0] for x in (old, new)] == [200, 200]
        yield old, new


def test_it_follows_its_endpoint_to_another_cluster(clusters, tmp_path):
    """The load balancer lets its open connections live, as a changed DNS name does."""
    old, new = clusters
    with Relay(old.port) as balancer, gateway_at(balancer.url, "--state", tmp_path) as g:
        balancer.to, before = None, balancer.connections
        until("a check that fails", lambda: balancer.connections > before)
        assert call(g, "PUT", "/s3/data/before", b"x")[0] == 200
        balancer.to, moved = new.port, time.monotonic()
        until("the gateway to notice", lambda: call(g, *READY)[0] == 503, every=0.5)
        status, _, said = call(g, "PUT", "/s3/data/refused", b"x")
        assert status == 503 and all(x.url in text for x in clusters for text in (said.decode(), g.log()))
        until("the switch", lambda: call(g, "PUT", "/s3/data/after", b"x")[0] == 200, 60 + PATIENCE, 1)
        assert time.monotonic() - moved >= 60
        g.stop()
        balancer.to = old.port
        assert call(g.start(), "PUT", "/s3/data/refused", b"x")[0] == 503
        with old.wire() as a, new.wire() as b:
            assert (a.names("data"), b.names("data")) == (["before"], ["after"])
        g.stop()
        new.stop()
        assert call(g.start(), "GET", "/s3/data/before")[0] == 200


def test_endpoints_of_two_clusters_get_no_request(clusters):
    with gateway_at(",".join(x.url for x in clusters)) as g:
        status, _, said = call(g, "PUT", "/s3/data/o", b"x")
        assert status == 503 and b"instead of cluster" in said


def test_a_name_with_the_addresses_of_two_clusters_gets_no_request(tmp_path):
    """It requires root, for the gateway's own /etc/hosts."""
    if subprocess.run(["unshare", "--mount", "true"], check=False).returncode != 0:
        pytest.skip("a mount namespace requires root")
    hosts, port = tmp_path / "hosts", free_port()
    hosts.write_text("127.0.0.1 store.test\n127.0.0.2 store.test\n")
    inside = ["unshare", "--mount", "sh", "-ec", 'mount --bind "$0" /etc/hosts; exec "$@"', str(hosts)]
    with Node(port=port), Node(port=port, host="127.0.0.2"), gateway_at(f"http://store.test:{port}", "--state", tmp_path, prefix=inside) as g:
        for _ in range(3):  # each start begins at a random address
            status, _, said = call(g, "PUT", "/s3/data")
            assert status == 503 and b"instead of cluster" in said
            g.stop()
            g.start()


@pytest.mark.parametrize(("reachable", "default"), [(False, 404), (False, 200), (False, 503), (True, 404)])
def test_nothing_is_forwarded_to_a_load_balancer_that_routes_by_name(reachable, default):
    names, strays = {"localhost"}, set()

    def ingress(request, body):
        if names and request.headers["Host"].split(":")[0] not in names:
            strays.add(request.path)
            return default, {}, b"the default backend"
        return call(node, request.command, request.path, body, dict(request.headers))
    hidden = [] if reachable else ["--public-url", f"http://127.0.0.1:{free_port()}"]
    with Node(args=hidden) as node, serving(ingress) as url, gateway_at(url) as g:
        assert call(node, "PUT", "/s3/data")[0] == call(node, "PUT", "/s3/data/o", b"x")[0] == 200
        if not reachable:
            for request in (READY, ("GET", "/s3/data/o"), ("PUT", "/v1/objects/data/o", b"y")):
                status, _, said = call(g, *request)
                assert status == 503 and b"routes by host name" in said and b"service.type=LoadBalancer" in said
            names.clear()
            until("the gateway to be ready", lambda: call(g, *READY)[0] == 200)
        assert call(g, "GET", "/s3/data/o")[2] == b"x"
        if reachable:
            node.stop()
            assert call(g, "GET", "/s3/data/o")[0] == 503
    assert strays == {"/v1/gateways"}


def test_it_is_a_correct_intermediary():
    date, seen = "Sun, 06 Nov 1994 08:49:37 GMT", []

    def node(request, body):
        if request.command == "POST":
            return REPORTED
        seen.append((request.headers, body))
        return 200, {"Date": date, "Via": "1.1 far", "Connection": "x-hop", "X-Hop": "1", "Keep-Alive": "timeout=5", "X-End": "1"}, b""
    sent = {"Via": "1.0 near", "Connection": "X-Hop, content-length", "x-hop": "1", "TE": "trailers", "Proxy-Connection": "close", "X-End": "1"}
    with serving(node) as url, gateway_at(url) as g:
        got = call(g, "PUT", "/s3/b/o", b"body", sent)[1]
        call(g, "PUT", "/s3/b/o", b"body", sent | {"Authorization": "AWS4-HMAC-SHA256 Credential=a, SignedHeaders=host;via;x-hop, Signature=0"})
        call(g, "PUT", "/s3/b/o?X-Amz-SignedHeaders=host%3Bvia%3Bx-hop", b"body", sent)
    assert got.get_all("Date") == [date] and [body for _, body in seen] == [b"body"] * 3
    for headers, first in ((got, "1.1 far"), (seen[0][0], "1.0 near")):
        assert headers.get_all("Via") == [first, "1.1 orlop"] and headers["X-End"] == "1"
        assert not any(name in headers for name in ("Connection", "X-Hop", "Keep-Alive", "TE", "Proxy-Connection"))
    assert [(signed.get_all("Via"), signed["X-Hop"]) for signed, _ in seen[1:]] == [(["1.0 near"], "1")] * 2


def test_a_slow_node_gets_few_probes():
    probes, recovered = [], threading.Event()

    def slow(request, _):
        if request.path == READY[1]:
            probes.append(time.monotonic())
        recovered.wait(3 * PATIENCE)
        return 200, {}, b"slow"

    def entry(request, _):
        return 200, {}, json.dumps({"cluster": "1", "proxies": [slow_url]}).encode() if request.command == "POST" else b"entry"
    with serving(slow) as slow_url, serving(entry) as url, gateway_at(url) as g, ThreadPoolExecutor(5) as pool:
        try:
            assert set(pool.map(lambda i: call(g, "GET", f"/s3/b/{i}")[2], range(5))) == {b"entry"}
            assert len(probes) < 5
            probes.clear()
            until("three probes", lambda: len(probes) >= 3, 2 * PATIENCE)
            assert max(b - a for a, b in itertools.pairwise(probes)) > 3.5
        finally:
            recovered.set()
        until("the node to be used again", lambda: call(g, "GET", "/s3/b/o")[2] == b"slow", 2 * PATIENCE, 0.5)
