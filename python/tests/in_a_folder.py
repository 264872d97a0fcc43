"""Fixtures for a user with one folder, on three nodes with their own addresses, TLS and tokens. A file opts in:

    bucket, filled = in_a_folder.bucket, in_a_folder.filled

Its tests then get the user's endpoint and token by the environment. `node` remains the standalone node.
"""

import itertools

import pytest

import orlop
from lib.accounts import admin_of

_numbers = itertools.count()


class Folder:
    """The folder team/ of a bucket, with the calls on single objects. Other calls take `whole`, and full names."""

    def __init__(self, whole):
        self.whole, self.uri, self._options = whole, f"{whole.uri}/team", whole._options

    def __getattr__(self, call):
        if call not in ("put", "get", "readinto", "info", "delete"):
            raise AttributeError(call)
        return lambda name, *args, **options: getattr(self.whole, call)(f"team/{name}", *args, **options)

    def __contains__(self, name):
        return f"team/{name}" in self.whole

    def copy(self, name, to):
        self.whole.copy(f"team/{name}", f"team/{to}")

    def rename(self, name, to):
        self.whole.rename(f"team/{name}", f"team/{to}")

    def names(self):
        return [name.removeprefix("team/") for name in self.whole.names("team/")]


class Site:
    """The cluster and its one ordinary user. wire() acts as an administrator."""

    def __init__(self, cluster):
        self.admin, self.members = admin_of(cluster), cluster.members
        self.user, self.wire, self.url = self.admin.add_folder_user("none", "team/"), self.admin.wire, cluster.members[0].node.url
        self.buckets = set()

    def options(self, account):
        return {"endpoint": self.url, "token": account.token, "ca_file": account.ca_file}

    def allow(self, *names):
        """Gives the user the folder team/ of these buckets too, whether they exist or not."""
        self.buckets.update(names)
        self.admin.give_folder(self.user, *self.buckets)

    def folder(self, name, **properties):
        """The user's folder in a new bucket."""
        orlop.Bucket(f"ais://{name}", **self.options(self.admin)).create(**properties)
        self.allow(name)
        return Folder(orlop.Bucket(f"ais://{name}", **self.options(self.user)))

    def destroy(self, folder):
        orlop.Bucket(folder.whole.uri, **self.options(self.admin)).destroy()
        self.buckets.remove(folder.whole.uri.removeprefix("ais://"))


@pytest.fixture
def bucket(site):
    """A Folder in a new bucket."""
    folder = site.folder(f"b{next(_numbers)}")
    yield folder
    site.destroy(folder)


@pytest.fixture
def filled(site, filled_folder):
    """A Bucket, with 500 objects from team/s0000 on."""
    return filled_folder


@pytest.fixture
def bare_bucket(node):
    """For a test that stops the node or relays its requests, or that mostly computes."""
    whole = orlop.Bucket(f"ais://bare{next(_numbers)}", endpoint=node.url).create()
    yield whole
    whole.destroy()
