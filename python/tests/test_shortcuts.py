"""Reads skip the endpoint's redirect. Each node has its own address, so only the endpoint gets the token."""

import contextlib
import re
import subprocess

import pytest

import orlop
from lib.orlop import ROOT, Cluster
from orlop._client._streams import Version

NAMES, DATA, READS = [f"o{i}" for i in range(30)], bytes(range(256)) * 100, 360


class Site:
    """One proxy and three targets, with a bucket."""

    def __init__(self, cluster, ca_file):
        self.cluster, proxy = cluster, cluster.proxies[0]
        self.options = {"endpoint": f"{'https' if ca_file else 'http'}://{proxy.host}:{proxy.port}"}
        if ca_file:
            self.options |= {"ca_file": str(ca_file), "token": cluster.access.token}

    def create(self, name):
        bucket = self.open(name).create()
        for each in NAMES:
            bucket.put(each, each.encode() + DATA)
        return self.open(name)

    def open(self, name):
        return orlop.Bucket(f"ais://{name}", **self.options)

    def requests(self, members):
        total = 0
        for member in members:
            with member.wire() as w:
                text = w.expect(w.request("GET", "/metrics"))[2].decode()
            total += sum(map(int, re.findall(r"^orlop_http_requests_total\S* (\d+)$", text, re.M)))
        return total

    def counted(self, call):
        """The requests that the call causes at the proxy and at the targets."""
        roles = self.cluster.proxies, self.cluster.targets
        before = list(map(self.requests, roles))
        call()
        return [self.requests(members) - n for members, n in zip(roles, before)]

    def orlop(self, *arguments):
        options = ["--endpoint", self.options["endpoint"], *(["--ca-file", self.options["ca_file"]] if "ca_file" in self.options else [])]
        subprocess.run([ROOT / "build/release/orlop", *options, *arguments], env={"ORLOP_TOKEN": self.options.get("token", "")}, check=True)


@contextlib.contextmanager
def started(secure):
    with Cluster(proxies=1, targets=3, mountpaths=1, secure=secure, faults=not secure) as cluster:
        yield Site(cluster.rebalanced(), cluster.root / "cert.pem" if secure else None)


@pytest.fixture(scope="module")
def closed():
    with started(secure=True) as site:
        yield site


@pytest.fixture(scope="module")
def public():
    with started(secure=False) as site:
        yield site


def read_ranges(bucket):
    version, data = Version(bucket, "o1"), b"o1" + DATA
    for at in range(READS):
        assert version.read(at, at + 50) == data[at : at + 50]


def read_objects(bucket):
    for name in NAMES * (READS // len(NAMES) // 3):
        assert bucket.get(name) == name.encode() + DATA
        assert bucket.info(name).size == len(name) + len(DATA)
        with pytest.raises(orlop.NotFound):
            bucket.info(f"{name}-missing")


def test_an_open_file_reuses_its_redirect(closed):
    bucket = closed.create("ranges")
    at_proxy, at_targets = closed.counted(lambda: read_ranges(bucket))
    assert at_proxy < READS / 5 and READS <= at_targets < READS * 1.2
    version = Version(bucket, "o1")
    bucket.put("o1", b"another version")
    with pytest.raises(orlop.Changed):
        version.read(0, 5)


def test_other_reads_with_a_token_begin_at_the_endpoint(closed):
    bucket = closed.create("whole")
    at_proxy, at_targets = closed.counted(lambda: read_objects(bucket))
    assert at_proxy >= READS and at_targets < READS * 1.2


@pytest.mark.parametrize("how", ["quota", "property"])
def test_a_limit_on_requests_counts_every_read(closed, how):
    bucket = closed.create(how)
    if how == "quota":
        closed.orlop("quota", "set", bucket.uri, "--requests", "100000")
    else:
        closed.orlop("bucket", "props", "set", bucket.uri, "rate_limit.frontend.enabled=true", "rate_limit.frontend.max_tokens=100000",
                     "rate_limit.frontend.burst_size=1000")
    at_proxy, at_targets = closed.counted(lambda: read_ranges(bucket))
    assert at_proxy >= READS and at_targets < READS * 1.2


def test_reads_without_a_token_go_to_the_owner(public):
    bucket = public.create("owners")
    at_proxy, at_targets = public.counted(lambda: read_objects(bucket))
    assert at_proxy < READS / 4 and READS <= at_targets < READS * 1.2
    at_proxy, _ = public.counted(lambda: [bucket.put(name, b"new") for name in NAMES])
    assert at_proxy >= len(NAMES) and all(bucket.get(name) == b"new" for name in NAMES)


def test_a_read_returns_to_the_endpoint_if_its_target_fails(public):
    public.create("failing")
    buckets = [public.open("failing") for _ in NAMES]
    read_objects(whole := public.open("failing"))
    versions = [Version(bucket, name) for bucket, name in zip(buckets, NAMES)]
    assert all(version.read(0, 1) == b"o" for version in versions)
    public.cluster.targets[0].kill()
    assert all(version.read(10, 20) == (name.encode() + DATA)[10:20] for version, name in zip(versions, NAMES))
    read_objects(whole)
