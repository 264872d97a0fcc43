"""AIStore's clients do not get an attached cluster's buckets in the list of ais://, and Orlop's clients still do."""

import itertools
import json
import subprocess
from urllib.parse import quote

import pytest

from lib.node import BINARY
from lib.orlop import Cluster

LOCAL = ["near", "#team/near"]
USED = ["@far/used", "@far#team/used"]  # buckets that the near cluster has in its metadata
ATTACHED = ["@far/unused", "@far/used", "@far#team/unused", "@far#team/used"]


class Clusters:
    def __init__(self, near, far):
        self.url, self.near, self.far = near.members[0].node.url, near.wire(), far.wire()
        self.far_id = json.loads(self.far.request("GET", "/v1/daemon?what=smap")[2])["uuid"]

    def path(self, uri):
        namespace, _, name = uri.rpartition("/")
        return f"/v1/buckets/{name}?provider=ais&namespace={quote(namespace)}"

    def uri(self, bucket):
        uuid, name = bucket["namespace"]["uuid"].replace(self.far_id, "far"), bucket["namespace"]["name"]
        return f"{uuid and '@' + uuid}{name and '#' + name}/{bucket['name']}".lstrip("/")

    def listed(self, query, at=None, name=""):
        w = at or self.near
        body = w.expect(w.request("GET", f"/v1/buckets?{query}", json.dumps({"action": "list", "name": name})))[2]
        return [self.uri(bucket) for bucket in json.loads(body)]


@pytest.fixture
def clusters():
    with Cluster(0, 0, both=1, mountpaths=1) as near, Cluster(0, 0, both=1, mountpaths=1) as far:
        c = Clusters(near, far)
        for w, uris in (c.near, LOCAL), (c.far, [uri.removeprefix("@far").lstrip("/") for uri in ATTACHED]):
            for uri in uris:
                w.expect(w.action("POST", c.path(uri), "create-bck"))
        attach = {"Ais-Remote-Ais-Alias": "far", "Ais-Remote-Ais-Url": far.members[0].node.url}
        c.near.expect(c.near.request("PUT", "/v1/cluster/attach?what=remote", None, attach))
        for uri in USED:
            c.near.expect(c.near.request("HEAD", c.path(uri)))
        yield c


def test_removing_all_buckets_spares_the_attached_cluster(clusters):
    """These are the requests of `ais rmb --all`."""
    c = clusters
    before = c.listed("provider=ais", c.far)
    for uri in c.listed("provider=ais&presence=0"):
        c.near.expect(c.near.action("DELETE", c.path(uri), "destroy-bck"))
    assert c.listed("provider=ais&attached=true") == USED
    assert c.listed("provider=ais", c.far) == before and len(before) == len(ATTACHED)


def test_lists(clusters):
    c = clusters
    for provider, presence in itertools.product(("", "provider=ais"), ("", *(f"&presence={n}" for n in range(5)))):
        assert c.listed(provider + presence) == LOCAL, (provider, presence)
        assert c.listed(f"{provider}{presence}&attached=true") == LOCAL + USED, (provider, presence)
    assert c.listed("provider=ais&presence=0&namespace=@@%23") == USED
    for cluster in "far", c.far_id:
        query = f"provider=ais&namespace=@{cluster}"
        assert c.listed(f"{query}&presence=0") == ATTACHED
        assert c.listed(f"{query}&presence=2") == USED
        assert c.listed(f"{query}%23team&presence=0") == ATTACHED[2:]
        assert c.listed(f"{query}&presence=0", name="unused") == ATTACHED[::2]


def test_the_orlop_command_lists_attached_buckets(clusters):
    program = BINARY.removesuffix("d")
    for words in ["ls"], ["bucket", "ls", "ais://"], ["bucket", "ls", "--all"]:
        printed = subprocess.check_output([program, "--endpoint", clusters.url, *words], text=True)
        assert printed.replace(clusters.far_id, "far").split() == [f"ais://{uri}" for uri in LOCAL + USED], words
