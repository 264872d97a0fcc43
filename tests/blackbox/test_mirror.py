"""Copies on different mountpaths of one target."""

import os
import random
import shutil
import subprocess

import pytest

from conftest import sdk_client, wait_job
from lib.orlop import BINARY, Node, until
from wire import Wire

pytestmark = pytest.mark.orlop_only


def targets(wire):
    """Each of up to three targets has all objects."""
    return len(wire.request("GET", "/v1/daemon?what=smap").json()["tmap"])


def copies(wire, bck, name):
    """The copies on each target."""
    h = wire.head(bck, name).headers
    paths = h["Ais-Mirror-Paths"].strip("[]").split()
    assert len(set(paths)) == int(h["Ais-Mirror-Copies"])
    return int(h["Ais-Mirror-Copies"]) / targets(wire)


def make(wire, client, bck, n):
    r = wire.action("POST", f"/v1/buckets/{bck}", "make-n-copies", n)
    assert r.status_code == 200, r.text
    wait_job(client, r.text)


def test_up_and_down(wire, client, bck):
    """The objects that are there follow by a job, later ones have their copies when the answer comes."""
    bodies = {"small": b"x" * 100, "large": os.urandom(200_000), "empty": b""}
    for name, body in bodies.items():
        assert wire.put(bck, name, body).status_code == 200
        assert copies(wire, bck, name) == 1
    for n in (3, 2, 4, 1, 2):
        make(wire, client, bck, n)
        props = wire.bucket_props(bck)["mirror"]
        assert (props["enabled"], props["copies"]) == (n > 1, n)
        assert wire.put(bck, "new", bodies["large"]).status_code == 200
        for name, body in {**bodies, "new": bodies["large"]}.items():
            assert copies(wire, bck, name) == n
            assert wire.get(bck, name).content == body


def test_by_properties(wire, client, bck):
    r = wire.set_props(bck, {"mirror": {"enabled": True, "copies": 2}})
    assert r.status_code == 200 and r.text
    wire.put(bck, "o", b"1")
    assert copies(wire, bck, "o") == 2
    listed = wire.list(bck, props="name,copies").json()["entries"]
    assert [(e["name"], e["copies"]) for e in listed] == [("o", 2 * targets(wire))]
    assert wire.set_props(bck, {"mirror": {"copies": 33}}).status_code == 400
    assert wire.set_props(bck, {"mirror": {"copies": 9}}).status_code == 400  # four mountpaths
    r = wire.action("PATCH", f"/v1/buckets/{bck}", "reset-bprops")
    assert r.status_code == 200
    wait_job(client, r.text)
    assert copies(wire, bck, "o") == 1


DISK_FAULT = 8192


def flip(path):
    """One bit, anywhere in the data or its footer."""
    with open(path, "r+b") as f:
        at = random.randrange(os.path.getsize(path))
        f.seek(at)
        byte = f.read(1)[0]
        f.seek(at)
        f.write(bytes([byte ^ 1 << random.randrange(8)]))


@pytest.mark.skipif("ORLOP_MEM_DOUBLE" in os.environ, reason="no record outlives the restart in this build")
def test_flipped_bits():
    """A bit is flipped in one of the two files of each object: every read is right, and a scrub leaves nothing bad."""
    with Node(3) as srv:
        wire, client = Wire(srv.url), sdk_client(srv.url)
        client.bucket("b").create()
        make(wire, client, "b", 2)
        bodies = {f"o{i}": os.urandom(random.randrange(33_000, 300_000)) for i in range(150)}
        files = {}
        for name, body in bodies.items():
            before = set(srv.base.glob("mp*/orlop/content/*/*"))
            assert wire.put("b", name, body).status_code == 200
            files[name] = sorted(set(srv.base.glob("mp*/orlop/content/*/*")) - before)
            assert len(files[name]) == 2
        assert srv.stop() == 0
        for pair in files.values():
            flip(random.choice(pair))
        srv.start()
        wire, client = Wire(srv.url), sdk_client(srv.url)
        for name, body in list(bodies.items())[::2]:
            assert wire.get("b", name).content == body
            assert wire.get("b", name, headers={"Range": "bytes=32000-32999"}).content == body[32000:33000]
        for _ in range(2):  # the second finds nothing to do
            r = wire.action("PUT", "/v1/cluster", "start", {"Kind": "scrub"})
            assert r.status_code == 200, r.text
            wait_job(client, r.text.strip('"'))
        for name, body in bodies.items():
            assert wire.get("b", name).content == body
        assert srv.stop() == 0
        out = subprocess.run([BINARY, "fsck", *map(str, srv.dirs)], capture_output=True, text=True)
        assert out.returncode == 0, out.stdout + out.stderr


def test_lost_disk():
    """A disk is pulled; its test finds that, it is taken out of service, and everything is whole again without it."""
    with Node(3) as srv:
        wire, client = Wire(srv.url), sdk_client(srv.url)
        client.bucket("b").create()
        make(wire, client, "b", 2)
        bodies = {f"o{i}": os.urandom(50_000 if i % 2 else 500) for i in range(30)}
        for name, body in bodies.items():
            assert wire.put("b", name, body).status_code == 200
        shutil.rmtree(srv.dirs[0] / "orlop" / "content")
        target = next(iter(client.cluster().get_info().tmap))
        r = wire.request("POST", "/v1/reverse/daemon/mountpaths", json={"action": "fshc-mp", "value": str(srv.dirs[0])},
                         headers={"Ais-Node-Id": target})
        assert r.status_code == 200, r.text
        state = wire.request("GET", "/v1/health?cii=true").json()
        assert int(state["flags"]) & DISK_FAULT
        assert sorted(wire.names("b")) == sorted(bodies)
        for name, body in bodies.items():
            assert wire.get("b", name).content == body
        assert wire.get("b", "never-was").status_code == 404
        until("two copies of each", lambda: all(copies(wire, "b", name) == 2 for name in bodies))
        assert srv.stop() == 0
