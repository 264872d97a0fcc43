"""Paused downloads leave descriptors for writes, and a lack of descriptors is no damage."""

import contextlib
import http.client
import os
import random
import resource
import socket

import pytest

from lib.cluster import Cluster
from lib.orlop import until
from load.common import raise_nofile

FILES, READERS = 1024, 150  # A cluster port then accepts 73 connections.
DATA = random.Random(1).randbytes(1 << 20)


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    raise_nofile(4096)
    c = Cluster(0, 0, 3, faults=False)
    limited = tmp_path_factory.mktemp("bin") / "orlopd"
    limited.write_text(f'#!/bin/sh\nexec prlimit --nofile={FILES} "{c.members[0].binary}" "$@"\n')
    limited.chmod(0o755)
    for member in c.members:
        member.binary = limited
    with c, c.rebalanced().wire(timeout=60) as w:
        for bucket, props in {"copies": {}, "slices": {"redundancy": "2+1"}, "single": {"redundancy": "1"}}.items():
            w.expect(w.create_bucket(bucket, props | {"durability": "fast"}))
        yield c


def put_objects(c, bucket, count, size):
    """Returns the paths of the objects. Each reader gets its own object, because a node caches what it reads repeatedly."""
    with c.wire(timeout=60) as w:
        for i in range(count):
            w.expect(w.put(bucket, f"{size}-{i}", DATA[:size]))
    return [f"/s3/{bucket}/{size}-{i}" for i in range(count)]


def paused_download(stack, member, path, offset=0):
    """The response, of which only the head has been read."""
    s = stack.enter_context(socket.socket())
    s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    s.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)  # The node's send buffer stays small too.
    s.settimeout(60)
    s.connect((member.host, member.port))
    s.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\nRange: bytes={offset}-\r\n\r\n".encode())
    response = stack.enter_context(http.client.HTTPResponse(s))
    response.begin()
    return response


def write_everywhere(c):
    for member in c.members:
        with member.wire(25) as w:  # A full cluster port closes its paused connections after 30 seconds.
            for bucket in "copies", "slices":
                for i in range(4):
                    path = f"/s3/{bucket}/{member.name}-{i}"
                    w.expect(w.request("PUT", path, DATA[i : i + 100_000]))
                    assert w.expect(w.request("GET", path))[2] == DATA[i : i + 100_000]


def assert_no_damage(c):
    for member in c.members:
        assert "damaged" not in member.log()
        with member.wire() as w:
            metrics = w.expect(w.request("GET", "/metrics"))[2].decode().splitlines()
        assert [line[-2:] for line in metrics if line.startswith("orlop_mountpath_active{")] == [" 1", " 1"]


def test_paused_readers_of_slices_stop_no_write(three):
    with contextlib.ExitStack() as stack:
        paths = put_objects(three, "slices", READERS, len(DATA))
        readers = [paused_download(stack, three.members[0], path) for path in paths]
        assert {r.status for r in readers} == {206}
        assert any('the limit "downloads" was reached' in m.log() for m in three.members)
        write_everywhere(three)
        assert readers[0].read() == DATA
        assert readers[-1].read() == DATA
    assert_no_damage(three)


def test_paused_readers_through_other_nodes_stop_no_write(three):
    with contextlib.ExitStack() as stack:
        w = stack.enter_context(three.wire(timeout=60))
        w.expect(w.request("PUT", "/s3/single/large", DATA * 100))
        readers = [paused_download(stack, member, "/s3/single/large", i << 20) for i in range(60) for member in three.members]
        assert {r.status for r in readers} == {206, 503}
        write_everywhere(three)


def test_paused_readers_of_local_files_stop_no_write(three):
    with contextlib.ExitStack() as stack:
        paths = put_objects(three, "copies", 480, 400_000)
        statuses = (paused_download(stack, three.members[0], path).status for path in paths)
        assert next(status for status in statuses if status != 206) == 503
        write_everywhere(three)
    assert_no_damage(three)


def test_a_slice_that_cannot_be_opened_is_not_damaged(three):
    with contextlib.ExitStack() as stack:
        w = stack.enter_context(three.members[0].wire(60))
        until("the end of earlier downloads", lambda: all(len(os.listdir(f"/proc/{m.pid}/fd")) < FILES // 2 for m in three.members))
        names = put_objects(three, "slices", 12, 600_000)
        for member in three.members[1:]:
            resource.prlimit(member.pid, resource.RLIMIT_NOFILE, (3, FILES))
        try:
            statuses = {w.request("GET", name)[0] for name in names}
        finally:
            for member in three.members[1:]:
                resource.prlimit(member.pid, resource.RLIMIT_NOFILE, (FILES, FILES))
        assert statuses == {503}
        for name in names:
            assert w.expect(w.request("GET", name))[2] == DATA[:600_000]
    assert_no_damage(three)
