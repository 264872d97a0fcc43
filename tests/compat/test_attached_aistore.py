"""The move from an attached cluster that responds as AIStore 5.3 does."""

import http.server
import threading
import urllib.parse

import pytest

from lib.orlop import Node
from lib.wire import Wire


class Strict(http.server.BaseHTTPRequestHandler):
    """Relays to a node, which returns only the properties that a HEAD names. It refuses a HEAD that names none."""

    protocol_version = "HTTP/1.1"

    def relay(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        query = urllib.parse.parse_qs(urllib.parse.urlsplit(self.path).query, keep_blank_values=True)
        if self.command == "HEAD" and self.path.startswith("/v1/objects/") and "props" not in query:
            self.server.refused.append(self.path)
            status, headers, data = 400, {"Content-Length": "0"}, b""
        else:
            with Wire(self.server.node.port) as w:
                status, headers, data = w.request(self.command, self.path, body or None, dict(self.headers))
        if "what=smap" in self.path:
            data = data.replace(b"%d" % self.server.node.port, b"%d" % self.server.server_port)
        self.send_response_only(status)
        for key, value in headers.items():
            if self.command == "HEAD" or key.lower() not in ("transfer-encoding", "content-length"):
                self.send_header(key, value)
        if self.command != "HEAD":
            self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = relay


@pytest.fixture
def old(admin):
    with Node() as node, Wire(node.port) as direct, http.server.ThreadingHTTPServer(("127.0.0.1", 0), Strict) as server:
        server.node, server.refused = node, []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        attach = {"Ais-Remote-Ais-Alias": "old", "Ais-Remote-Ais-Url": f"http://127.0.0.1:{server.server_port}"}
        with admin.wire() as w:
            w.expect(w.request("PUT", "/v1/cluster/attach?what=remote", None, attach))
        yield direct
        server.shutdown()
        assert server.refused == []


def test_reads_copies_and_writes_keep_metadata(admin, old, bucket):
    old.expect(old.create_bucket("data"))
    for name in "abc":
        old.expect(old.put("data", name, b"first", {"Ais-Custom-Md": f"label=cat {name}"}))
    assert "cat a" in admin.orlop("head", "ais://@old/data/a").stdout
    assert admin.orlop("cat", "ais://@old/data/b").stdout == "first"
    admin.orlop("bucket", "cp", "--wait", "ais://@old/data", f"ais://{bucket}")
    old.expect(old.put("data", "b", b"second"))
    admin.orlop("bucket", "cp", "--wait", "ais://@old/data", f"ais://{bucket}")
    with admin.wire() as w:
        for name, data in zip("abc", (b"first", b"second", b"first"), strict=True):
            _, headers, body = w.expect(w.get(bucket, name))
            assert body == data and f"label=cat {name}" in headers.get_all("Ais-Custom-Md")
        path = "/v1/objects/data/back?namespace=@old"
        w.expect(w.request("PUT", path, b"new", {"Ais-Custom-Md": "label=dog"}))
        for reply in w.request("GET", path), old.get("data", "back"):
            assert reply[2] == b"new" and "label=dog" in reply[1].get_all("Ais-Custom-Md")
