"""Beside nodes of 0.7.0, no command of this release deletes what an archive has."""

import json

from archive import EXPIRE_ALL
from lib.orlop import Cluster, until
from lib.releases import PREVIOUS, released
from sites import orlop, state

NAMES = ["step-1", "step-2"]


def test_the_copies_of_expired_objects_outlast_a_rollback(cloud):
    def roll_back(member):
        assert member.stop() == 0
        member.binary = released(PREVIOUS)
        member.start()
        c.rebalanced()

    def expire():
        orlop(port, "job", "start", "lifecycle", "--wait", code=None)
        return not orlop(port, "find", "ais://mixed", code=None).count("step-")

    start = "replication", "set", "mixed", "s3://mixed"
    with Cluster(1, 1, mountpaths=1, args=["--feature-level", "13"]) as c:
        port = c.rebalanced().proxies[0].port
        with c.wire() as w:
            w.expect(w.create_bucket("mixed"))
            for name in NAMES:
                w.expect(w.put("mixed", name, b"weights"))
        orlop(port, *start)
        orlop(port, "replication", "wait", "mixed")
        orlop(port, "bucket", "settings", "set", "ais://mixed", "lifecycle", json.dumps(EXPIRE_ALL))
        until("the expiry", expire, every=0.5)
        orlop(port, "replication", "wait", "mixed")

        roll_back(c.targets[0])
        orlop(port, *start, "--prefix=step-")
        until("the old target's comparison", lambda: "no record of deleting" in str(state(port, "mixed")), every=0.5)
        assert "finished upgrade" in orlop(port, "replication", "resync", "mixed", "--allow-loss", code=1)

        roll_back(c.proxies[0])
        assert "the primary runs 0.7.0" in orlop(port, *start, "--bandwidth=1MiB", code=1)
        assert [rule["prefix"] for rule in state(port, "mixed")["rules"]] == ["step-"]
        assert sorted(cloud.names("mixed")) == NAMES
