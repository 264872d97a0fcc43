"""Health warns of a node whose certificate does not name one of its addresses."""

import pytest

from lib.node import until


@pytest.mark.own_cluster(both=2, mountpaths=1)
def test_a_change_of_address(cluster, admin):
    def warnings():
        report = admin.json("health", status=None)
        assert not any("certificate" in problem for problem in report["problems"])
        return [warning for warning in report["warnings"] if "certificate" in warning]

    def restart(*hosts):
        moved.stop()
        moved.start("--public-url", ",".join(f"https://{host}:{moved.port}" for host in hosts))

    moved = cluster.members[1]
    assert warnings() == []
    restart("127.0.0.102")
    (warning,) = until("the warning", warnings)
    (row,) = (node for node in admin.json("health", status=None)["nodes"] if "certificate_lacks" in node)
    assert row["certificate_lacks"] == "127.0.0.102" and f"node {row['id']} does not name its address 127.0.0.102" in warning
    findings = admin.orlop("doctor", status=None).stdout
    assert "lacks 127.0.0.102" in findings and "does not name" not in findings

    restart(moved.host, "127.0.0.103")
    until("the warning about the second address", lambda: any("127.0.0.103" in warning for warning in warnings()))

    restart(moved.host)
    cluster.settle()
    assert warnings() == []
