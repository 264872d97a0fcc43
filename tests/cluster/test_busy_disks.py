"""A busy disk is not a broken disk: three nodes with two model hard disks each. It requires root."""

import base64
import contextlib
import hashlib
import itertools
import os
import pathlib
import socket
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import loopfs
from lib.cluster import Member
from lib.hard_disk import HardDisk
from lib.node import scratch_until_exit
from lib.orlop import BINARY, Cluster, until
from lib.wire import DISCONNECTED

MIB = 1 << 20
SHARD, READERS, OLD = 34 * MIB, 2, 400  # readers of each node


class Readers:
    """Clients that stream shards from some nodes."""

    def __init__(self, members):
        self.ending, self.completed, self.failures = threading.Event(), 0, []
        self.threads = [threading.Thread(target=self.read, args=x) for x in itertools.product(members, range(READERS))]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ending.set()
        for thread in self.threads:
            thread.join()

    def read(self, member, n):
        scratch = bytearray(4 * MIB)
        while not self.ending.wait(1):
            got = 0
            with contextlib.suppress(OSError), socket.create_connection((member.host, member.port), 120) as s:
                s.sendall(b"GET /s3/data/shard%d HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n" % n)
                while not self.ending.is_set() and (more := s.recv_into(scratch, 0, socket.MSG_TRUNC)):
                    got += more
            if self.ending.is_set():
                return
            if got > SHARD:
                self.completed += 1
            else:
                self.failures.append((member.name, n, got))

    def go_on(self):
        goal = self.completed + 3
        until("further shards", lambda: self.completed >= goal, 300)


def orlop(member, *words):
    subprocess.run([pathlib.Path(BINARY).with_name("orlop"), "--endpoint", f"http://{member.host}:{member.port}", *words],
                   check=True, timeout=600)


@contextlib.contextmanager
def step(title, disks):
    began, before = time.monotonic(), [(d.busy_s, d.bytes_moved) for d in disks]
    yield
    took = time.monotonic() - began
    print(f"{title}: {took:.0f} s; disks:", ", ".join(f"{(d.busy_s - busy) / took:.0%} {(d.bytes_moved - moved) / took / 1e6:.0f} MB/s"
                                                    for d, (busy, moved) in zip(disks, before, strict=True)), flush=True)


def fill(c):
    def put(name):
        with c.wire(timeout=120) as w:
            w.expect(w.put(*name, bytes(40_000)))

    with c.wire(timeout=120) as w, ThreadPoolExecutor(12) as pool:
        for bucket in "data", "old", "checked":
            w.expect(w.create_bucket(bucket))
        list(pool.map(put, [("data", f"old{n}") for n in range(OLD)] + [("old", f"o{n}") for n in range(30)]))
        shard = os.urandom(MIB) * (SHARD // MIB)
        w.expect(w.put("checked", "shard", shard[:8 * MIB]))
        for n in range(READERS):
            w.expect(w.put("data", f"shard{n}", shard))


def writes(member):
    with contextlib.suppress(*DISCONNECTED), member.wire(60) as w:
        return w.request("PUT", "/s3/data/new", b"x")[0] == 200


def test_readers_are_served_through_deletes_a_scrub_and_a_failover():
    if reason := loopfs.why_not("xfs"):
        pytest.skip(reason)
    base, c, disks = scratch_until_exit("orlop-busy-"), Cluster(proxies=0, targets=0, both=3), []
    with contextlib.ExitStack() as stack:
        for m in c.members:
            disks += [HardDisk(base / f"{m.name}-{i}", stack) for i in range(2)]
            m.dirs = [d.path / "disk" for d in disks[-2:]]
            m.args = lambda *more, m=m: [str(m.dirs[0]) if a == str(m.dir / "state") else a for a in Member.args(m, *more)]
        for disk in disks:
            disk.scatter_inodes()
        stack.enter_context(c).rebalanced()
        fill(c)
        with ThreadPoolExecutor(3) as pool:
            list(pool.map(Member.stop, c.members))
            for disk in disks:
                disk.remount()
            list(pool.map(Member.start, c.members))
        c.settle().rebalanced()
        for disk in disks:
            stack.enter_context(disk.saturated())
        readers = stack.enter_context(Readers(c.members))

        with step("a bulk delete and a bucket's removal", disks), c.wire(timeout=600) as w:
            body = ("<Delete>" + "".join(f"<Object><Key>old{n}</Key></Object>" for n in range(OLD)) + "</Delete>").encode()
            digest = base64.b64encode(hashlib.md5(body).digest()).decode()
            assert b"<Error>" not in w.expect(w.request("POST", "/s3/data?delete", body, {"Content-MD5": digest}))[2]
            w.expect(w.destroy_bucket("old"))
            time.sleep(30)  # longer than a disk may hang
        with step("a scrub", disks):
            orlop(c.members[0], "job", "start", "scrub", "ais://checked", "--wait")
        readers.go_on()
        assert not readers.failures

        c.primary().kill()
        with step("the failover", disks):
            until("a write", lambda: writes(c.up()[0]), 300)
        readers.go_on()
        for m in c.members:
            assert "has not responded" not in m.log() and "leaves service" not in m.log()
