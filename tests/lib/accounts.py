"""The cluster that the manual recommends, and its users. Scripts use this module, and so do the fixtures of pytest.

    with recommended_cluster(faults=False) as cluster:
        admin = admin_of(cluster)
        admin.orlop("bucket", "create", "ais://data")
        admin.add_folder_user("data", "team/").orlop("ls", "ais://data/team/")
"""

import contextlib
import functools
import itertools
import json
import os
import pathlib
import re
import subprocess

from lib.cluster import Cluster
from lib.node import BINARY, PATIENCE
from lib.wire import Follower

numbers = itertools.count(1)  # for the names of users and buckets


class FolderWire(Follower):
    """The calls on objects, and names(), take and return the names below a folder."""

    folder = ""

    def path(self, bucket, name):
        return super().path(bucket, self.folder + name)

    def rename(self, bucket, name, new):
        return super().rename(bucket, name, self.folder + new)

    def names(self, bucket, size=1000, prefix=""):
        return [name.removeprefix(self.folder) for name in super().names(bucket, size, self.folder + prefix)]


class Account:
    """One user's clients. `at` is a member or a gateway, by default the first running node."""

    folder = ""  # the part of the bucket that the user may use, with its final slash

    def __init__(self, cluster, name, token, admin=None, password=None):
        self.cluster, self.name, self.token, self._admin = cluster, name, token, admin or self
        self.password = password
        self.ca_file = str(cluster.root / "cert.pem")

    def _member(self, at):
        return at or next(m for m in self.cluster.proxies if m.alive())

    def variables(self, at=None):
        """The variables by which the orlop command, the mount and the Python package act as this user."""
        return {"ORLOP_ENDPOINT": self._member(at).node.url, "ORLOP_TOKEN": self.token, "ORLOP_CA_FILE": self.ca_file}

    def env(self, at=None):
        """A whole environment with those variables."""
        return {**os.environ, **self.variables(at), "PATH": f"{pathlib.Path(BINARY).parent}:{os.environ['PATH']}"}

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

    def folder_wire(self, at=None, timeout=PATIENCE):
        """A client of the native API, whose names are relative to the user's folder."""
        member = self._member(at)
        wire = FolderWire(member.port, timeout, member.host, self.cluster.access._replace(token=self.token))
        wire.folder = self.folder
        return wire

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
        name, password = f"user{next(numbers)}", os.urandom(12).hex()
        self.orlop("role", "add", name, *rights)
        self.orlop("user", "add", name, "--role", name, "--password-file=-", stdin=password)
        token = self.orlop("login", name, "--password-file=-", stdin=password).stdout.strip()
        return Account(self.cluster, name, token, self, password)

    def add_folder_user(self, bucket, folder):
        """Creates a user who may read and write only this folder."""
        account = self.add_user(f"--prefix={bucket}/{folder}=rw")
        account.folder = folder
        return account

    def give_folder(self, account, *buckets):
        """Replaces a user's rights with the folder team/ of these buckets."""
        account.folder = "team/"
        self.orlop("role", "set", account.name, *(f"--prefix={bucket}/{account.folder}=rw" for bucket in buckets))


@contextlib.contextmanager
def recommended_cluster(**options):
    """Three nodes with their own addresses and two disks each, three copies, TLS and tokens. The options are those of Cluster."""
    with Cluster(**{"both": 3, "proxies": 0, "targets": 0, "mountpaths": 2, "secure": True, **options}) as started:
        yield started.rebalanced()


@functools.cache
def admin_of(cluster):
    return Account(cluster, "admin", cluster.access.token)
