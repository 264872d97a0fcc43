"""The shared fixtures of pytest functions. tests/lib/pytest loads them.

    def test_a_colleague_reads_it(user, colleague, bucket):
        user.orlop("put", "-", f"ais://{bucket}/a", stdin="one")
        assert colleague.s3().get_object(Bucket=bucket, Key="a")["Body"].read() == b"one"

`cluster` is the tutorial's: three nodes with their own addresses and two disks each, three copies, TLS and tokens.
The tests of one file share it.
A test that asks for `gateway` reaches it as a GPU host does, with `at=gateway`.
A test that stops nodes or changes the configuration gets a cluster of its own with the marker
`@pytest.mark.own_cluster`, which takes the arguments of lib.cluster.Cluster, such as `both=6`."""

import functools
import os

import pytest

from lib.accounts import Account, admin_of, numbers, recommended_cluster
from lib.cluster import Cluster

__all__ = ["Account"]


@pytest.fixture(scope="module")
def shared_cluster():
    with recommended_cluster(faults=False) as started:
        yield started


@pytest.fixture
def cluster(request):
    if marker := request.node.get_closest_marker("own_cluster"):
        with recommended_cluster(**marker.kwargs) as started:
            yield started
    else:
        yield request.getfixturevalue("shared_cluster")


@pytest.fixture
def add_gateway(cluster):
    """Adds a gateway that is not started yet. It ends with the test, and leaves its ports to the next."""
    yield lambda trusted=False: cluster.add_gateway(trusted)
    while cluster.gateways:
        g = cluster.gateways.pop()
        assert not g.alive() or g.stop() == 0, g.log()
        if g.dir.exists():
            g.wipe()


@pytest.fixture
def gateway(add_gateway):
    """A running gateway without secrets, with a cache."""
    return add_gateway().start()


@pytest.fixture
def admin(cluster):
    return admin_of(cluster)


@pytest.fixture
def bucket(admin):
    """The name of a new bucket."""
    name = f"bucket{next(numbers)}"
    admin.orlop("bucket", "create", f"ais://{name}")
    return name


@functools.cache
def _same_user(admin, fixture):
    return admin.add_user("--bucket=none=rw")


@pytest.fixture
def user(request, admin, bucket):
    """An ordinary user, who may read and write `bucket`."""
    if not request.node.get_closest_marker("same_user"):
        return admin.add_user(f"--bucket={bucket}=rw")
    account = _same_user(admin, "user")
    admin.orlop("role", "set", account.name, f"--bucket={bucket}=rw")
    return account


@pytest.fixture
def colleague(admin, bucket):
    """A second user with the same rights."""
    return admin.add_user(f"--bucket={bucket}=rw")


@pytest.fixture
def folder_user(request, admin, bucket):
    """An ordinary user, who may read and write one folder of `bucket`, and has no right on the rest."""
    if not request.node.get_closest_marker("same_user"):
        return admin.add_folder_user(bucket, "team/")
    admin.give_folder(account := _same_user(admin, "folder_user"), bucket)
    return account


@pytest.fixture
def folder_colleague(admin, bucket):
    """A second such user, with another folder."""
    return admin.add_folder_user(bucket, "other-team/")


@pytest.fixture
def seed():
    return int(os.environ.get("SEED", "1"))


def pytest_configure(config):
    config.addinivalue_line("markers", "own_cluster(**options): the test gets a cluster of its own")
    config.addinivalue_line("markers", "same_user: the test shares the accounts of user and folder_user with others, and does not change them")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    """A failed test shows the daemons' last lines."""
    try:
        return (yield)
    except Exception:
        if isinstance(item.funcargs.get("cluster"), Cluster):
            item.funcargs["cluster"].tell()
        raise
