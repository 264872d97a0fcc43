"""A promote leaves nothing of the object that it replaces, and jobs report what they have done."""

import contextlib
import json
import os
import pathlib
import subprocess
import tempfile

import pytest

from lib.node import BINARY, until
from lib.orlop import Node
from lib.used_disk import used_disk

PROMOTE_ROOT = pathlib.Path("/var/lib/ais/promote")


@contextlib.contextmanager
def files(count):
    PROMOTE_ROOT.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=PROMOTE_ROOT) as folder:
        for n in range(count):
            pathlib.Path(folder, f"f{n}").write_text("new")
        yield folder


def command_at(node):
    def orlop(*words, status=0):
        done = subprocess.run([pathlib.Path(BINARY).with_name("orlop"), *words], capture_output=True, text=True, check=False,
                              env={**os.environ, "ORLOP_ENDPOINT": node.url})
        assert done.returncode == status, done.stderr
        return done

    return orlop


def check_promote(orlop, w, bucket, count):
    old = {"Ais-Custom-Md": "content-encoding=gzip", "X-Amz-Meta-Owner": "ann"}
    for n in range(count):
        w.expect(w.put(bucket, f"f{n}", b"old", old))
    with files(count) as folder:
        promote = "promote", "--wait", folder, f"ais://{bucket}/"
        said = orlop(*promote)
        assert f"0 stored, {count} skipped" in said.stdout + said.stderr and "--overwrite" in said.stdout + said.stderr
        w.expect(w.delete(bucket, "f0"))
        assert json.loads(orlop("--json", *promote).stdout).items() >= {"stored": 1, "skipped": count - 1}.items()
        assert json.loads(orlop("--json", *promote, "--overwrite").stdout).items() >= {"stored": count, "skipped": 0}.items()
    for n in range(count):
        _, headers, body = w.expect(w.get(bucket, f"f{n}"))
        assert (body, headers.get_all("Ais-Custom-Md")) == (b"new", None)


def test_promote_in_a_cluster(admin, bucket):
    with admin.wire() as w:
        check_promote(admin.orlop, w, bucket, 20)


@pytest.mark.parametrize("count", [2, 20], ids=["at once", "as a job"])
def test_promote_at_a_single_node(count):
    with Node() as node, node.wire() as w:
        w.expect(w.create_bucket("b"))
        check_promote(command_at(node), w, "b", count)


def test_a_single_node_remembers_its_jobs():
    with Node() as node, node.wire() as w:
        orlop = command_at(node)
        w.expect(w.create_bucket("b"))
        for n in range(3):
            w.expect(w.put("b", f"o{n}", b"x"))
        good, bad = (w.expect(w.action("DELETE", "/v1/buckets/b", "delete-listrange", {"objnames": names}))[2].decode()
                     for names in (["o0", "o1"], ["missing"]))
        orlop("job", "wait", good)
        error = orlop("job", "wait", bad, status=1).stderr
        node.kill()
        node.start()
        orlop("job", "wait", good)
        assert orlop("job", "wait", bad, status=1).stderr == error
        assert "2 objects" in orlop("job", "show", good).stdout
        assert {good, bad} <= set(orlop("job", "ls").stdout.split())
        status = json.loads(w.expect(w.request("GET", "/v1/cluster?what=status", json.dumps({"id": good})))[2])
        assert status["uuid"] == good and status["end_time"] and not status["aborted"], status


def test_a_remembered_mirror_job_starts_again():
    """A stopped job is not repeated until the node restarts. The job waits for space, so that it can be stopped."""
    with used_disk() as folder, Node([folder / "a", folder / "b"]) as node, node.wire() as w:
        orlop = command_at(node)
        w.expect(w.create_bucket("b"))
        w.expect(w.put("b", "o", bytes(1 << 20)))
        orlop("config", "set", "lru.enabled=false", "space.cleanupwm=1", "space.lowwm=2", "space.highwm=3", "space.out_of_space=4")
        until("a full node", lambda: w.put("b", "probe", bytes(1 << 20))[0] != 200)
        mirror = {"mirror": {"enabled": True, "copies": 2}, "force": True}
        job = w.expect(w.action("PATCH", "/v1/buckets/b", "set-bprops", mirror))[2].decode()
        orlop("job", "stop", job)
        orlop("config", "set", "space.cleanupwm=65", "space.lowwm=75", "space.highwm=90", "space.out_of_space=95")
        assert w.head("b", "o")[1]["Ais-Mirror-Copies"] == "1"
        node.stop()
        node.start()
        assert "aborted" in orlop("job", "show", job).stdout
        until("the second copy", lambda: w.head("b", "o")[1]["Ais-Mirror-Copies"] == "2")
