"""Each kind of file operation fails in the state directories of three voters, with kills and restarts.

No acknowledged change is lost, all hashes agree, and the cluster returns with its disks, at the latest after a restart."""

import concurrent.futures
import errno
import math
import random
import re
import time

import pytest

from control_tools import leader, raft_dir
from lib.node import StartFailed, until
from state_tools import Voters, fall_behind, logs_set_aside

WRITES = ["create", "allocate", "write", "sync", "truncate", "rename", "unlink"]
READS = ["open", "list", "read"]


def restart_despite_faults(members):
    """A node may refuse to start, but must not crash."""
    def restart(m):
        m.kill()
        try:
            m.start()
        except StartFailed as e:
            assert e.status == 1, e.log

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        list(pool.map(restart, members))


def recover(c):
    c.repair()
    c.kill_all()
    c.start_all()
    c.change()
    for m in c.members:  # a log is replaced only if there is a primary within 15 s of the start
        if "no primary can replace" in m.log() or "does not vote until it is restarted" in m.log():
            m.kill()
            m.start()
    c.check()


@pytest.mark.parametrize("times", ["once", "always"])
@pytest.mark.parametrize("kind", WRITES + READS)
def test_an_operation_fails(tmp_path, monkeypatch, seed, kind, times):
    rng = random.Random(f"{seed} {kind} {times}")
    error = rng.choice([errno.EIO, errno.ENOSPC]) if kind in WRITES else errno.EIO
    with Voters(tmp_path, monkeypatch, rng.choice(["both", "proxies"])) as c:
        # To replace an entry, libraft uses every kind of operation.
        m = c.strand_entry()
        c.fail(m, kind, "raft*", error, times)
        m.go_on()
        until("the fault to reach libraft", lambda: re.search(f"injected: {kind} raft", m.log()))
        c.change([x for x in c.members if x is not m])
        if rng.random() < 0.5:
            restart_despite_faults([m])
        recover(c)

        # Now any file can fail, at any number of voters.
        for m in rng.sample(c.members, rng.randint(1, 3)):
            c.fail(m, kind, "*", error, times)
        for _ in range(2):
            for m in c.up():
                c.try_change(m, timeout=1)
            restart_despite_faults(rng.sample(c.members, rng.randint(1, 3)))
        recover(c)


def test_a_voter_without_a_segment_is_reported_and_follows_the_primary(tmp_path, monkeypatch):
    with Voters(tmp_path, monkeypatch, "proxies") as c:
        m = c.followers()[0]
        m.kill()
        c.fail(m, "allocate", "raft/open-*")
        m.start()
        c.change([leader(c)])
        until("health to report it", lambda: c.problems("cannot create a segment"))
        with m.wire() as w:
            assert c.last.encode() in w.expect(w.request("GET", "/s3/"))[2]
        c.repair()
        until("a healthy cluster", lambda: not c.problems())
        c.check()


def test_failed_snapshots_are_reported_and_retried(tmp_path, monkeypatch):
    with Voters(tmp_path, monkeypatch, "proxies") as c:
        unwritten, unnamed = c.followers()
        c.fail(unwritten, "create", "raft/")  # a file without a name
        c.fail(unnamed, "rename", "raft/snapshot-*")
        began = time.monotonic()
        for _ in range(1030):
            c.change()
        until("health to report both", lambda: len(c.problems("cannot write a Raft snapshot")) == 2)
        attempts = unnamed.log().count("injected: rename raft/snapshot-")  # each leaks a descriptor
        assert 1 <= attempts <= 1 + math.log2(1 + time.monotonic() - began)
        c.repair()
        until("a healthy cluster", lambda: not c.problems())
        assert all(list(raft_dir(m).glob("snapshot-*")) for m in (unwritten, unnamed))
        recover(c)


def test_a_first_mountpath_that_was_full_stays_the_state_directory(tmp_path, monkeypatch):
    c = Voters(tmp_path, monkeypatch)
    for m in c.members:  # without --state
        m.dirs.insert(0, m.dir / "state")
        m.args = lambda *more, m=m: ["--cluster-listen", f"{m.host}:{m.cluster_port}", *more]
    with c:
        fall_behind(c, c.members)
        c.kill_all()
        recover(c)
        assert not any(map(logs_set_aside, c.members))
