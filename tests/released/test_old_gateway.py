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

        # One of the nodes is the one that the gateway polls. While that node is slow, the gateway turns to the next.
        for slow in c.members * 2:
            c.rebalanced()
            until("the gateway to be named", lambda: "the gateway that connects from" in finish().stderr)
            slow.pause()
            attempt = pool.submit(finish)
            time.sleep(1.2)
            slow.go_on()
            assert attempt.result().returncode != 0, "the upgrade was finished beside the gateway"
        assert gateway.stop() == 0
        until("the end of the upgrade", lambda: finish().returncode == 0)
