"""A child of fork() inherits no lock that one of liborlop's threads held."""

import os
import pathlib
import subprocess
import sys

from lib.cluster import Cluster


def test_no_child_hangs():
    with Cluster(both=1, proxies=0, targets=0, secure=True, faults=False) as cluster:
        env = {
            **os.environ,
            "ORLOP_ENDPOINT": f"https://localhost:{cluster.members[0].port}",
            "ORLOP_RELAY": "1",  # so that every connection resolves that name
            "ORLOP_TOKEN": cluster.access.token,
            "ORLOP_CA_FILE": str(cluster.root / "cert.pem"),
        }
        subprocess.run([sys.executable, pathlib.Path(__file__).with_name("forking.py"), "2000"], env=env, check=True)
