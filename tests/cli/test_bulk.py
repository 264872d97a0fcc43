"""Commands on many objects: rm deletes by pages, and cat and backup read ahead."""

import re
import threading

import pytest

from lib.fixtures import Account
from lib.interleave import relayed
from lib.orlop import PATIENCE, Cluster, Node, until
from lib.wire import Follower

ODD = ["<a>&amp;", " spaces ", "é", "a%20b+c", "a//b", "\uffff"]


def fill(who, bucket, names):
    with who.folder_wire() as w:
        for name in names:
            w.expect(w.put(bucket, name, name.encode() + b"\n"))


def names_in(who, bucket):
    with who.folder_wire() as w:
        return w.names(bucket)


def requests(admin, cluster):
    total = 0
    for member in cluster.members:
        with admin.wire(member) as w:
            text = w.expect(w.request("GET", "/metrics"))[2].decode()
        total += sum(map(int, re.findall(r"^orlop_http_requests_total\S* (\d+)$", text, re.M)))
    return total


class Anyone(Account):
    def env(self, at=None):
        return {name: value for name, value in super().env(at).items() if name not in ("ORLOP_TOKEN", "ORLOP_CA_FILE")}

    def wire(self, at=None, timeout=PATIENCE):
        return Follower(self._member(at).port, timeout)

    folder_wire = wire


@pytest.fixture(scope="module")
def anyone():
    """A client of a cluster without TLS, so that a relay can read its requests."""
    with Cluster(both=3, proxies=0, targets=0, faults=False) as started:
        yield Anyone(started.rebalanced(), "anyone", "")


@pytest.fixture
def relay(anyone, request):
    """A new bucket, the relay's URL and its events."""
    anyone.orlop("bucket", "create", f"ais://{(bucket := request.node.name.replace('_', '-')[:20] + '0')}")
    with relayed(anyone.cluster.members[0].port) as (url, events):
        yield bucket, url, events


def test_rm_deletes_by_pages(admin, folder_user, cluster, bucket):
    doomed = [f"run1/{i}" for i in range(1100)] + ["run1"] + [f"run1/{name}" for name in ODD]
    fill(folder_user, bucket, [*doomed, "run1/keep", "run1/spaces", "run10/a"])
    before = requests(admin, cluster)
    done = folder_user.json("rm", "-r", f"ais://{bucket}/team/run1", "--exclude", "keep", "--exclude", "spaces")
    assert 0 < requests(admin, cluster) - before < 100
    assert (done["objects"], done["failed"]) == (len(doomed), 0)
    assert done["bytes"] == sum(len(name.encode()) + 1 for name in doomed)
    assert names_in(folder_user, bucket) == ["run1/keep", "run1/spaces", "run10/a"]


def test_rm_names_each_object_that_a_page_leaves(admin, bucket):
    fill(admin, bucket, names := [f"{i:02}" for i in range(40)])
    admin.orlop("bucket", "props", "set", f"ais://{bucket}", "access=ro")
    error = admin.orlop("rm", "-r", f"ais://{bucket}", status=1).stderr
    assert all(f"remove ais://{bucket}/{name}: " in error for name in names) and "read-only" in error
    assert names_in(admin, bucket) == names


def test_rm_with_a_lost_response_leaves_one_delete_marker(anyone, relay):
    bucket, url, events = relay
    anyone.orlop("bucket", "settings", "set", f"ais://{bucket}", "versioning", "on")
    fill(anyone, bucket, [f"{i:02}" for i in range(40)])
    events.append((b"<Delete>", "instead", lambda: None))
    assert anyone.json("--endpoint", url, "rm", "-r", f"ais://{bucket}")["objects"] == 40
    with anyone.wire() as w:
        versions = w.expect(w.request("GET", f"/s3/{bucket}?versions"))[2]
    assert versions.count(b"<Version>") == versions.count(b"<DeleteMarker>") == 40


@pytest.mark.parametrize("namespace", ["", "#team/"], ids=["by pages", "singly"])
def test_old_objects_that_are_written_again_stay(anyone, namespace):
    anyone.orlop("bucket", "create", uri := f"ais://{namespace}aged{len(namespace)}")

    def write(name):
        anyone.orlop("put", "-", f"{uri}/{name}", stdin="same")

    for name in "abc":
        write(name)
    until("the objects to age", lambda: "/c" in anyone.orlop("find", uri, "--older-than", "2s", status=None).stdout)
    with relayed(anyone.cluster.members[0].port) as (url, events):
        events.append((b"pagesize", "after", lambda: write("b")))
        done = anyone.json("--endpoint", url, "rm", "-r", uri, "--older-than", "1s")
    assert (done["objects"], done["failed"]) == (2, 0)
    assert anyone.orlop("find", uri).stdout.split() == [f"{uri}/b"]


def test_an_old_object_is_deleted_despite_a_stale_copy(anyone):
    anyone.orlop("bucket", "create", "ais://cloud")
    anyone.orlop("put", "-", "ais://cloud/a", stdin="first")
    cloud = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{anyone.cluster.members[0].port}/s3", "AWS_ACCESS_KEY_ID": "k", "AWS_SECRET_ACCESS_KEY": "s"}
    with Node(env=cloud) as front:
        anyone.orlop("--endpoint", front.url, "config", "set", 'backend={"aws":{}}')
        anyone.orlop("--endpoint", front.url, "cat", "s3://cloud/a")
        anyone.orlop("put", "-", "ais://cloud/a", stdin="second")
        until("the object to age", lambda: anyone.orlop("find", "ais://cloud", "--older-than", "2s", status=None).stdout)
        anyone.orlop("--endpoint", front.url, "rm", "-r", "s3://cloud", "--older-than", "1s")
    assert names_in(anyone, "cloud") == []


def hold_until_later(events, bucket):
    """Holds the request for one object until that for a later object has arrived. Only the first reads are sure to pass the endpoint."""
    later, overtaken = threading.Event(), []
    events.append((f"/{bucket}/03?".encode(), "before", lambda: overtaken.append(later.wait(PATIENCE / 4))))
    events.append((f"/{bucket}/05?".encode(), "before", later.set))
    return overtaken


def test_cat_reads_ahead_and_keeps_the_order(anyone, relay):
    bucket, url, events = relay
    fill(anyone, bucket, names := [f"{i:02}" for i in range(40)])
    anyone.orlop("put", "-", f"ais://{bucket}/large", stdin=(large := "x" * (5 << 20)))
    uris, lines = [f"ais://{bucket}/{name}" for name in names], [name + "\n" for name in names]
    overtaken = hold_until_later(events, bucket)
    assert anyone.orlop("--endpoint", url, "cat", *uris).stdout == "".join(lines)
    assert overtaken == [True]
    assert anyone.orlop("cat", *uris, "--range", "1-1").stdout == "".join(name[1] for name in names)
    mixed = anyone.orlop("cat", *uris[:20], f"ais://{bucket}/large", *uris[20:]).stdout
    assert mixed == "".join([*lines[:20], large, *lines[20:]])
    for bad, status in (f"ais://{bucket}/missing", 3), (f"ais://{bucket}", 2):
        done = anyone.orlop("cat", *uris[:20], bad, *uris[20:], status=status)
        assert done.stdout == "".join(lines[:20]) and done.stderr.count(bad) >= 1


def test_backup_reads_ahead(anyone, relay, tmp_path):
    bucket, url, events = relay
    fill(anyone, bucket, names := [f"{i:02}" for i in range(40)])
    anyone.orlop("put", "-", f"ais://{bucket}/20", stdin=(large := "x" * (2 << 20)))
    overtaken = hold_until_later(events, bucket)
    with anyone.wire() as w:
        events.append((f"/{bucket}/25?".encode(), "before", lambda: w.delete(bucket, "25")))
        assert anyone.json("--endpoint", url, "backup", f"ais://{bucket}", tmp_path / "vault")["objects"] == 39
    assert overtaken == [True]
    anyone.orlop("restore", tmp_path / "vault", f"ais://{bucket}=ais://{bucket}-back")
    names.remove("25")
    assert names_in(anyone, f"{bucket}-back") == names
    restored = anyone.orlop("cat", *(f"ais://{bucket}-back/{name}" for name in names)).stdout
    assert restored == "".join(large if name == "20" else name + "\n" for name in names)
