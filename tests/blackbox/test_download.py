"""Downloads: objects out of links, by a web server of our own; and where links must not lead."""

import http.server
import os
import threading
import time

import pytest

from conftest import IS_ORLOP
from lib.orlop import Node, until
from wire import Wire, check_error

pytestmark = pytest.mark.skipif(not IS_ORLOP, reason="starts a server of its own")
FILES = {"/a.bin": os.urandom(700_000), "/dir/b%20c.txt": b"text", "/empty": b"", "/n-0": b"0", "/n-1": b"1", "/n-2": b"2"}


class Web(http.server.ThreadingHTTPServer):
    """Serves FILES, and some odd answers. seen: what was asked for."""

    daemon_threads = True

    def __init__(self, host="127.0.0.1"):
        super().__init__((host, 0), Page)
        self.files, self.seen, self.lock, self.failures = dict(FILES), [], threading.Lock(), {}
        self.url = f"http://{host}:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Page(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *args):
        pass

    def answer(self, status, body=b"", **headers):
        self.send_response(status)
        for k, v in headers.items():
            self.send_header(k, v)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        web, path = self.server, self.path.partition("?")[0]
        with web.lock:
            web.seen.append((self.path, dict(self.headers)))
            failing = web.failures.get(path, 0)
            web.failures[path] = failing - 1
        if path.startswith("/to/"):
            self.answer(302, Location=self.path[4:])
        elif path == "/dir/relative":
            self.answer(302, Location="b%20c.txt")
        elif path == "/loop":
            self.answer(302, Location="loop")
        elif failing > 0:
            self.answer(503)
        elif path == "/short":
            self.send_response(200)
            self.send_header("Content-Length", "100")
            self.end_headers()
            self.wfile.write(b"only this")
            self.close_connection = True
        elif path == "/slow":
            self.send_response(200)
            self.send_header("Content-Length", "1000000")
            self.end_headers()
            try:
                for _ in range(1000):
                    self.wfile.write(bytes(1000))
                    time.sleep(0.05)
            except OSError:
                pass
        elif path in web.files:
            self.answer(200, web.files[path], ETag=f'"{hash(web.files[path])}"')
        else:
            self.answer(404)


@pytest.fixture(scope="module")
def open_node():
    """May download from 127.0.0.1, and nothing else that is private."""
    with Node(2, args=["--download-from", "127.0.0.1"]) as srv:
        yield Wire(srv.url)


@pytest.fixture
def web():
    w = Web()
    yield w
    w.shutdown()


def start(wire, bck, kind="single", **body):
    r = wire.request("POST", "/v1/download", json={"type": kind, "bucket": {"name": bck, "provider": "ais"}, **body})
    assert r.status_code == 200, r.text
    assert r.json()["id"].startswith("dnl-")
    return r.json()["id"]


def status(wire, i, **more):
    r = wire.request("GET", "/v1/download", json={"id": i, **more})
    assert r.status_code == 200, r.text
    return r.json()


def end(wire, i):
    return until("the download to end", lambda: (s := status(wire, i)) and not s["finished_time"].startswith("0001-") and s, timeout=60)


def counts(s):
    return s["finished_cnt"], s["skipped_cnt"], s["error_cnt"], s["total"]


def test_single(open_node, web):
    """A bucket that does not exist is made; what is there already is left alone, until the server has changed it. A client's change stays."""
    s = end(open_node, start(open_node, "single", link=web.url + "/a.bin?x=1", description="one"))
    assert counts(s) == (1, 0, 0, 1) and s["description"] == "one" and not s["aborted"] and s["all_dispatched"] and s["scheduled_cnt"] == 1
    assert s["finished_tasks"][0]["name"] == "a.bin" and s["finished_tasks"][0]["downloaded"] == "700000"
    assert open_node.obj("GET", "single", "a.bin").content == FILES["/a.bin"]
    custom = open_node.obj("HEAD", "single", "a.bin").headers["Ais-Custom-Md"]
    assert "source=web" in custom and "web:" not in custom and "s3:" not in custom
    assert counts(end(open_node, start(open_node, "single", link=web.url + "/a.bin?x=1"))) == (1, 1, 0, 1)
    open_node.put("single", "a.bin", os.urandom(700_000))
    assert counts(end(open_node, start(open_node, "single", link=web.url + "/a.bin"))) == (0, 0, 1, 1)
    assert counts(end(open_node, start(open_node, "single", link=web.url + "/a.bin", overwrite=True))) == (1, 0, 0, 1)
    assert open_node.obj("GET", "single", "a.bin").content == FILES["/a.bin"]
    web.files["/a.bin"] = b"new"
    assert counts(end(open_node, start(open_node, "single", link=web.url + "/a.bin"))) == (1, 0, 0, 1)
    assert open_node.obj("GET", "single", "a.bin").content == b"new"


def test_many(open_node, web):
    s = end(open_node, start(open_node, "many", "range", template=web.url.replace("http://", "") + "/n-{0..3}", subdir="d", headers={"X-Who": ["me"]}))
    assert counts(s) == (3, 0, 1, 4)
    assert [e["name"] for e in s["download_errors"]] == ["d/n-3"] and "404" in s["download_errors"][0]["error"]
    assert all(h["X-Who"] == "me" for _, h in web.seen)
    s = end(open_node, start(open_node, "many", "multi", objects=[web.url + "/dir/b%20c.txt", web.url + "/empty"]))
    assert counts(s) == (2, 0, 0, 2)
    s = end(open_node, start(open_node, "many", "multi", objects={"x/y": web.url + "/dir/relative", "z": web.url + "/to//dir/b%20c.txt"}))
    assert counts(s) == (2, 0, 0, 2), s
    web.seen.clear()
    other = web.url.replace("127.0.0.1", "localhost")
    assert counts(end(open_node, start(open_node, "many", link=f"{web.url}/to/{other}/n-2", object_name="away", headers={"Authorization": ["Bearer x"]}))) == (1, 0, 0, 1)
    assert [h.get("Authorization") for _, h in web.seen] == ["Bearer x", None]
    want = {"away": b"2", "d/n-0": b"0", "d/n-1": b"1", "d/n-2": b"2", "b c.txt": b"text", "empty": b"", "x/y": b"text", "z": b"text"}
    assert {n: open_node.obj("GET", "many", n).content for n in want} == want


def test_described_and_counted(open_node, web):
    """Who gives no description gets one, without what may be secret; metrics tell of bytes and failures."""
    bare = web.url + "/a.bin"
    s = end(open_node, start(open_node, "told", link=bare + "?signature=x"))
    assert s["description"] == f"{bare} -> ais://told/a.bin"
    s = end(open_node, start(open_node, "told", "multi", objects=[web.url + "/none"]))
    assert s["description"] == "multi-download -> ais://told"
    lines = open_node.request("GET", "/metrics").text.splitlines()
    assert any(x.startswith('ais_target_dl_bytes{bucket="ais://told"') and x.endswith(" 700000") for x in lines)
    assert any(x.startswith("ais_target_err_dl_count") and not x.endswith(" 0") for x in lines)


def test_bad_servers(open_node, web):
    """An answer that ends early is never an object; what fails for a while is tried again."""
    web.failures["/n-0"] = 3
    links = {"again": "/n-0", "short": "/short", "loop": "/loop", "gone": "/none"}
    s = end(open_node, start(open_node, "bad", "multi", objects={k: web.url + v for k, v in links.items()}))
    assert counts(s) == (1, 0, 3, 4), s
    assert {e["name"] for e in s["download_errors"]} == {"short", "loop", "gone"}
    assert [open_node.obj("GET", "bad", n).status_code for n in links] == [200, 404, 404, 404]
    assert len([1 for p, _ in web.seen if p == "/none"]) == 1


def test_abort_list_remove(open_node, web):
    i = start(open_node, "slow", link=web.url + "/slow", description="a slow one")
    until("the first bytes", lambda: (status(open_node, i).get("current_tasks") or [{}])[0].get("downloaded", "0") != "0")
    now = status(open_node, i, only_active_tasks=True)
    assert now["current_tasks"][0]["total"] == "1000000" and "finished_tasks" not in now and now["finished_time"].startswith("0001-")
    listed = open_node.request("GET", "/v1/download", json={"regex": "^a slow", "only_active_tasks": True}).json()
    assert [j["id"] for j in listed] == [i]
    assert open_node.request("GET", "/v1/download", json={"regex": "^slow"}).json() == []
    check_error(open_node.request("DELETE", "/v1/download/remove", json={"id": i}), (400,), text="running")
    assert open_node.request("DELETE", "/v1/download/abort", json={"id": i}).status_code == 200
    assert end(open_node, i)["aborted"]
    assert open_node.obj("GET", "slow", "slow").status_code == 404
    assert open_node.request("DELETE", "/v1/download/remove", json={"id": i}).status_code == 200
    check_error(open_node.request("DELETE", "/v1/download/remove", json={"id": i}), (404,))
    check_error(open_node.request("GET", "/v1/download", json={"id": i}), (404,))


def test_limits(open_node, web):
    """Bytes per hour hold from the first second on; a time-out ends an object."""
    began = time.monotonic()
    i = start(open_node, "limits", link=web.url + "/a.bin", limits={"bytes_per_hour": 3_600_000, "connections": 1})
    until("the transfer to begin", lambda: status(open_node, i)["current_tasks"])
    time.sleep(1.5)
    assert int(status(open_node, i)["current_tasks"][0]["downloaded"]) < 18_500 + 1000 * (time.monotonic() - began)
    open_node.request("DELETE", "/v1/download/abort", json={"id": i})
    assert end(open_node, i)["aborted"]
    s = end(open_node, start(open_node, "limits", link=web.url + "/slow", timeout="100ms"))
    assert counts(s) == (0, 0, 1, 1) and "timeout after 10 attempts" in s["download_errors"][0]["error"], s


def loopback_links(port):
    """This machine by other names, and addresses that lead inside."""
    hosts = ["127.0.0.1", "127.1", "127.0.1", "127.9.8.7", "2130706433", "0x7f000001", "0x7f.1", "017700000001", "0177.0.0.1", "0", "0.0.0.0", "localhost", "LOCALHOST", "localhost.",
             "[::1]", "[::]", "[0:0:0:0:0:0:0:1]", "[::ffff:127.0.0.1]", "[::ffff:7f00:1]", "[::127.0.0.1]", "[::ffff:0:127.0.0.1]", "[64:ff9b::7f00:1]", "[2002:7f00:1::]", "[fe80::1]",
             "[fd00::1]", "[fc00::1]", "[ff02::1]", "169.254.169.254", "10.0.0.1", "172.16.0.1", "192.168.0.1", "100.64.0.1", "192.0.0.192", "198.18.0.1", "224.0.0.1", "255.255.255.255",
             "[fd00:ec2::254]", "[2001:db8::1]", "[2001::1]"]
    return [f"{scheme}{h}:{p}{path}" for h in hosts for scheme in ("http://", "") for p in (port, 80) for path in ("/a.bin", "/latest/meta-data/x")]


def test_links_that_lead_inside(wire, web):
    """S9: without --download-from nothing private is reached, by whatever name; nor by a redirect."""
    links = loopback_links(web.server_port)
    assert len(links) > 150
    s = end(wire, start(wire, "inside", "multi", objects={f"o{i}": link for i, link in enumerate(links)}))
    assert counts(s) == (0, 0, len(links), len(links))
    assert web.seen == []
    wire.bucket("DELETE", "inside", "destroy-bck")


def test_redirects_that_lead_inside(open_node, web):
    inner = Web("127.0.0.2")
    try:
        links = [web.url + "/to/" + link for link in (inner.url + "/a.bin", inner.url.replace("127.0.0.2", "[::ffff:127.0.0.2]") + "/a.bin", "http://169.254.169.254/latest/x")]
        s = end(open_node, start(open_node, "redirects", "multi", objects={f"o{i}": link for i, link in enumerate(links)}))
        assert counts(s) == (0, 0, 3, 3)
        assert all("egress" in e["error"] for e in s["download_errors"]), s
        assert inner.seen == [] and len(web.seen) == 3
    finally:
        inner.shutdown()


@pytest.mark.parametrize(
    "body, code",
    [({}, 400), ({"type": "single", "bucket": {"name": "b"}}, 400), ({"type": "single", "link": "http://h/x"}, 400),
     ({"type": "backend", "bucket": {"name": "b"}}, 400), ({"type": "single", "bucket": {"name": "b", "provider": "aws"}, "link": "http://h/x"}, 404),
     ({"type": "single", "bucket": {"name": "b"}, "link": "http://h/x", "object_name": "../x"}, 400)],
)
def test_bad_requests(wire, body, code):
    check_error(wire.request("POST", "/v1/download", json=body), (code,))
    check_error(wire.request("POST", "/v1/download", data=b""), (400,))


@pytest.mark.parametrize("link", ["http://{host}/a.bin?sig=SECRET", "HTTP://{host}/a.bin?SECRET", "{host}/a.bin?a=b c&sig=SECRET", "http://{host}/a.bin#SECRET",
                                  "http://me:SECRET@{host}/a.bin", "me:SECRET@{host}/a.bin", "ftp://me:SECRET@{host}/a.bin",
                                  "http://me:SECRET/x@{host}/a.bin", "http://me:/SECRET@{host}/a.bin",
                                  "http://" + "SECRET" * 50 + "@{host}/a.bin"], ids=range(10))
@pytest.mark.parametrize("described", [False, True])
def test_no_report_has_the_credentials_of_a_link(open_node, web, link, described):
    """`orlop fetch` sends the link as the description."""
    host = web.url.removeprefix("http://")
    link = link.format(host=host)
    job = start(open_node, "signed", link=link, **({"description": link} if described else {}))
    report = end(open_node, job)
    assert f"{host}/a.bin" in report["description"] and "SECRET" not in str(report)
    jobs = open_node.request("GET", "/v1/cluster?what=qryxstats", json={"kind": "download"})
    assert job in jobs.text and "SECRET" not in jobs.text
