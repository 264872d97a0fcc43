"""The audit: a line for each request of a client, by either API, allowed or not, and no secret in it."""

import datetime
import hashlib
import http.server
import json
import os
import re
import signal
import subprocess
import threading

import pytest

from conftest import IS_ORLOP
from lib.node import BINARY
from lib.orlop import Node, free_port, until
from lib.signer import Request
from lib.tokens import token

pytestmark = pytest.mark.skipif(not IS_ORLOP, reason="starts a server of its own")
KEY, ACCESS, SECRET = "aBitLongSecretKey", "AKAUDITED", "an-S3-secret"
ROLE = "a role permits it"


def name_of(bearer):
    return hashlib.sha256(bearer.encode()).hexdigest()[:16]


def lines(file):
    """What each whole line says but for its time, which must be one."""
    said = [json.loads(x) for x in file.read_text().splitlines(True) if x.endswith("\n")]
    for one in said:
        assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z", one["time"])
        age = datetime.datetime.now(datetime.UTC) - datetime.datetime.fromisoformat(one.pop("time"))
        assert datetime.timedelta(minutes=-1) < age < datetime.timedelta(hours=1)
        assert one.pop("client") == "127.0.0.1"
    return said


def get_on_the_loop(wire, headers):
    """Reads b/hot until no worker has had a part in it; how often that was."""
    def tasks():
        text = wire.expect(wire.request("GET", "/metrics"))[2].decode()
        return int(re.search(r"^orlop_worker_tasks_total (\d+)$", text, re.M)[1])

    count = 0

    def alone():
        nonlocal count
        before = tasks()
        for _ in range(10):
            wire.expect(wire.request("GET", "/v1/objects/b/hot", headers=headers))
        count += 10
        return tasks() - before < 10
    until("reads without a worker", alone)
    return count


def test_audit(tmp_path):
    (tmp_path / "key").write_text(KEY)
    (tmp_path / "key").chmod(0o600)
    file, s3_port = tmp_path / "audit.log", free_port()
    root, bob = token(KEY, "root", admin=True), token(KEY, "bob")
    auth = {"Authorization": f"Bearer {root}"}
    by_root = {"user": "root", "token": name_of(root)}
    expected = []

    def native(method, path, bearer, status, body=None, **line):
        headers = {"Authorization": f"Bearer {bearer}"} if bearer else {}
        w.expect(w.request(method, path, body, headers), status)
        expected.append({"op": method, "status": status, **line})

    def s3(method, path, sign, status, **line):
        r = Request(f"http://127.0.0.1:{s3_port}", method, path, body=b"x" if method == "PUT" else b"")
        assert sign(r).send()[0] == status
        expected.append({"status": status, **line})

    args = ["--audit", file, "--token-key", tmp_path / "key", "--s3-listen", f"127.0.0.1:{s3_port}"]
    with Node(args=args, env={"ORLOP_ACCESS_KEY": ACCESS, "ORLOP_SECRET_KEY": SECRET}) as node, node.wire() as w:
        yes = {"allowed": True, "why": ROLE, **by_root}
        native("POST", "/v1/buckets/b", root, 200, '{"action": "create-bck"}', **yes | {"op": "create-bck"}, bucket="b")
        native("PUT", "/v1/objects/b/hot", root, 200, b"content", **yes, bucket="b", object="hot")
        native("GET", "/v1/objects/b/none%22", root, 404, **yes, bucket="b", object='none"')
        of = {"allowed": False, "bucket": "b", "object": "hot"}
        native("GET", "/v1/objects/b/hot", bob, 403, **of, user="bob", token=name_of(bob), why="nothing permits it")
        native("GET", "/v1/objects/b/hot", bob + "x", 401, **of, token=name_of(bob + "x"), why="the token's signature is wrong")
        native("GET", "/v1/objects/b/hot?secret=hidden", None, 401, **of, why="token required")
        hot = get_on_the_loop(w, auth)

        key = {"key": ACCESS, "bucket": "b"}
        yes = {"allowed": True, "why": "the key owns the bucket", "user": "main", **key}
        s3("PUT", "/b/s3", lambda r: r.sign(ACCESS, SECRET), 200, **yes, op="PUT_OBJECT", object="s3")
        s3("GET", "/b/s3", lambda r: r.presign(ACCESS, SECRET), 200, **yes, op="GET_OBJECT", object="s3")
        of = {"op": "GET_OBJECT", "object": "s3", "allowed": False, "bucket": "b"}
        s3("GET", "/b/s3", lambda r: r.presign(ACCESS, "wrong"), 403, **of | key, why="SignatureDoesNotMatch")
        s3("GET", "/b/s3", lambda r: r.sign(SECRET, SECRET), 403, **of, why="InvalidAccessKeyId")
        s3("GET", "/b/s3", lambda r: r, 403, **of, why="nothing permits it")

        native("DELETE", "/v1/objects/b/hot", root, 200, allowed=True, why=ROLE, **by_root, bucket="b", object="hot")
        expected += hot * [{"op": "GET", "status": 200, "allowed": True, "why": ROLE, **by_root, "bucket": "b", "object": "hot"}]

        def found():
            return [x for x in lines(file) if x.get("path") != "/metrics"]
        until("a line for each request", lambda: len(found()) >= len(expected))
        assert "orlop_audit_lost_total 0\n" in w.request("GET", "/metrics")[2].decode()
    in_order = {"key": lambda x: json.dumps(x, sort_keys=True)}
    assert sorted(found(), **in_order) == sorted(expected, **in_order)
    for secret in (KEY, SECRET, root, bob, root.split(".")[2], bob.split(".")[2], "hidden", "Signature="):
        assert secret not in file.read_text()


class Collector:
    """A server that takes lines, once it is told to."""

    def __init__(self):
        self.status, self.tries, self.text = 503, 0, ""
        collector = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                text = self.rfile.read(int(self.headers["Content-Length"])).decode()
                assert self.path == "/lines" and self.headers["Content-Type"] == "application/x-ndjson"
                collector.tries += 1
                collector.text += text if collector.status == 200 else ""
                self.send_response(collector.status)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *args):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}/lines"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()


def test_to_a_server():
    """Lines wait until it takes them, in order; those of the last moment come too."""
    collector = Collector()
    with Node(args=["--audit", collector.url]) as node, node.wire() as w:
        paths = [f"/v1/objects/none/{i}" for i in range(50)]
        for path in paths:
            w.request("GET", path)
        until("two tries", lambda: collector.tries > 1)
        assert collector.text == ""
        collector.status = 200
        until("all lines", lambda: collector.text.count("\n") >= len(paths))
        w.request("GET", "/v1/objects/none/last")
        assert node.stop() == 0
    said = [json.loads(line) for line in collector.text.splitlines()]
    once = dict.fromkeys(x["object"] for x in said if "object" in x)  # some may come again
    assert list(once) == [*map(str, range(50)), "last"]
    collector.server.shutdown()


@pytest.mark.parametrize("mistake", [["--audit", "htps://logs/?key=Zx9secret"], ["--audti=https://logs/?key=Zx9secret"]])
def test_a_mistyped_option_shows_no_query(mistake, tmp_path):
    done = subprocess.run([BINARY, "--check", *mistake, tmp_path], capture_output=True, text=True, check=False)
    assert done.returncode == 2 and mistake[0][:7] in done.stderr and "Zx9secret" not in done.stderr, done


def test_required(tmp_path):
    """What can not be recorded is refused, by both APIs; what was done meanwhile is written later."""
    file = tmp_path / "audit.log"
    os.mkfifo(file)  # whom nobody reads can not be written to
    reader = os.open(file, os.O_RDONLY | os.O_NONBLOCK)
    with Node(args=["--audit", file, "--audit-required"]) as node, node.wire() as w:
        os.close(reader)
        w.expect(w.create_bucket("done"))
        for path in ("/v1/daemon?what=smap", "/v1/objects/done/o", "/s3/done"):
            until("refusals", lambda path=path: w.request("GET", path)[0] == 503)
        w.expect(w.create_bucket("refused"), 503)
        w.expect(w.request("GET", "/v1/health"))
        node.proc.send_signal(signal.SIGHUP)  # a new file begins
        until("requests to be taken", lambda: w.request("GET", "/v1/daemon?what=smap")[0] == 200)
        assert w.bucket_props("refused") is None
        made = [(x["bucket"], x["status"]) for x in lines(file) if x.get("op") == "create-bck"]
        assert ("done", 200) in made
        assert "orlop_audit_lost_total 0\n" in w.request("GET", "/metrics")[2].decode()
