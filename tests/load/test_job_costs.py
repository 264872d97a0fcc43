"""The syncs and the calls between nodes that a job needs for each small object."""

import io
import json
import pathlib
import random
import re
import tarfile
import tempfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

import test_costs
from lib import idle
from lib.orlop import PATIENCE, Cluster, Node, until
from lib.slow_syncs import SlowSyncs

COUNT, KIB = 1200, 1 << 10
PROMOTE_ROOT = pathlib.Path("/var/lib/ais/promote")
OBJECTS = {f"{i:04}": random.Random(i).randbytes(i) for i in range(COUNT)}
counters = test_costs.counters


@pytest.fixture(scope="module")
def syncs(tmp_path_factory: pytest.TempPathFactory) -> SlowSyncs:
    return SlowSyncs(tmp_path_factory.mktemp("syncs"))


@pytest.fixture(scope="module")
def nodes(syncs: SlowSyncs) -> Iterator[Cluster]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LD_PRELOAD", str(syncs.library))
        with Cluster(0, 0, 3, mountpaths=2, faults=False) as c:
            yield c.rebalanced()


def total(c: Cluster, metric: str) -> int:
    def of(text: bytes) -> int:
        return int(float(re.findall(rf"^{metric}\S* (\S+)", text.decode(), re.M)[0]))

    sums = 0
    for member in c.members:
        with member.wire() as w:
            sums += of(w.expect(w.request("GET", "/metrics"))[2])
    return sums


def growth(c: Cluster, metric: str, work: Callable[[], object]) -> int:
    before = total(c, metric)
    work()
    return total(c, metric) - before


def wait(c: Cluster, query: dict[str, str]) -> str:
    """Returns the job's errors."""
    def ended() -> list[dict[str, str]] | None:
        with c.wire() as w:
            reply = w.expect(w.request("GET", "/v1/cluster?what=qryxstats", json.dumps(query)))
        parts = [part for parts in json.loads(reply[2]).values() for part in parts]
        return parts if all(part["end-time"] > "0002" or part["is_idle"] for part in parts) else None

    return "".join(part["err"] + part["abort-err"] for part in until(str(query), ended, every=0.5))


def run(c: Cluster, method: str, path: str, action: str, value: object, name: str = "") -> str:
    with c.wire() as w:
        job = w.expect(w.request(method, path, json.dumps({"action": action, "value": value, "name": name})))[2].decode()
    return wait(c, {"id": job})


def fill(c: Cluster | Node, bucket: str, redundancy: str, objects: dict[str, bytes]) -> None:
    def put(names: list[str]) -> None:
        with c.wire() as w:
            for name in names:
                w.expect(w.put(bucket, name, objects[name]))

    with c.wire() as w:
        w.expect(w.create_bucket(bucket, {"redundancy": redundancy}))
    with ThreadPoolExecutor(8) as clients:
        list(clients.map(put, [list(objects)[i::8] for i in range(8)]))


def members(c: Cluster, bucket: str, shard: str) -> list[tuple[str, bytes, int]]:
    with c.wire() as w, tarfile.open(fileobj=io.BytesIO(w.expect(w.get(bucket, shard))[2])) as tar:
        return [(m.name, tar.extractfile(m).read(), int(m.mtime)) for m in tar]


def test_promoted_files_share_syncs(nodes: Cluster, syncs: SlowSyncs) -> None:
    fill(nodes, "files", "1", {})
    PROMOTE_ROOT.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=PROMOTE_ROOT) as folder, syncs.of([m.pid for m in nodes.members], 0.03):
        for name, data in OBJECTS.items():
            pathlib.Path(folder, name).write_bytes(data)
        batches = growth(nodes, "orlop_store_commit_batches_total",
                         lambda: run(nodes, "POST", "/v1/objects/files", "promote", {"src": folder}, folder))
    with nodes.wire() as w:
        assert w.names("files") == list(OBJECTS)
    assert batches < 0.75 * COUNT


@pytest.mark.parametrize("redundancy", ["1", "3"])
def test_an_archive_reads_in_batches(nodes: Cluster, redundancy: str) -> None:
    bucket = f"small-{redundancy}"
    objects = OBJECTS | {f"0500-{i}": random.randbytes(100 * KIB * i) for i in range(1, 9)}
    fill(nodes, bucket, redundancy, objects)
    value = {"archname": "x.tar", "template": "", "tobck": {"name": bucket, "provider": "ais"}}
    tasks = growth(nodes, "orlop_worker_tasks_total", lambda: run(nodes, "PUT", f"/v1/buckets/{bucket}", "archive", value))
    packed = members(nodes, bucket, "x.tar")
    assert [(name, data) for name, data, _ in packed] == sorted(objects.items())
    assert tasks < COUNT / 4

    with nodes.wire() as w:  # with a large object, the job opens each one singly
        w.expect(w.put(bucket, "0", bytes(5 * KIB * KIB)))
    assert run(nodes, "PUT", f"/v1/buckets/{bucket}", "archive", {**value, "archname": "y.tar", "template": "0"}) == ""
    assert members(nodes, bucket, "y.tar")[1:] == [member for member in packed if member[0].startswith("0")]


def test_a_batch_reports_a_missing_member(nodes: Cluster) -> None:
    fill(nodes, "gaps", "3", {name: name.encode() for name in "abdefg"})
    value = {"archname": "x.tar", "objnames": list("abcdefg"), "tobck": {"name": "gaps", "provider": "ais"}}
    assert "gaps/c does not exist" in run(nodes, "PUT", "/v1/buckets/gaps", "archive", value)
    with nodes.wire() as w:
        assert w.head("gaps", "x.tar")[0] == 404
    assert "gaps/c does not exist" in run(nodes, "PUT", "/v1/buckets/gaps", "archive", {**value, "coer": True})
    assert [data for _, data, _ in members(nodes, "gaps", "x.tar")] == [name.encode() for name in "abdefg"]


@pytest.fixture
def node(counters: pathlib.Path) -> Iterator[Node]:
    with Node(3) as started:
        yield started


def syncs_of(node: Node, counters: pathlib.Path, path: str, action: str, value: object) -> int:
    def work() -> None:
        w.expect(w.request("POST", path, json.dumps({"action": action, "value": value}), {"Ais-Node-Id": target}))
        idle.wait(w)

    with node.wire(PATIENCE) as w:
        (target,) = json.loads(w.request("GET", "/v1/daemon?what=smap")[2])["tmap"]
        syncs = test_costs.costs_of(work, counters, [node])[0].syncs
        assert all(w.get("b", name)[2] == data for name, data in OBJECTS.items())
    print(f"{action}: {syncs} syncs")
    return syncs


@pytest.mark.parametrize("copies", [1, 2])
def test_a_resilver_and_a_mirror_sync_once_for_a_page(node: Node, counters: pathlib.Path, copies: int) -> None:
    fill(node, "b", "1", OBJECTS)
    if copies > 1:
        assert syncs_of(node, counters, "/v1/buckets/b", "make-n-copies", copies) < COUNT / 6
    for action in "disable-mp", "enable-mp":
        assert syncs_of(node, counters, "/v1/reverse/daemon/mountpaths", action, str(node.dirs[2])) < COUNT / 6
    if copies > 1:
        assert syncs_of(node, counters, "/v1/buckets/b", "make-n-copies", 1) < COUNT / 6
