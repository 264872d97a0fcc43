"""A change that waits for a cloud, or for its rate limit, delays no epoch, and so no write to another bucket."""

import contextlib
from concurrent.futures import ThreadPoolExecutor

import pytest

import aws_double
from double import Blob, Delayed, Double
from lib.cluster import Cluster
from lib.node import PATIENCE, free_port, until

NAMES = [f"o{i}" for i in range(40)]


@pytest.fixture(scope="module")
def cloud():
    with contextlib.closing(Double(free_port(), aws_double.Aws, 1)) as double:
        yield double


@pytest.fixture(scope="module")
def shared_cluster(cloud, tmp_path_factory):
    keys = aws_double.give(cloud, "e")
    cluster = Cluster(0, 0, both=3, mountpaths=1, secure=True)
    for member in cluster.members:
        member.env.update(HOME=str(tmp_path_factory.mktemp("home")), AWS_ENDPOINT_URL=f"http://127.0.0.1:{cloud.port}",
                          AWS_ACCESS_KEY_ID=keys["AccessKeyId"], AWS_SECRET_ACCESS_KEY=keys["SecretAccessKey"],
                          AWS_SESSION_TOKEN=keys["SessionToken"])
    with cluster:
        cluster.admin("set-config", {"backend": {"aws": {}}})
        yield cluster.rebalanced()


@pytest.fixture
def remote(cloud, admin, bucket):
    cloud.buckets[name := f"remote-{bucket}"] = {}
    admin.orlop("bucket", "create", f"s3://{name}")
    return name


def write_all(user, bucket):
    with user.wire() as w:
        for name in NAMES:
            w.expect(w.put(bucket, user.folder + name, name.encode()))


def request(user, method, remote, name, body=None, query=""):
    with user.wire() as w:
        return w.request(method, f"/v1/objects/{remote}/{name}?provider=aws{query}", body)


def names_of(member, admin, remote, cloud):
    """The names that this member owns, with a cached copy of each."""
    for name in NAMES:
        cloud.put(remote, name, Blob(b"old"))
        assert request(admin, "GET", remote, name)[2] == b"old"
    with admin.wire() as w:
        return [name for name in NAMES if member.ids()["target"] in
                w.expect(w.request("HEAD", f"/v1/objects/{remote}/{name}?provider=aws&props=location"))[1]["Ais-Location"]]


def limit(admin, remote, enabled):
    """Each target may send one PUT in hours, so nothing here ends by waiting."""
    props = f"enabled={enabled}", "interval=1h", "per_op_max_tokens=put:1", "max_tokens=100000000"
    admin.orlop("bucket", "props", "set", f"s3://{remote}", *(f"rate_limit.backend.{p}" for p in props))


def begin_write(pool, admin, remote, name):
    client = pool.submit(request, admin, "PUT", remote, name, b"new")
    until("the write to drop its copy", lambda: request(admin, "HEAD", remote, name, query="&presence=2")[0] == 404)
    return client


def test_a_node_stops_while_changes_wait_for_the_rate_limit(cluster, cloud, admin, folder_user, bucket, remote):
    name, victim = names_of(cluster.members[0], admin, remote, cloud)[0], cluster.members[2]
    write_all(folder_user, bucket)
    limit(admin, remote, "true")
    job = admin.json("bucket", "cp", f"ais://{bucket}", f"s3://{remote}")["job"]
    until("the first turn of each target", lambda: len(cloud.buckets[remote]) == len(NAMES) + 3)
    with ThreadPoolExecutor(1) as pool:
        client = begin_write(pool, admin, remote, name)
        assert victim.stop() == 0
        write_all(folder_user, bucket)
        assert len(cloud.buckets[remote]) == len(NAMES) + 3 and not client.done()
        limit(admin, remote, "false")
        assert client.result()[0] == 200 and cloud.buckets[remote][name].data == b"new"
    admin.orlop("job", "wait", job)
    assert len(cloud.buckets[remote]) == 2 * len(NAMES)
    victim.start()
    cluster.settle().rebalanced()


@pytest.fixture
def leaving(cluster):
    """A member, whose function `leave` begins its maintenance."""
    member = cluster.members[2]
    target = {"sid": member.ids()["target"]}
    member.leave = lambda: cluster.admin("start-maintenance", target)
    yield member
    cluster.rebalanced().admin("stop-maintenance", target)
    cluster.rebalanced()


def test_a_write_that_waits_for_the_rate_limit_follows_its_key(cloud, admin, folder_user, bucket, remote, leaving):
    first, second, *_ = names_of(leaving, admin, remote, cloud)
    limit(admin, remote, "true")
    assert request(admin, "PUT", remote, first, b"new")[0] == 200
    with ThreadPoolExecutor(1) as pool:
        client = begin_write(pool, admin, remote, second)
        del cloud.buckets[remote][second]  # Replacing an uncached object would take two turns.
        leaving.leave()
        write_all(folder_user, bucket)
        assert client.result()[0] == 200  # in the first turn of its next owner
    assert request(admin, "GET", remote, second)[2] == cloud.buckets[remote][second].data == b"new"


def test_the_next_owner_drops_what_it_cached_during_a_slow_change(cloud, admin, folder_user, bucket, remote, leaving):
    written, deleted, *_ = moving = names_of(leaving, admin, remote, cloud)
    changes = {written: b"new", deleted: None, next(name for name in NAMES if name not in moving): b"new"}
    methods = {name: "PUT" if body else "DELETE" for name, body in changes.items()}
    cloud.delayed += (held := [Delayed(f"{method} .*/{name}$", breaks=False) for name, method in methods.items()])
    with ThreadPoolExecutor(len(changes)) as pool:
        clients = [pool.submit(request, admin, methods[name], remote, name, body) for name, body in changes.items()]
        try:
            assert all(late.held.wait(PATIENCE) for late in held)
            leaving.leave()
            write_all(folder_user, bucket)
            assert [request(admin, "GET", remote, name)[2] for name in changes] == [b"old"] * len(changes)
            assert "no longer waits for 2 slow changes" in leaving.log() and not any(client.done() for client in clients)
        finally:
            for late in held:
                late.go.set()
        assert [client.result()[0] for client in clients] == [200] * len(changes)
    for name, body in changes.items():
        status, _, data = request(admin, "GET", remote, name)
        assert (status, data) == (200, body) if body else status == 404
