"""`orlop bucket cp --wait` reports the outcome of its job, whatever happens to the nodes meanwhile."""

import contextlib
import http.server
import json
import os
import pathlib
import subprocess
import sys
import threading

import pytest

from lib.cluster import Cluster
from lib.node import BINARY, free_port, until

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clouds"))
import azure_double
from double import Blob, Double
from place import azure_environment

NAMES = sorted(f"o{i}" for i in range(30))


class Silent(azure_double.Azure):
    """Sends the data of objects only while `cloud.go_on` is set."""

    def do_GET(self):  # noqa: N802
        if "/source/" in self.path:
            assert self.cloud.go_on.wait(120)
        self.handle_one()


@pytest.fixture(scope="module")
def cloud():
    with contextlib.closing(Double(free_port(), Silent, 1)) as double:
        double.buckets["source"] = {}
        for name in NAMES:
            double.put("source", name, Blob(b"cloud"))
        yield double
        double.go_on.set()


@pytest.fixture(scope="module")
def three(cloud):
    c = Cluster(0, 0, 3)
    for member in c.members:
        member.env.update(azure_environment(cloud.port))
    with c:
        c.rebalanced().admin("set-config", {"backend": {"azure": {}}})
        yield c


@contextlib.contextmanager
def relay(member, change):
    """An endpoint in front of a node. change(method, path, status, body) returns the status and body, or None to hang up."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):  # noqa: N802
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if "what=smap" in self.path:  # The command must not find a way around the relay.
                self.send_error(403)
                return
            with member.wire(60) as w:
                status, _, reply = w.request(self.command, self.path, body or None, dict(self.headers))
            if changed := change(self.command, self.path, status, reply):
                self.send_response(changed[0])
                self.send_header("Content-Length", str(len(changed[1])))
                self.send_header("Connection", "close")
                self.end_headers()
                self.wfile.write(changed[1])

        do_POST = do_GET  # noqa: N815

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@contextlib.contextmanager
def copying(endpoint, source, destination):
    """The command runs during the block, and must succeed afterwards."""
    words = [pathlib.Path(BINARY).with_name("orlop"), "--endpoint", endpoint, "bucket", "cp", "--wait", source, f"ais://{destination}"]
    env = {**os.environ, "ORLOP_RETRY": "1m"}
    with subprocess.Popen(words, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as command:
        try:
            yield command
            output, _ = command.communicate(timeout=120)
            assert command.returncode == 0, output
        finally:
            command.kill()


def copy_jobs(member, destination):
    with member.wire(60) as w:
        targets = json.loads(w.expect(w.request("GET", "/v1/cluster?what=qryxstats", json.dumps({"kind": "copy-bck"})))[2])
    return {part["id"] for parts in targets.values() for part in parts if part["dst-bck"]["name"] == destination}


def test_a_job_that_runs_again_is_waited_for(three):
    """The first polls see finished parts. Then the parts run again, as after the loss of a target."""
    ends = []

    def run_again(_method, path, status, body):
        if "qryxstats" not in path:
            return status, body
        targets = json.loads(body)
        parts = [part for parts in targets.values() for part in parts]
        if all(part["is_idle"] for part in parts):
            ends.append(path)
        if 2 <= len(ends) <= 12:
            parts[0].update({"is_idle": False, "end-time": "0001-01-01T00:00:00Z"})
        return status, json.dumps(targets).encode()

    with three.wire() as w:
        w.expect(w.create_bucket("empty"))
    with relay(three.members[0], run_again) as endpoint, copying(endpoint, "ais://empty", "again"):
        pass
    assert len(ends) > 12


def test_a_retry_finds_its_job_at_the_next_primary(three, cloud):
    """The first response is lost, the second is 503, and the primary dies. Its part of the job is repeated."""
    primary = three.primary()
    other = next(m for m in three.members if m is not primary)
    ids, polls = [], []

    def lose_responses(method, path, status, body):
        if "qryxstats" in path and status == 200:
            polls.append(path)
        if method != "POST" or status != 200:
            return status, body
        ids.append(body.decode())
        if len(ids) == 1:
            return None
        if len(ids) == 2:
            primary.kill()
            three.wait_map(lambda smap: len(smap["tmap"]) == 2)
            return 503, b""
        return status, body

    with other.wire() as w:
        w.expect(w.request("HEAD", "/v1/buckets/source?provider=azure"))
    with relay(other, lose_responses) as endpoint, copying(endpoint, "az://source", "copy") as command:
        until("some polls", lambda: len(polls) >= 5 or command.poll() is not None)
        assert command.poll() is None, command.stdout.read()
        cloud.go_on.set()
    assert len(ids) == 3 and copy_jobs(other, "copy") == set(ids) == {ids[0]}
    with other.wire() as w:
        assert w.names("copy") == NAMES
