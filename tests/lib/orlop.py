"""Starts nodes and clusters for tests, on loopback. Python's standard library only.

    with Node() as n:                           # a store of its own, that goes at the end
        wire = n.wire()
        wire.expect(wire.create_bucket("b"))

    with Cluster(proxies=3, targets=3) as c:
        wire = c.wire()                         # any proxy; or c.wire(member)
        c.targets[0].kill()
        c.wait_map(lambda m: len(m["tmap"]) == 2)

A script in a folder of tests/ reaches this module after

    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
    from lib.orlop import Cluster, Node, until

In the environment, ORLOPD names another daemon than build/release/orlopd, ORLOPD_ARGS has more
options for it, and PATIENCE is the number of seconds after which something counts as hung.
No daemon outlives the test that started it.
"""

from lib.cluster import Cluster, Member
from lib.node import (
    BINARY,
    PATIENCE,
    ROOT,
    Node,
    StartFailed,
    free_port,
    make_cert,
    need_binary,
    scratch,
    scratch_until_exit,
    skip,
    until,
)
from lib.wire import Follower, Reply, Wire, host_of

__all__ = [
    "BINARY", "PATIENCE", "ROOT", "Cluster", "Follower", "Member", "Node", "Reply", "StartFailed",
    "Wire", "free_port", "host_of", "make_cert", "need_binary", "scratch", "scratch_until_exit",
    "skip", "until",
]
