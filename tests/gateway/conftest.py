"""The tutorial's cluster with master keys, and gateways in front of it."""

import os

import pytest

from lib.cluster import Cluster
from wiring import Tap


@pytest.fixture(scope="session")
def master_keys(tmp_path_factory):
    keys = tmp_path_factory.mktemp("keys") / "master"
    keys.touch(0o600)
    keys.write_text(os.urandom(32).hex())
    return keys


@pytest.fixture(scope="session")
def shared_cluster(master_keys):
    with Cluster(both=3, proxies=0, targets=0, secure=True, args=["--s3-seal-keys", master_keys], faults=False) as started:
        yield started.rebalanced()


@pytest.fixture(params=[False, True], ids=["without_secrets", "trusted"])
def either(request, add_gateway):
    """A gateway of each kind, not started yet."""
    return add_gateway(request.param)


@pytest.fixture
def tap(gateway):
    return Tap(gateway)
