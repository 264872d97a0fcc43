"""The shared fixtures of pytest functions. tests/lib/pytest loads them.

    def test_a_colleague_reads_it(user, colleague, bucket):
        user.orlop("put", "-", f"ais://{bucket}/a", stdin="one")
        assert colleague.s3().get_object(Bucket=bucket, Key="a")["Body"].read() == b"one"

`cluster` is the tutorial's: three nodes with their own addresses and two disks each, three copies, TLS and tokens.
The tests of one file share it.
A test that asks for `gateway` reaches it as a GPU host does, with `at=gateway`.
A test that stops nodes or changes the configuration gets a cluster of its own with the marker
`@pytest.mark.own_cluster`, which takes the arguments of lib.cluster.Cluster, such as `both=6`."""

import contextlib
import functools
import itertools
import json
import os
import pathlib
import re
import subprocess

import pytest

from lib.cluster import Cluster
from lib.node import BINARY, PATIENCE
from lib.wire import Follower

_numbers = itertools.count(1)


class Account:
    """One user's clients. `at` is a member or a gateway, by default the first running node."""

    folder = ""  # the part of the bucket that the user may use, with its final slash

    def __init__(self, cluster, name, token, admin=None):
        self.cluster, self.name, self.token, self._admin = cluster, name, token, admin or self
        self.ca_file = str(cluster.root / "cert.pem")

    def _member(self, at):
        return at or next(m for m in self.cluster.proxies if m.alive())

    def env(self, at=None):
        """The environment in which the orlop command and the Python package act as this user."""
        return {**os.environ, "ORLOP_ENDPOINT": self._member(at).node.url, "ORLOP_TOKEN": self.token,
                "ORLOP_CA_FILE": self.ca_file, "PATH": f"{pathlib.Path(BINARY).parent}:{os.environ['PATH']}"}

    def orlop(self, *words, stdin="", status=0, at=None):
        """Runs the orlop command, and returns the finished process. `status=None` accepts any exit status."""
        done = subprocess.run(["orlop", *map(str, words)], input=stdin, env=self.env(at), capture_output=True,
                              text=isinstance(stdin, str), timeout=5 * PATIENCE)
        assert status in (None, done.returncode), f"{words} exited with {done.returncode}: {done.stdout[-1000:]} {done.stderr}"
        return done

    def json(self, *words, **options):
        """The parsed output of an orlop command with --json."""
        return json.loads(self.orlop("--json", *words, **options).stdout)

    def wire(self, at=None, timeout=PATIENCE):
        """A client of the native API."""
        member = self._member(at)
        return Follower(member.port, timeout, member.host, self.cluster.access._replace(token=self.token))

    @functools.cached_property
    def s3_key(self):
        """The access key and its secret."""
        if self._admin is self:
            self.orlop("user", "add", self.name, "--admin", "--password-file=-", stdin=os.urandom(12).hex())
        printed = self._admin.orlop("s3", "key", "add", self.name).stdout
        return tuple(re.search(rf"^{part} key\S*\s+(\S+)", printed, re.M)[1] for part in ("access", "secret"))

    def s3(self, at=None):
        """A boto3 client that repeats no request."""
        import boto3  # The import is slow, and many tests do not need it.
        from botocore.config import Config

        config = Config(retries={"total_max_attempts": 1}, s3={"addressing_style": "path"}, signature_version="s3v4")
        return boto3.client("s3", endpoint_url=f"{self._member(at).node.url}/s3", region_name="us-east-1", verify=self.ca_file,
                            aws_access_key_id=self.s3_key[0], aws_secret_access_key=self.s3_key[1], config=config)

    def add_user(self, *rights):
        """Creates a user and a role of the same name. `rights` are options of `orlop role add`."""
        name, password = f"user{next(_numbers)}", os.urandom(12).hex()
        self.orlop("role", "add", name, *rights)
        self.orlop("user", "add", name, "--role", name, "--password-file=-", stdin=password)
        token = self.orlop("login", name, "--password-file=-", stdin=password).stdout.strip()
        return Account(self.cluster, name, token, self)

    def add_folder_user(self, bucket, folder):
        """Creates a user who may read and write only this folder."""
        account = self.add_user(f"--prefix={bucket}/{folder}=rw")
        account.folder = folder
        return account


@contextlib.contextmanager
def _started(**options):
    with Cluster(**{"both": 3, "proxies": 0, "targets": 0, "mountpaths": 2, "secure": True, **options}) as started:
        yield started.rebalanced()


@functools.cache
def _admin_of(cluster):
    return Account(cluster, "admin", cluster.access.token)


@pytest.fixture(scope="module")
def shared_cluster():
    with _started(faults=False) as started:
        yield started


@pytest.fixture
def cluster(request):
    if marker := request.node.get_closest_marker("own_cluster"):
        with _started(**marker.kwargs) as started:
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
    return _admin_of(cluster)


@pytest.fixture
def bucket(admin):
    """The name of a new bucket."""
    name = f"bucket{next(_numbers)}"
    admin.orlop("bucket", "create", f"ais://{name}")
    return name


@pytest.fixture
def user(admin, bucket):
    """An ordinary user, who may read and write `bucket`."""
    return admin.add_user(f"--bucket={bucket}=rw")


@pytest.fixture
def colleague(admin, bucket):
    """A second user with the same rights."""
    return admin.add_user(f"--bucket={bucket}=rw")


@pytest.fixture
def folder_user(admin, bucket):
    """An ordinary user, who may read and write one folder of `bucket`, and has no right on the rest."""
    return admin.add_folder_user(bucket, "team/")


@pytest.fixture
def folder_colleague(admin, bucket):
    """A second such user, with another folder."""
    return admin.add_folder_user(bucket, "other-team/")


@pytest.fixture
def seed():
    return int(os.environ.get("SEED", "1"))


def pytest_configure(config):
    config.addinivalue_line("markers", "own_cluster(**options): the test gets a cluster of its own")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    """A failed test shows the daemons' last lines."""
    try:
        return (yield)
    except Exception:
        if isinstance(item.funcargs.get("cluster"), Cluster):
            item.funcargs["cluster"].tell()
        raise
