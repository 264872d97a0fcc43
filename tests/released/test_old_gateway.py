"""An upgrade is not finished while a trusted gateway of the previous release runs."""

import concurrent.futures
import subprocess
import time

from lib.node import BINARY, until
from lib.orlop import Cluster
from lib.releases import AT_PREVIOUS_LEVEL, PREVIOUS, released


def test_a_gateway_that_turns_to_another_node_is_found():
    with Cluster(0, 0, both=3, mountpaths=1, args=AT_PREVIOUS_LEVEL) as c, concurrent.futures.ThreadPoolExecutor() as pool:
        gateway = c.add_gateway()
        c.args, gateway.binary = [], released(PREVIOUS)
        for member in c.members:
            member.stop()
            member.start()
        gateway.start()

        def finish():
            return subprocess.run([BINARY.removesuffix("d"), "--endpoint", c.members[0].node.url, "cluster", "upgrade", "finish"],
                                  capture_output=True, text=True, check=False)

        def connections_to(member):
            lines = subprocess.check_output(["ss", "-Htnp", "state", "established", "dst", f"{member.host}:{member.cluster_port}"], text=True)
            return {line.split()[2] for line in lines.splitlines() if f"pid={gateway.pid}," in line}

        turns = 0
        # One of the nodes is the one that the gateway polls. While that node is slow, the gateway turns to the next.
        for slow in c.members * 2:
            c.rebalanced()
            until("the gateway to be named", lambda: "the gateway that connects from" in finish().stderr)
            before = connections_to(slow)
            slow.pause()
            attempt = pool.submit(finish)
            time.sleep(1.2)
            slow.go_on()
            turns += bool(before - connections_to(slow))  # A poll that times out closes its connection.
            assert attempt.result().returncode != 0, "the upgrade was finished beside the gateway"
        assert turns > 0, "the gateway never turned to another node"
        assert gateway.stop() == 0
        until("the end of the upgrade", lambda: finish().returncode == 0)
